# SPDX-License-Identifier: Apache-2.0
"""A gateway that trusts a company's CA and token issuer, and the files that its clients read."""
import contextlib
import os
import signal
import ssl
import tempfile
from http.client import HTTPSConnection
from pathlib import Path

from identities import ISSUER, Authority, SigningKey, key_set, replace
from processes import PATIENCE, eventually
from scenario import Run

SUBJECT = "system:serviceaccount:pay:worker"
FIRST_TOKEN, SECOND_TOKEN = "first-0123456789abcdef", "second-0123456789abcdef"


class Volume:
    """Files that change together, as in Kubernetes: each is a link through ..data, and that link is replaced."""

    def __init__(self, run: Run, **contents: str | bytes) -> None:
        self._directory = Path(tempfile.mkdtemp(prefix="volume", dir=run.directory))
        self.contents: dict[str, str | bytes | None] = {}
        self.paths = {name: self._directory / name for name in contents}
        for name, path in self.paths.items():
            path.symlink_to(f"..data/{name}")
        self.update(**contents)

    def update(self, **changes: str | bytes | None) -> None:
        """None removes a file. All files have one modification time, so only their contents reveal a change."""
        self.contents.update(changes)
        version = Path(tempfile.mkdtemp(dir=self._directory))
        for name, data in self.contents.items():
            if data is not None:
                replace(version / name, data)
                os.utime(version / name, (1e9, 1e9))
        (self._directory / "..next").symlink_to(version.name)
        (self._directory / "..next").replace(self._directory / "..data")


def issue(authority: Authority, name: str = "URI:spiffe://corp/ns/pay/worker") -> dict[str, str]:
    certificate, key = authority.issue(name)
    return {"cert": certificate.read_text(), "key": key.read_text()}


class CompanyGateway:
    """Maps static tokens, JWTs for SUBJECT and the certificates of issue() to user:app."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self.authority, self.signing_key = Authority(run.directory), SigningKey(run.directory)
        self.ca = self.authority.certificate.read_text()
        self._files = Volume(run, users=self.users(FIRST_TOKEN), keys=key_set(self.signing_key), ca=self.ca,
                             crl=self.authority.revoke(), **issue(self.authority, "IP:127.0.0.1"))
        paths = self._files.paths
        self.server = run.enter_context(run.cluster.gateway_with_users(
            paths["users"], f"--jwt-keys={paths['keys']}", f"--jwt-issuer={ISSUER}",
            *(f"--https-{name}={paths[name]}" for name in ("ca", "crl", "cert", "key"))))
        self.urls = [f"https://127.0.0.1:{self.server.port}"]

    def users(self, *tokens: str) -> str:
        files = self._run.cluster.files / "users/app"
        return "".join(f"user = app {token} {files}/user.crt {files}/user.key\n" for token in tokens) + (
            "certificate = app spiffe://corp/ns/pay/*\nsubject = app system:serviceaccount:pay:*\n")

    def update(self, **changes: str) -> None:
        self._files.update(**changes)
        self.server.process.send_signal(signal.SIGHUP)

    def restart(self) -> None:
        """Forces all clients to connect again."""
        self.server.kill()
        self.server.start()

    def await_status(self, status: int, token: str = "", **pair: str) -> None:
        """Waits until a request with the token, or with `cert` and `key`, gets the status."""
        context = ssl.create_default_context(cafile=self._files.paths["ca"])
        if pair:
            paths = Volume(self._run, **pair).paths
            context.load_cert_chain(paths["cert"], paths["key"])

        def attempt() -> int | None:
            connection = HTTPSConnection("127.0.0.1", self.server.port, timeout=PATIENCE, context=context)
            with contextlib.closing(connection), contextlib.suppress(ssl.SSLCertVerificationError):
                connection.request("GET", "/v1/visitor", headers={"Authorization": f"Bearer {token}"} if token else {})
                return connection.getresponse().status
            return None  # the gateway still has its previous certificate

        eventually(lambda: attempt() == status, lambda: f"the status is {attempt()}, not {status}", interval=0.1)
