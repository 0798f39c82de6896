# SPDX-License-Identifier: Apache-2.0
"""lockd and etcd with mutual TLS and authorization, for the workload `forms`."""

from sidebyside.build import run
from sidebyside.services.etcd import Etcd
from sidebyside.services.lockd import Lockd
from sidebyside.services.lockd_web import LockdWeb
from sidebyside.services.other_build import OtherLockd
from sidebyside.system.process import Failure


class SecuredLockd(LockdWeb):
    name = "lockd-secured"
    settings = "the certificates, access rules and quotas of docs/SETUP.md, with metrics"

    def start(self) -> None:
        super().start()
        self.administer("rule", "set", "user:app", "see,lock", "--limit", "sessions=10000,locks=10000,waiters=1000")


class OtherSecuredLockd(OtherLockd, SecuredLockd):
    """The nodes, gateway and library of the second build."""


class SecuredEtcd(Etcd):
    """The certificates are of the same kind as lockd's. etcd takes the user from a certificate's common name."""

    name = "etcd-secured"
    settings = "mutual TLS for clients and members, and a user with a role"
    scheme = "https"

    def start(self) -> None:
        for arguments in (["hosts", "127.0.0.1", "--also", "localhost"], ["user", "app"]):  # the name is for etcd3
            run([str(Lockd.build / "cli/lockctl"), "setup", *arguments, "--dir", f"{self.folder}/certs"],
                self.folder / "setup.log")
        super().start()
        for user in ("root", "app"):
            self._control("user", "add", user, "--no-password")
            self._control("role", "add", user)
            self._control("user", "grant-role", user, user)
        self._control("role", "grant-permission", "app", "readwrite", "/", "z")
        self._control("auth", "enable")
        if [self._control("put", key, "").strip() for key in ("permitted", "~denied")] != ["OK", ""]:
            raise Failure("etcd does not apply the user's role")

    def command(self, node: int) -> list[str]:
        files = self.folder / "certs/hosts/127.0.0.1/node"
        options = (f"cert-file={files}/node.crt", f"key-file={files}/node.key", f"trusted-ca-file={files}/ca.crt",
                   "client-cert-auth")
        return super().command(node) + [f"--{side}{option}" for side in ("", "peer-") for option in options]

    def environment(self) -> dict[str, str]:
        return {**super().environment(), **self.load_environment()}

    def load_environment(self) -> dict[str, str]:
        files = self.folder / "certs/users/app"
        return {"ETCDCTL_CACERT": f"{files}/ca.crt", "ETCDCTL_CERT": f"{files}/user.crt",
                "ETCDCTL_KEY": f"{files}/user.key"}
