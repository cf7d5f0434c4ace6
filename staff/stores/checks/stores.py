"""Starts the store of each lab with all its servers, as `cargo lab serve` does."""

import os
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from servers import PROGRAM, Connection, listens, until

# The ending of each lab's program, and its number of servers.
STORES = {"3": ("", 3), "KV4": ("-kvreplicated", 3), "4B": ("-shardkv", 13), "5": ("-kvsharded", 11)}
SHARDED = ["4B", "5"]
# From the groups 1 and 2, these changes lead back to them.
CHANGES = ["JOIN 3", "LEAVE 1", "LEAVE 2", "JOIN 1", "JOIN 2", "LEAVE 3"]
# Each shard of both labs has one of these keys.
KEYS = "abcdefghijklmnopqrstuvwxyz"


def free_range(count: int) -> range:
    for first in range(19_000, 20_000 - count, count):
        try:
            with ExitStack() as stack:
                for port in range(first, first + count):
                    stack.enter_context(socket.create_server(("127.0.0.1", port)))
                return range(first, first + count)
        except OSError:
            continue
    raise OSError("no free ports")


def settle(ports: range) -> None:
    """Waits until no shard moves."""
    manager = Connection(ports[0])

    def is_settled() -> bool:
        info = manager.ask("INFO shards")
        return b"change:none" in info and b"configuration:0\r" not in info

    until("the shards have moved", is_settled)


def begin_change(ports: range) -> None:
    """Begins the next of the changes. The first two configurations are those of the start."""
    manager = Connection(ports[0])
    answer = manager.ask(f"GROUP {CHANGES[(manager.info('configuration') - 2) % len(CHANGES)]}")
    assert answer == b"+Change started\r\n", answer


@contextmanager
def store(lab: str, directory: Path) -> Iterator[range]:
    """Yields the ports. At the end, all processes get SIGKILL."""
    ending, servers = STORES[lab]
    ports = free_range(servers)
    command = [PROGRAM + ending, f"--port={ports[0]}", f"--directory={directory}", "--timeout=30"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as supervisor:
        try:
            until("the servers listen", lambda: all(map(listens, ports)))
            processes = [Connection(port).info("process_id") for port in ports]
            if lab in SHARDED:
                settle(ports)
            yield ports
            for process in processes:
                os.kill(process, signal.SIGKILL)
        finally:
            supervisor.kill()
    until("the servers have ended", lambda: not any(map(listens, ports)))
