# SPDX-License-Identifier: Apache-2.0
"""completion_keys.py SHELL SHARE: types into a real shell on a pseudo-terminal.

SHARE holds the installed completions.
"""

import fcntl
import os
import pty
import re
import select
import struct
import sys
import termios

from processes import eventually

SHELL, SHARE = sys.argv[1:3]

START: dict[str, list[str]] = {
    "bash": ["bash", "--norc", "--noprofile", "-i"],
    "zsh": ["zsh", "-f", "-i"],
    "fish": ["fish", "--no-config", "-i"],
}
SETUP: dict[str, str] = {
    "bash": f"source /usr/share/bash-completion/bash_completion; source {SHARE}/bash-completion/completions/lockctl",
    "zsh": f"fpath=({SHARE}/zsh/site-functions $fpath); autoload -Uz compinit; compinit -u -D;"
           " setopt no_beep no_prompt_sp",
    "fish": f"source {SHARE}/fish/vendor_completions.d/lockctl.fish",
}

# The keys to type, including Tab, and a pattern for the output of the completed command.
CASES: list[tuple[str, str]] = [
    ("lockctl sho\t jobs/n\t", r"Name: +jobs/nightly"),
    ("lockctl show it\t", r"Name: +it's 5 \$HOME"),
    ("lockctl show db:p\t", r"Name: +db:primary"),
    ("lockctl sess\tl\t", r"SESSION +OWNER"),
    ("lockctl ls man\t1\t0\t --outp\tnam\t", r"NAME\s+many/10\b"),
    ("lockctl ls --read sta\t jobs/", r"ls: stale, node 1"),
    ("lockctl lock free --kill-m\tm\t--sig\tQ\t--wait f\t-- expr 6 '*' 70707", r"424242"),
    ("lockctl health --can-s\t\t", r"node 1 cannot be stopped"),
    ("lockctl lock free -- base6\t --version", r"base64 \(GNU coreutils\)"),
    ("lockctl de\t-- base6\t --version", r"base64 \(GNU coreutils\)"),
    ('lockctl show "dou\t', r'Name: +double/\$\(touch ran\)"!!;touch ran;"'),
    ("lockctl show 'sin\t", r"Name: +single/'\$\(touch ran\)'"),
]
if SHELL == "bash":
    CASES.append(('lockctl show middle:"\t', r"Name: +middle:\$\(touch ran\);touch ran"))
if SHELL != "fish":
    CASES.append(("echo `lockctl ls tick/\t`", r"NAME .* tick/`touch ran`"))
if SHELL == "zsh":
    CASES.append(('echo `lockctl ls "double/\t"`', r'NAME .* double/\$\(touch ran\)'))


class Terminal:
    def __init__(self) -> None:
        pid, self.fd = pty.fork()
        if pid == 0:
            os.environ["TERM"] = "xterm"
            os.chdir(os.environ["HOME"])
            os.execvp(START[SHELL][0], START[SHELL])
        self.pid = pid
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 200, 0, 0))
        self.said = ""

    def read(self, seconds: float) -> bool:
        if not select.select([self.fd], [], [], seconds)[0]:
            return False
        data = os.read(self.fd, 65536).decode(errors="replace")
        # fish queries the terminal's device attributes and waits for the reply.
        if "\x1b[c" in data or "\x1b[0c" in data:
            os.write(self.fd, b"\x1b[?62;c")
        self.said += re.sub(r"\x1b(\[[0-9;?>=]*[a-zA-Z]|\][^\x07\x1b]*(\x07|\x1b\\)|[()][A-Z0-9]|[=>])", "", data)
        return True

    def await_text(self, pattern: str) -> None:
        def has_arrived() -> object:
            self.read(0.2)
            return re.search(pattern, self.said)

        eventually(has_arrived, lambda: f"no match for '{pattern}' in: {self.said}", interval=0)

    def settle(self) -> None:
        """Reads until the shell is silent, so that a completion finishes before the next key is sent."""
        while self.read(0.7):
            pass

    def type(self, keys: str) -> None:
        for part in re.split(r"(\t)", keys):
            os.write(self.fd, part.encode())
            if part == "\t":
                self.settle()


def main() -> None:
    terminal = Terminal()
    terminal.settle()
    terminal.type(SETUP[SHELL] + "; echo rea''dy\r")
    terminal.await_text(r"\nready|\rready")
    terminal.settle()
    for keys, wanted in CASES:
        terminal.said = ""
        terminal.type(keys + "\r")
        terminal.await_text(wanted)
        print("ok", keys.replace("\t", "<Tab>"))
        terminal.settle()
    os.close(terminal.fd)
    os.waitpid(terminal.pid, 0)


if __name__ == "__main__":
    main()
