"""Measures each lab's store beside that of lab 3: writes a second, and the longest wait of a client during a move.

Needs redis-benchmark. The argument is the number of writes in a round.
"""

import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from threading import Event

from servers import ROOT, Connection
from stores import CHANGES, KEYS, SHARDED, STORES, begin_change, settle, store

WRITES = int(sys.argv[1]) if len(sys.argv) > 1 else 8_000
ROUNDS = 5
CLIENTS = 16


def writes_per_second(port: int) -> float:
    """Values have 64 bytes, and there are 1,000 keys."""
    options = ["-p", str(port), "-t", "set", "-d", "64", "-r", "1000", "-c", str(CLIENTS), "-n", str(WRITES), "--csv"]
    table = subprocess.check_output(["redis-benchmark", *options], text=True)
    return float(table.splitlines()[1].split(",")[1].strip('"'))


def longest_write(port: int, is_over: Event) -> float:
    client, longest = Connection(port), 0.0
    while not is_over.is_set():
        for key in KEYS:
            start = time.monotonic()
            answer = client.ask(f"SET {key} value")
            assert answer == b"+OK\r\n", answer
            longest = max(longest, time.monotonic() - start)
    return longest


def longest_wait_during_moves(ports: range) -> float:
    is_over = Event()
    with ThreadPoolExecutor(1) as clients:
        longest = clients.submit(longest_write, ports[0], is_over)
        try:
            for _ in CHANGES:
                begin_change(ports)
                settle(ports)
        finally:
            is_over.set()
        return longest.result()


def follower(ports: range) -> int:
    """A client of a sharded store cannot choose the leader, so no store is asked there."""
    assert Connection(ports[0]).ask("SET elected yes") == b"+OK\r\n"
    return next(port for port in ports if b"leads:1" not in Connection(port).ask("INFO raft"))


with ExitStack() as running:

    def start(lab: str) -> range:
        directory = running.enter_context(tempfile.TemporaryDirectory(dir=ROOT / "target"))
        return running.enter_context(store(lab, Path(directory)))

    stores = {lab: start(lab) for lab in STORES}
    # This row shows what it costs to divide the clients' writes between two groups on one machine.
    stores["5, one group"] = one_group = start("5")
    assert Connection(one_group[0]).ask("GROUP LEAVE 2") == b"+Change started\r\n"
    settle(one_group)

    # The stores take turns, because the speed of a disk drifts.
    rounds = [{name: writes_per_second(follower(ports)) for name, ports in stores.items()} for _ in range(ROUNDS)]
    print("lab            writes a second   beside lab 3   longest wait during a move")
    for name, all_ports in stores.items():
        speed = statistics.median(speeds[name] for speeds in rounds)
        ratio = statistics.median(speeds[name] / speeds["3"] for speeds in rounds)
        wait = f"{1000 * longest_wait_during_moves(all_ports):.0f} ms" if name in SHARDED else ""
        print(f"{name:<14} {speed:>15.0f} {ratio:>14.2f} {wait:>28}", flush=True)
