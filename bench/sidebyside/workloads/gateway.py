# SPDX-License-Identifier: Apache-2.0
"""A lockd-web process for the workloads that use HTTP."""

from contextlib import contextmanager
from typing import Iterator, NamedTuple

from sidebyside.services.lockd import Lockd
from sidebyside.services.service import wait_until
from sidebyside.system.process import end, spawn
from sidebyside.workloads.workload import Stage


class Gateway(NamedTuple):
    """A running gateway."""

    endpoint: str
    pid: int


@contextmanager
def run_gateway(stage: Stage) -> Iterator[Gateway]:
    """Runs this build's lockd-web in front of the stage's cluster."""
    log = stage.service.folder / "web.log"
    command = [str(Lockd.build / "web/lockd-web"), "--act", "--listen", "127.0.0.1:0"]
    command += ["--endpoints", stage.service.endpoints()]
    stage.commands.append(command)
    process = spawn(command, log=log)
    try:
        wait_until(lambda: "listening on" in log.read_text(), "lockd-web listens")
        yield Gateway(log.read_text().partition("listening on http://")[2].split()[0], process.pid)
    finally:
        end(process)
