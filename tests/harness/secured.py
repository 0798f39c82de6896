# SPDX-License-Identifier: Apache-2.0
"""The cluster of docs/SETUP.md, from the files that `lockctl setup` writes. Only addresses and paths differ.

Each directory that imports this module has a symbolic link to it.
"""
import re
import subprocess
import tempfile
from pathlib import Path

from processes import Cluster

# SETUP's rules, and the user that it suggests for revocations, which here can also hold locks.
RULES = ["user:admin all --recursive", "host:* see,lock,admin --recursive", "user:app see,lock",
         "user:operator see,lock,revoke"]


class SecuredCluster(Cluster):
    """lockctl runs as user:admin. Any other client is anonymous, unless it uses as_user() or a bearer token."""

    def __init__(self, build, directory, ports, size=3, *options, proxy=None):
        self.build, self._home = build, Path(tempfile.mkdtemp(prefix="setup", dir=directory))
        self.files = self._home / "lockd-certs"
        self.ca = self.files / "ca.crt"
        self.write_files("setup", "hosts", *(f"n{i + 1}.test" for i in range(size)), "--also=127.0.0.1")
        for user in "app", "operator":
            self.write_files("setup", "user", user)
        for user in (self.files / "users").iterdir():
            (self._home / user.name).mkdir()
            (self._home / user.name / "lockd").symlink_to(user)
        super().__init__(build, directory, ports, size, *options, proxy=proxy)
        for rule in RULES:
            self.lockctl("rule", "set", *rule.split())

    def write_files(self, *arguments):
        """Runs a subcommand of `lockctl setup` or `lockctl cert`."""
        subprocess.run([self.build / "cli/lockctl", *arguments, f"--dir={self.files}"], check=True,
                       stdout=subprocess.DEVNULL)

    def node_options(self, node):
        files = self.files / f"hosts/n{node}.test/node"
        return [f"--config={files}/lockd.conf", f"--tls-key={files}/node.key"]

    def as_user(self, user):
        return ["env", f"XDG_CONFIG_HOME={self._home / user}"]

    def bearer_token(self, user="app"):
        return (self.files / "users" / user / "token").read_text().strip()

    def gateway_options(self, kind, serves_tls=True):
        """Returns the first host's options for the gateway "web" or "redis", without its own address."""
        host = self.files / "hosts/n1.test"
        omitted = ("listen", "announce") if serves_tls else ("listen", "announce", "https-", "server-")
        options = re.findall(r'--([\w-]+)(?: ([^\s"\\]+))?', (host / kind / "options").read_text())
        return [f"--{key}={value.replace('/etc/lockd', str(host))}" if value else f"--{key}" for key, value in options
                if not key.startswith(omitted)]
