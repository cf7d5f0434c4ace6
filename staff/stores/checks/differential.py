"""Sends the same random requests to the store and to a real Redis, and compares the bytes of the answers.

Each difference must be one of the table in real/labserve/README.md. Two rows of that table change the data, so they are
imitated on Redis: an empty value is deleted there, and a transaction is discarded. SEED=N draws other requests.
"""

import os
import re
from collections import Counter
from random import Random

from servers import Connection, cluster, encode, free_ports, real_redis

SEQUENCES = 300
KEYS = [b"a", b"b", b"A", b"", b"with space", b"line\r\nend", "键".encode(), b"\0"]
VALUES = [*KEYS, b"0", b"-1", b'"quoted"', b"it's", b"\\x41", b"$3", b"*1", b"v" * 5_000]
# Each word stands for itself, except K for a key and V for a value.
FORMS = ["GET K", "SET K V", "APPEND K V", "STRLEN K", "DEL K", "DEL K K K", "EXISTS K K K"] * 8
FORMS += ["PING", "PING V", "ECHO V", "SELECT 0", "SELECT 99", "SELECT x", "AUTH V", "AUTH bob V", "QUIT"]
FORMS += ["HELLO", "HELLO 2", "HELLO 3", "HELLO 4", "HELLO x", "HELLO 3 AUTH bob V", "HELLO 2 SETNAME K"]
FORMS += ["CLIENT GETNAME", "CLIENT SETNAME K", "CLIENT ID", "CONFIG GET save", "CONFIG GET nothing", "INFO nothing"]
FORMS += ["MULTI", "EXEC", "EXEC", "DISCARD", "DISCARD", "NOTHING K", "POST"]
# Lines that are sent as they are.
MALFORMED = [b"*x", b"*1\r\n:1", b"*1\r\n$-2", b"*1\r\n$+1", b'GET "a', b"GET 'a'b", b"*0\r\n\r\nPING", b"*-1\r\nPING"]

# The listed differences: a name, the commands, and the answers of Redis and of the store.
LISTED = [
    ("names and numbers of the server", b"HELLO", rb"[*%]\d+\r\n\$6\r\nserver.*", rb"[*%]\d+\r\n\$6\r\nserver.*"),
    ("names and numbers of the server", b"CLIENT", rb":\d+\r\n", rb":\d+\r\n"),
    ("the known commands", b"NOTHING", rb"-ERR unknown command.*", rb"-ERR unknown command.*this store has.*"),
    ("the known commands", b"CLIENT|CONFIG", rb"-ERR unknown subcommand.*", rb"-ERR unknown subcommand.*"),
    ("options of SET", b"SET", rb"-ERR syntax error\r\n", rb"-ERR syntax error: SET takes no options.*"),
    ("transactions", b"EXEC", rb"\+OK\r\n", rb"-EXECABORT .* no transactions.*"),
    ("transactions", b"CLIENT|CONFIG", rb"-ERR (wrong number|unknown sub).*", rb"\+QUEUED\r\n"),
]


def draw(random: Random) -> list[bytes]:
    pools = {"K": KEYS, "V": VALUES}
    words = [random.choice(pools.get(word, [word.encode()])) for word in random.choice(FORMS).split()]
    if random.random() < 0.05:
        words = words[: random.randint(1, len(words))] if random.random() < 0.5 else [*words, b"more"]
    return [random.choice([words[0], words[0].lower(), words[0].title()]), *words[1:]]


def typed(random: Random, word: bytes) -> bytes:
    if word.isalnum() and random.random() < 0.7:
        return word
    if not re.search(rb"[\0\r\n\\]", word) and random.random() < 0.5:
        return b"'" + word.replace(b"'", b"\\'") + b"'"
    escapes = {ord("\n"): b"\\n", ord("\r"): b"\\r", ord('"'): b'\\"', ord("\\"): b"\\\\", 0: b"\\x00"}
    return b'"' + b"".join(escapes.get(byte, bytes([byte])) for byte in word) + b'"'


def exchange(random: Random, connection: Connection, request: bytes) -> bytes:
    split = random.randint(0, len(request))
    connection.socket.sendall(request[:split])
    try:
        connection.socket.sendall(request[split:])
        return connection.answer()
    except ConnectionError:
        return b""


def difference(words: list[bytes], theirs: bytes, ours: bytes) -> str:
    if theirs == ours:
        return "none"
    for name, commands, *patterns in LISTED:
        if all(
            re.fullmatch(pattern, text, re.DOTALL | re.IGNORECASE)
            for pattern, text in zip([commands, *patterns], [words[0], theirs, ours], strict=True)
        ):
            return name
    raise AssertionError(f"{words!r:.300}: Redis says {theirs!r:.300}, the store {ours!r:.300}")


def run_sequence(random: Random, redis_port: int, store_port: int, seen: Counter[str]) -> None:
    redis, janitor, store = Connection(redis_port), Connection(redis_port), Connection(store_port)
    queued = False
    for _ in range(60):
        words = draw(random)
        request = encode(words)
        if random.random() < 0.3:
            request = b" ".join(typed(random, word) for word in words) + random.choice([b"\r\n", b"\n", b" \r\n\r\n"])
        if random.random() < 0.01:
            words, request = [b"malformed"], random.choice(MALFORMED) + b"\r\n"
        ours = exchange(random, store, request)
        discards = queued and b"no transactions" in ours
        theirs = exchange(random, redis, b"DISCARD\r\n" if discards else request)
        queued = ours == b"+QUEUED\r\n" or queued and not ours.startswith((b"+OK", b"-EXECABORT"))
        seen[difference(words, theirs, ours)] += 1
        if words[0].upper() in (b"SET", b"APPEND") and len(words) == 3:
            key = typed(random, words[1]).decode()
            if janitor.ask(f"STRLEN {key}") == b":0\r\n":
                janitor.ask(f"DEL {key}")
        if ours == b"" or b"Protocol error" in ours or words[0].upper() == b"QUIT":
            assert redis.answer() == store.answer() == b"", f"{words!r} must close the connection"
            return


def main() -> None:
    # The comparison must detect a difference that is not listed.
    try:
        difference([b"GET"], b"$1\r\na\r\n", b"$1\r\nb\r\n")
    except AssertionError:
        pass
    else:
        raise SystemExit("the comparison accepts a wrong value")
    seed, seen, [port] = int(os.environ.get("SEED", "1")), Counter[str](), free_ports(1)
    with real_redis(port), cluster() as servers:
        if b"redis_version:7.0." not in Connection(port).ask("INFO server"):
            raise SystemExit(
                "the store gives the answers of Redis 7.0, but this redis-server has another version. "
                "Debian 12 has 7.0, and so has conda-forge: micromamba create -c conda-forge -p DIR redis-server=7.0"
            )
        for sequence in range(SEQUENCES):
            run_sequence(Random(f"{seed}.{sequence}"), port, servers.ports[sequence % 3], seen)
    print(f"  {seen.total()} requests with SEED={seed}; differences: {dict(seen.most_common())}")


main()
