# SPDX-License-Identifier: Apache-2.0
"""top_screenshot.py LOCKCTL DIRECTORY PICTURE: runs lockctl top in tmux under a sample load, and renders the screen."""
import html
import multiprocessing
import os
import re
import subprocess
import sys
import time
from pathlib import Path

import lockd
from webdriver import Browser

lockctl, directory, picture = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])
COLUMNS, LINES = 96, 18
BACKGROUND, FOREGROUND = "#16191f", "#d3d7de"
COLOURS = {31: "#ef6b63", 32: "#7bd88f", 33: "#f4bf4f", 34: "#6c9ef8", 35: "#c792ea", 36: "#6cb6d9"}
# name, owner, host, TTL in seconds, waiters
LOCKS = [("licence/solver", "erin", "sim4", 20, 5), ("deploy/web", "alice", "build1", 10, 3),
         ("db/primary", "postgres", "db1", 10, 2), ("import/prices", "etl", "job17", 15, 1),
         ("images/push", "ci", "runner12", 10, 1), ("nightly/backup", "backup", "db1", 20, 1),
         ("maps/münchen", "www", "web1", 10, 0), ("certificates/renew", "root", "mail2", 15, 0)]


def work(name: str, owner: str, host: str, ttl: float, seconds: float) -> None:
    session = lockd.Client(owner=owner, host=host).session(ttl)
    while True:
        with session.acquire(name):
            time.sleep(seconds)


def start_load() -> None:
    for _ in range(3):
        multiprocessing.Process(target=work, args=("orders/next-number", "shop", "till5", 10, 0.02),
                                daemon=True).start()
    for name, owner, host, ttl, waiters in LOCKS:
        for _ in range(1 + waiters):
            multiprocessing.Process(target=work, args=(name, owner, host, ttl, 600), daemon=True).start()
        time.sleep(0.7)


def capture() -> str:
    tmux = ["tmux", "-S", str(directory / "tmux"), "-f", "/dev/null"]
    subprocess.run([*tmux, "new-session", "-d", "-x", str(COLUMNS), "-y", str(LINES), lockctl, "top"], check=True,
                   env={**os.environ, "LC_ALL": "C.UTF-8"})
    try:
        time.sleep(6)
        return subprocess.check_output([*tmux, "capture-pane", "-peN"], text=True)
    finally:
        subprocess.run([*tmux, "kill-server"], check=True)


def to_html(screen: str) -> str:
    """Converts text with SGR escape sequences."""
    spans, colour = [], FOREGROUND
    modes: set[int] = set()
    for codes, text in re.findall(r"(?:\x1b\[([\d;]*)m)?([^\x1b]*)", screen):
        for code in map(int, filter(None, codes.split(";"))):
            modes = modes | {code} if code else set()
            colour = FOREGROUND if code in (0, 39) else COLOURS.get(code, colour)
        style = f"color:{BACKGROUND};background:{colour};" if 7 in modes else f"color:{colour};"
        for mode, rule in (1, "font-weight:bold;"), (2, "opacity:.45;"), (4, "text-decoration:underline;"):
            style += rule if mode in modes else ""
        spans.append(f'<span style="{style}">{html.escape(text)}</span>')
    return (f'<body style="margin:0;background:{BACKGROUND}"><pre style="margin:18px;'
            f'font:14px/19px DejaVu Sans Mono">{"".join(spans)}</pre>')


start_load()
page = directory / "top.html"
page.write_text('<meta charset="utf-8">' + to_html(capture()))
browser = Browser(directory)
try:
    browser.size(845, 19 * LINES + 36)
    browser.open(page.resolve().as_uri())
    browser.screenshot(picture)
finally:
    browser.close()
