# SPDX-License-Identifier: Apache-2.0
"""lockd with its HTTP gateway."""

import re

from sidebyside.build import run
from sidebyside.services.lockd import Lockd
from sidebyside.services.other_build import OtherLockd
from sidebyside.services.service import GATEWAY, wait_until

RULES = {"user:admin": "all", "host:*": "see,lock,admin", "user:app": "see,lock"}


class LockdWeb(Lockd):
    """If `secured`, all programs use the files and rules of docs/SETUP.md, and the clients are user:app."""

    secured = True
    tunnels = False  # Whether the gateways accept them. This requires `secured`.
    users: tuple[str, ...] = ("app",)

    def start(self) -> None:
        self.start_cluster()
        self.start_node(GATEWAY)
        wait_until(lambda: bool(self.gateway_url()), "lockd-web listens")

    def start_cluster(self) -> None:
        """Starts the nodes without the gateway."""
        if self.secured:
            hosts = [f"127.0.0.{node}" for node in self.ids()]
            self._lockctl("setup", "hosts", *hosts, "--also", "127.0.0.1", "--dir", f"{self.folder}/certs")
            for user in self.users:
                self._lockctl("setup", "user", user, "--dir", f"{self.folder}/certs")
        super().start()
        if self.secured:
            for principal, permissions in RULES.items():
                self.administer("rule", "set", principal, permissions)

    def command(self, node: int) -> list[str]:
        if node == GATEWAY:
            addresses = ["--listen", "127.0.0.1:0", "--endpoints", self.endpoints()]
            tunnels = ["--tunnels"] if self.tunnels else []
            return [str(self.build / "web/lockd-web"), *addresses, *self._gateway_options("web"), *tunnels]
        files = self.folder / f"certs/hosts/127.0.0.{node}/node"
        config = ["--config", f"{files}/lockd.conf", "--tls-key", f"{files}/node.key"]
        return super().command(node) + (config if self.secured else [])

    def load_environment(self) -> dict[str, str]:
        return self.credentials("app") if self.secured else {}

    def credentials(self, user: str) -> dict[str, str]:
        """The environment in which a client connects as this user."""
        return {
            **{f"LOCKD_TLS_{kind.upper()}": file for kind, file in self._tls_files(user).items()},
            "LOCKD_BEARER_TOKEN": (self.folder / f"certs/users/{user}/token").read_text().strip(),
            "GATEWAY_CA_FILE": f"{self.folder}/certs/ca.crt",
        }

    def tunnel_environment(self) -> dict[str, str]:
        """The environment of a native client that has a token but no certificate."""
        credentials = self.credentials("app")
        return {name: credentials[name] for name in ("LOCKD_TLS_CA", "LOCKD_BEARER_TOKEN")}

    def administer(self, *arguments: str) -> None:
        """Runs lockctl as user:admin."""
        admin = [f"--tls-{kind}={file}" for kind, file in self._tls_files("admin").items()]
        self._lockctl("--endpoints", self.endpoints(), *admin, *arguments)

    def gateway_url(self) -> str:
        """Returns an empty string until the gateway listens."""
        self._check_alive()
        return self.log(GATEWAY).read_text().partition("listening on ")[2].partition("\n")[0]

    def _gateway_options(self, kind: str) -> list[str]:
        if not self.secured:
            return ["--allow-writes"]
        files = self.folder / f"certs/hosts/127.0.0.1/{kind}"
        options = re.sub(r"\\\n|--(listen|announce) \S+", "", (files / "options").read_text().split('"')[1])
        return [option.replace(f"/etc/lockd/{kind}", str(files)) for option in options.split()]

    def _tls_files(self, user: str) -> dict[str, str]:
        names = {"ca": "ca.crt", "crl": "ca.crl", "cert": "user.crt", "key": "user.key"}
        return {kind: f"{self.folder}/certs/users/{user}/{name}" for kind, name in names.items()}

    def _lockctl(self, *arguments: str) -> None:
        run([str(self.build / "cli/lockctl"), *arguments], self.folder / "setup.log")


class OtherLockdWeb(OtherLockd, LockdWeb):
    """The nodes and the gateway of the second build."""
