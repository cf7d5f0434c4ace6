"""Starts the servers for a check, and talks to them."""

import os
import resource
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = os.environ.get("LABSERVE", str(ROOT / "target/release/labserve"))
# Much longer than any start, election or answer takes, in seconds.
PATIENCE = 60


def until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < deadline, f"not within {PATIENCE} s: {what}"
        time.sleep(0.05)


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def encode(words: list[bytes]) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Connection:
    """Returns answers as the bytes that the server has sent."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def answer(self) -> bytes:
        line = self.file.readline()
        kind = line[:1]
        if kind in (b"$", b"=") and int(line[1:]) >= 0:
            return line + self.file.read(int(line[1:]) + 2)
        if kind in (b"*", b"%"):
            return line + b"".join(self.answer() for _ in range(int(line[1:]) * (2 if kind == b"%" else 1)))
        return line

    def ask(self, line: str) -> bytes:
        self.socket.sendall(line.encode() + b"\r\n")
        return self.answer()

    def info(self, field: str) -> int:
        return int(self.ask("INFO").split(f"\n{field}:".encode())[1].split()[0])


class Cluster:
    """Servers with default settings, which can be killed and cut off."""

    def __init__(self, directory: Path, address_bytes: int, size: int) -> None:
        self.directory, self.address_bytes = directory, address_bytes
        ports = free_ports(2 * size)
        self.peers, self.ports = ports[:size], ports[size:]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        (directory / "secret").write_text("s" * 32)

    def start(self, server: int) -> None:
        peers = ",".join(f"127.0.0.1:{port}" for port in self.peers)
        options = ["--supervised", "--secret-file=secret", f"--peers={peers}", f"--me={server}"]
        options += [f"--directory={server}", f"--redis=127.0.0.1:{self.ports[server]}"]
        process = self.processes[server] = subprocess.Popen(
            [PROGRAM, *options],
            cwd=self.directory,
            stdin=subprocess.PIPE,
            stderr=subprocess.PIPE,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (self.address_bytes, self.address_bytes)),
        )
        until(f"server {server} listens", lambda: process.poll() is not None or listens(self.ports[server]))
        assert process.poll() is None, f"server {server} did not start: {process.communicate()[1].decode()}"

    def kill(self, server: int) -> None:
        process = self.processes.pop(server)
        has_ended = process.poll() is not None
        process.kill()
        errors = process.communicate()[1]
        assert not has_ended, f"server {server} has ended by itself: {errors.decode()}"

    def order(self, server: int, line: str) -> None:
        orders = self.processes[server].stdin
        assert orders
        orders.write(line.encode() + b"\n")
        orders.flush()

    def cut(self, server: int, others: list[int]) -> None:
        self.order(server, " ".join(map(str, others)))

    def leader(self) -> int:
        """Waits until a write succeeds on every server, and returns the one that leads."""
        leaders: list[int] = []

        def is_settled() -> bool:
            clients = {server: Connection(self.ports[server]) for server in self.processes}
            writes = all(client.ask("SET settled yes") == b"+OK\r\n" for client in clients.values())
            leaders[:] = [server for server, client in clients.items() if client.info("leads")]
            return writes and len(leaders) == 1

        until("the cluster has a leader", is_settled)
        return leaders[0]

    def peak_megabytes(self, server: int) -> float:
        status = Path(f"/proc/{self.processes[server].pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) * 1024 / 1e6


@contextmanager
def cluster(address_bytes: int = resource.RLIM_INFINITY, size: int = 3) -> Iterator[Cluster]:
    # On the disk that the tree is on, and not in memory. A server ends with this process at the latest.
    with tempfile.TemporaryDirectory(dir=ROOT / "target") as directory:
        servers = Cluster(Path(directory), address_bytes, size)
        for server in range(size):
            servers.start(server)
        servers.leader()
        try:
            yield servers
        finally:
            for server in list(servers.processes):
                servers.kill(server)


@contextmanager
def real_redis(port: int) -> Iterator[None]:
    with tempfile.TemporaryDirectory() as directory:
        options = ["--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", directory]
        with subprocess.Popen(["redis-server", *options], stdout=subprocess.DEVNULL) as process:
            try:
                until("redis-server listens", lambda: listens(port))
                yield
            finally:
                process.kill()
