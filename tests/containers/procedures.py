# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of docs/CONTAINERS.md as printed. The commands that need a kubelet or a container engine,
`kubectl exec` and `docker`, are passed to a stand-in."""
import os
import re
import select
import socket
import subprocess
import tempfile
from pathlib import Path
from typing import Callable

from client import Client
from runtime import Runtime, confirm

# Each argument ends with a NUL byte, and an empty one ends the request.
PRELUDE = r"""set -e -o pipefail
stand_in() { printf '%s\0' "$@" "" >&"$STAND_IN"; read -r -d '' -u "$STAND_IN"; eval "$REPLY"; }
docker() { stand_in "$@"; }
kubectl() { if [ "$1" = exec ]; then stand_in "$@"; else command kubectl "$@"; fi; }
"""
EXIT_DRY_RUN = 64


class Procedures:
    """`stand_in` gets the arguments of a command, and returns the shell command that replaces it. `step` is called
    repeatedly while the commands run."""

    def __init__(self, runtime: Runtime, manifests: Path, stand_in: Callable[[list[str]], str],
                 step: Callable[[], None] = lambda: None) -> None:
        self.runtime, self.stand_in, self.step = runtime, stand_in, step
        self.page = (manifests.parent / "docs/CONTAINERS.md").read_text()
        self.directory = Path(tempfile.mkdtemp(dir=runtime.work))
        (self.directory / "containers").symlink_to(manifests)
        self.environment = dict(os.environ)

    def blocks(self, heading: str) -> list[str]:
        """Returns the shell blocks between this heading and the next."""
        (section,) = re.findall(rf"^#+ {heading}\n(.*?)^##", self.page, re.MULTILINE | re.DOTALL)
        return re.findall(r"^```sh\n(.*?)^```", section, re.MULTILINE | re.DOTALL)

    def run(self, block: str, status: int = 0) -> str:
        """Runs a block, checks its exit status and returns its output."""
        ours, theirs = socket.socketpair()
        log = self.runtime.work / "procedure.log"
        with ours, theirs, open(log, "w") as output:
            shell = subprocess.Popen(["bash", "-c", PRELUDE + block], cwd=self.directory, pass_fds=[theirs.fileno()],
                                     env={**self.environment, "STAND_IN": str(theirs.fileno())},
                                     stdin=subprocess.DEVNULL, stdout=output, stderr=output)

            def has_ended() -> bool:
                self.step()
                if select.select([ours], [], [], 0)[0]:
                    request = b""
                    while not request.endswith(b"\0\0"):
                        request += ours.recv(4096)
                    ours.sendall(self.stand_in(request[:-2].decode().split("\0")).encode() + b"\0")
                return shell.poll() is not None

            confirm(f"ran `{block.splitlines()[0]}` ...", has_ended, seconds=300)
        assert shell.returncode == status, f"exit {shell.returncode}:\n{block}{log.read_text()}"
        return log.read_text()

    def back_up(self, block: str, client: Client) -> None:
        """Takes a backup between two changes, for verify_restore(), and sets BACKUP for later blocks."""
        client.start_cooldown("before-backup")
        self.run(block)
        (file,) = self.directory.glob("lockd-*")
        assert file.stat().st_mode & 0o077 == 0, "other users can read the backup"
        self.environment["BACKUP"] = file.name
        client.start_cooldown("after-backup")


def verify_restore(client: Client) -> None:
    assert client.has_cooldown("before-backup") and not client.has_cooldown("after-backup")
    print("ok: the cluster has the state of the backup", flush=True)
