"""Records docs/images/shards-move.svg: the screen of lab 5's store in a real terminal (tmux), while a group joins."""

import shlex
import subprocess
import tempfile
import time
from html import escape

from servers import PROGRAM, ROOT, until
from stores import KEYS, STORES, free_range

COLUMNS, ROWS = 80, 28
# In pixels.
CHARACTER_WIDTH, LINE_HEIGHT, MARGIN = 7.9, 16, 12
FRAME_SECONDS = 0.5


def picture(screens: list[str]) -> str:
    """Shows one screen after the other. Without animation, only the one in the middle is visible."""
    width, height = round(COLUMNS * CHARACTER_WIDTH) + 2 * MARGIN, ROWS * LINE_HEIGHT + 2 * MARGIN
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" xml:space="preserve">',
        "<style>text { font: 13px monospace; fill: #ddd; white-space: pre }",
        f"@keyframes shown {{ 0% {{ opacity: 1 }} {100 / len(screens):.3f}%, 100% {{ opacity: 0 }} }}",
        "@media (prefers-reduced-motion: no-preference) {",
        f"g {{ opacity: 0; animation: shown {len(screens) * FRAME_SECONDS}s step-end infinite }} }}</style>",
        '<rect width="100%" height="100%" fill="#1e1e1e"/>',
    ]
    for number, screen in enumerate(screens):
        opacity = int(number == len(screens) // 2)
        lines.append(f'<g opacity="{opacity}" style="animation-delay:{number * FRAME_SECONDS}s">')
        for row, text in enumerate(screen.splitlines(), 1):
            if text:
                lines.append(f'<text x="{MARGIN}" y="{MARGIN + row * LINE_HEIGHT}">{escape(text)}</text>')
        lines.append("</g>")
    return "\n".join([*lines, "</svg>", ""])


def record(directory: str) -> list[str]:
    ending, servers = STORES["5"]
    ports = free_range(servers)

    def tmux(*words: str) -> str:
        return subprocess.check_output(["tmux", "-u", "-S", f"{directory}/terminal", *words], text=True)

    def screen() -> str:
        """The directory and the ports are replaced by the usual ones."""
        text = tmux("capture-pane", "-p").replace(f"{directory}/store", "/home/you/my-labs/lab-data-5")
        for server, port in enumerate(ports):
            text = text.replace(f"-p {port}", f"-p {6379 + server}").replace(f" {port} ", f" {6379 + server}  ")
        return text

    def frames(count: int) -> list[str]:
        screens = []
        for _ in range(count):
            time.sleep(FRAME_SECONDS)
            screens.append(screen())
        return screens

    command = shlex.join([PROGRAM + ending, f"--port={ports[0]}", f"--directory={directory}/store", "--timeout=30"])
    tmux("new-session", "-d", "-x", str(COLUMNS), "-y", str(ROWS), command)
    clients: list[subprocess.Popen[bytes]] = []
    try:
        until("two groups have joined", lambda: "configuration 2:" in screen())
        for key, port in zip(KEYS, ports[2:], strict=False):
            load = ["redis-cli", "-p", str(port), "-r", "-1", "-i", "0.02", "set", key, "value"]
            clients.append(subprocess.Popen(load, stdout=subprocess.DEVNULL))
        screens = frames(4)
        tmux("send-keys", "s", "8", "j")
        while "configuration 3:" not in screens[-1]:
            assert len(screens) < 60, screens[-1]
            screens += frames(1)
        tmux("send-keys", "s")
        return screens + frames(5)
    finally:
        for client in clients:
            client.kill()
            client.wait()
        tmux("kill-server")


with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as temporary:
    (ROOT / "docs/images/shards-move.svg").write_text(picture(record(temporary)), encoding="utf-8")
