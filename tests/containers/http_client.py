# SPDX-License-Identifier: Apache-2.0
"""Uses the gateways with the Node.js election example, which runs on the bridge with the containers' DNS server."""
import secrets
import subprocess
from pathlib import Path

from runtime import Runtime, confirm, resolver_configuration

BEARER_TOKEN = secrets.token_hex(16)
USER_FILE = f"visitor = app {BEARER_TOKEN}\n"


class HttpClient:
    def __init__(self, runtime: Runtime, manifests: Path, urls: list[str], search: str = "") -> None:
        self.runtime, self.urls = runtime, urls
        self.example = manifests.parent / "examples/election/election.js"
        self.resolver = runtime.work / "http-client.resolv.conf"
        self.resolver.write_text(resolver_configuration(search))

    def campaign(self, urls: list[str], token: str, *command: str) -> subprocess.Popen:
        return self.runtime.spawn(
            "http-client", "unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"',
            str(self.resolver), "env", f"LOCKD_GATEWAYS={','.join(urls)}", f"LOCKD_BEARER_TOKEN={token}",
            "node", str(self.example), "service", "value", *command)

    def log(self) -> str:
        return (self.runtime.work / "http-client.log").read_text()

    def expect_refusal(self, url: str, token: str) -> None:
        assert self.campaign([url], token, "true").wait(timeout=120) == 1 and "bearer token" in self.log(), self.log()

    def verify_refusal_without_users(self) -> None:
        for url in self.urls:
            self.expect_refusal(url, "")
            self.expect_refusal(url, BEARER_TOKEN)
        print("ok: without the secret, the gateways refuse every client", flush=True)

    def verify_each_gateway(self) -> None:
        for url in self.urls:
            self.expect_refusal(url, "")
            assert self.campaign([url], BEARER_TOKEN, "true").wait(timeout=120) == 0, self.log()
        print("ok: each gateway grants a lock, and only to the user", flush=True)

    def lead(self) -> subprocess.Popen:
        leader = self.campaign(self.urls, BEARER_TOKEN, "sleep", "infinity")
        confirm("an HTTP client leads", lambda: "leading with token" in self.log())
        return leader

    def verify_and_resign(self, leader: subprocess.Popen) -> None:
        assert leader.poll() is None and "stopped leading" not in self.log(), self.log()
        leader.terminate()
        assert leader.wait(timeout=60) == 0, self.log()
        print("ok: the HTTP client has kept its lock", flush=True)
