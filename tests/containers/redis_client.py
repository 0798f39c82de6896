# SPDX-License-Identifier: Apache-2.0
"""Uses the Redis gateways with redis-py, which runs on the bridge with the containers' DNS server."""
import subprocess

from http_client import BEARER_TOKEN
from runtime import Runtime, confirm, resolver_configuration

PROGRAM = """import sys, redis
locks = redis.Sentinel([(sys.argv[1], 7379)]).master_for("mymaster", password=sys.argv[2] or None)
with locks.lock("job", timeout=30):
    print("locked")
"""


class RedisClient:
    def __init__(self, runtime: Runtime, hosts: list[str], search: str = "") -> None:
        self.hosts = hosts
        self.resolver = runtime.work / "redis-client.resolv.conf"
        self.resolver.write_text(resolver_configuration(search))

    def lock(self, host: str, token: str) -> str:
        """Returns the last line of the output."""
        result = subprocess.run(
            ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', str(self.resolver),
             "/usr/bin/python3", "-c", PROGRAM, host, token], capture_output=True, text=True, timeout=120)
        return (result.stdout + result.stderr).splitlines()[-1]

    def verify_refusal_without_users(self) -> None:
        for host in self.hosts:
            confirm(f"{host} refuses an anonymous Redis client", lambda: any(
                reason in self.lock(host, "") for reason in ("Authentication required", "only its own host")))

    def verify_each_gateway(self) -> None:
        for host in self.hosts:
            confirm(f"{host} grants a lock to a Redis client", lambda: self.lock(host, BEARER_TOKEN) == "locked")
            refusal = self.lock(host, "")
            assert "Authentication required" in refusal, refusal
