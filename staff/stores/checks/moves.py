"""Kills all processes of each sharded store during a move, ten times. No acknowledged write may be lost or repeated."""

import random
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import count
from pathlib import Path

from servers import ROOT, Connection
from stores import KEYS, SHARDED, begin_change, store

ROUNDS = 10
CLIENTS = 4


def append(port: int, name: str) -> list[tuple[str, str]]:
    """Appends until the server is gone. Returns the key and the text of each acknowledged write."""
    client, acknowledged = Connection(port), []
    with suppress(ConnectionError):
        for number in count():
            key, text = random.choice(KEYS), f"{name}.{number}"
            answer = client.ask(f"APPEND {key} {text};")
            if not answer:
                break
            if answer.startswith(b":"):
                acknowledged.append((key, text))
    return acknowledged


def verify(port: int, acknowledged: list[tuple[str, str]]) -> None:
    client = Connection(port)
    for key in KEYS:
        texts = client.ask(f"GET {key}").decode().split("\r\n")[1].split(";")
        assert len(texts) == len(set(texts)), f"{key} has a write twice: {texts}"
        lost = {text for written, text in acknowledged if written == key} - set(texts)
        assert not lost, f"{key} has lost {lost}"


def check(lab: str, directory: Path) -> None:
    acknowledged: list[tuple[str, str]] = []
    interrupted = 0
    for attempt in range(5 * ROUNDS):
        with ThreadPoolExecutor(CLIENTS) as clients, store(lab, directory) as ports:
            verify(ports[1], acknowledged)
            if interrupted == ROUNDS:
                print(f"  lab {lab}: {len(acknowledged)} writes have survived {ROUNDS} kills during a move")
                return
            writes = [clients.submit(append, port, f"{attempt}.{port}") for port in random.sample(ports, CLIENTS)]
            time.sleep(0.5)
            begin_change(ports)
            time.sleep(random.uniform(0, 0.05))
            interrupted += b"change:none" not in Connection(ports[0]).ask("INFO shards")
        acknowledged += [write for client in writes for write in client.result()]
    raise AssertionError(f"only {interrupted} kills came during a move")


for sharded in SHARDED:
    with tempfile.TemporaryDirectory(dir=ROOT / "target") as temporary:
        check(sharded, Path(temporary))
