# SPDX-License-Identifier: Apache-2.0
"""A model of how the runners of GitHub and GitLab run and cancel a step."""
import contextlib
import itertools
import os
import signal
import subprocess
from pathlib import Path

from processes import PATIENCE

_numbers = itertools.count()


class Step:
    """A script in `bash -e`, without a terminal."""

    def __init__(self, script: str, workspace: Path, environment: dict[str, str]) -> None:
        file = workspace.parent / f"step{next(_numbers)}"
        file.write_text(script)
        self._log = file.with_suffix(".log")
        with self._log.open("w") as log:
            self.shell = subprocess.Popen(["env", "--default-signal", "bash", "-e", file], cwd=workspace,
                                          env={**environment, "CI": "true"}, stdin=subprocess.DEVNULL, stdout=log,
                                          stderr=log, start_new_session=True)

    def output(self) -> str:
        return self._log.read_text()

    def expect(self, succeeds: bool = True) -> None:
        assert (self.shell.wait(PATIENCE) == 0) == succeeds, (self.shell.returncode, self.output())
        self._kill_orphans()

    def cancel_on_github(self) -> signal.Signals:
        """Signals only the shell, and returns the last signal that was needed."""
        for number, seconds in (signal.SIGINT, 7.5), (signal.SIGTERM, 2.5), (signal.SIGKILL, PATIENCE):
            self.shell.send_signal(number)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.shell.wait(seconds)
                break
        self.expect(succeeds=False)
        return number

    def cancel_on_gitlab(self) -> None:
        os.killpg(self.shell.pid, signal.SIGTERM)
        self.expect(succeeds=False)

    def _kill_orphans(self) -> None:
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(ProcessLookupError):
                if os.getsid(int(process.name)) == self.shell.pid:
                    os.kill(int(process.name), signal.SIGKILL)
