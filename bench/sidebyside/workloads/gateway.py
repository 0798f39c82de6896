# SPDX-License-Identifier: Apache-2.0
"""A lockd-web process for the workloads that use HTTP."""

from contextlib import contextmanager
from pathlib import Path
from typing import Iterator, NamedTuple

from sidebyside.build import run
from sidebyside.services.lockd import Lockd
from sidebyside.services.lockd_web import LockdWeb
from sidebyside.services.service import GATEWAY, wait_until
from sidebyside.system.process import end, spawn
from sidebyside.workloads.workload import Stage


class Gateway(NamedTuple):
    """A running gateway."""

    endpoint: str
    pid: int
    ca: Path | None  # The CA certificate, if it serves HTTPS.

    @property
    def url(self) -> str:
        return f"{'https' if self.ca else 'http'}://{self.endpoint}"


@contextmanager
def run_gateway(stage: Stage, build: Path | None = None, *, https: bool = False) -> Iterator[Gateway]:
    """Runs the lockd-web of a build, by default this one, in front of a cluster that has no gateway of its own."""
    if isinstance(stage.service, LockdWeb):
        endpoint = stage.service.gateway_url().partition("://")[2]
        yield Gateway(endpoint, stage.service.pid(GATEWAY), stage.service.folder / "certs/ca.crt")
        return
    log = stage.service.folder / "web.log"
    log.unlink(missing_ok=True)
    command = [str((build or Lockd.build) / "web/lockd-web"), "--allow-writes", "--listen", "127.0.0.1:0"]
    command += ["--endpoints", stage.service.endpoints()]
    ca = None
    if https:
        files = issue_certificate(stage.service.folder)
        command += ["--https-cert", str(files / "gateway.crt"), "--https-key", str(files / "gateway.key")]
        ca = files / "ca.crt"
    stage.commands.append(command)
    process = spawn(command, log=log)
    try:
        wait_until(lambda: "listening on" in log.read_text(), "lockd-web listens")
        yield Gateway(log.read_text().partition("listening on")[2].partition("://")[2].split()[0], process.pid, ca)
    finally:
        end(process)


def issue_certificate(folder: Path) -> Path:
    """Returns the directory with the gateway's certificate, key and CA."""
    files = folder / "certs/gateways/127.0.0.1"
    if not files.exists():
        run([str(Lockd.build / "cli/lockctl"), "cert", "gateway", "127.0.0.1", "--dir", str(folder / "certs")],
            folder / "certs.log")
    return files
