# SPDX-License-Identifier: Apache-2.0
"""Provides lockctl to the commands under TLS in docs/CONTAINERS.md, and checks the cluster that they create."""
import subprocess

from client import Client
from procedures import Procedures
from runtime import Runtime, confirm, resolver_configuration

REDIS_PROGRAM = """import os, sys, redis
tls = {"ssl": True, "ssl_ca_certs": "ca.crt", "ssl_check_hostname": True}
gateways = redis.Sentinel([(sys.argv[1], 7379)], sentinel_kwargs=tls)
with gateways.master_for("mymaster", password=os.environ["LOCKD_BEARER_TOKEN"], **tls).lock("job", timeout=30):
    pass
"""
# The image's lockctl runs with the image's libraries, on a view of the current directory.
LOCKCTL = """#!/bin/sh
exec unshare --mount sh -c 'mount --bind . "$0/mnt" && mount --bind /proc "$0/proc" &&
    exec chroot "$0" env -C /mnt lockctl "$@"' {root} "$@"
"""


class TlsSetup:
    def __init__(self, runtime: Runtime, procedures: Procedures, search: str = "") -> None:
        self.runtime, self.search = runtime, search
        self.user = procedures.directory / "lockd-certs/users/app"
        self.example = (procedures.directory / "containers").resolve().parent / "examples/election/election.js"
        self.resolver = procedures.directory / "resolv.conf"
        self.resolver.write_text(resolver_configuration(search))
        lockctl = procedures.directory / "lockctl"
        lockctl.write_text(LOCKCTL.format(root=runtime.root))
        lockctl.chmod(0o755)
        procedures.environment["PATH"] = f"{procedures.directory}:{procedures.environment['PATH']}"

    def succeeds(self, *command: str) -> bool:
        """Runs a client in the user's directory, with its variables and the containers' DNS server."""
        script = 'mount --bind "$0" /etc/resolv.conf && set -a && . ./client.env && exec env "$@"'
        with open(self.runtime.work / "tls-client.log", "w") as log:
            return subprocess.run(["unshare", "--mount", "sh", "-c", script, str(self.resolver), *command],
                                  cwd=self.user, stdout=log, stderr=log, timeout=120).returncode == 0

    def verify(self, nodes: list[str], http_gateways: list[str], redis_gateways: list[str]) -> None:
        for host in http_gateways:
            confirm(f"{host} grants a lock over HTTPS", lambda: self.succeeds(
                "NODE_EXTRA_CA_CERTS=ca.crt", f"LOCKD_GATEWAYS=https://{host}:7680", "node", str(self.example),
                "service", "value", "true"))
        for host in redis_gateways:
            confirm(f"{host} grants a lock to a Redis client over TLS",
                    lambda: self.succeeds("/usr/bin/python3", "-c", REDIS_PROGRAM, host))
        plain = Client(self.runtime, ",".join(nodes), self.search).lockctl("ls")
        assert plain.remove() == 69 and "TLS" in plain.log(), plain.log()
        print("ok: the nodes refuse a client without a certificate", flush=True)
