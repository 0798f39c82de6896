# SPDX-License-Identifier: Apache-2.0
"""The nodes and gateways of the conformance suite."""
import contextlib
import json
import os
import re
import socket
import subprocess
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlencode
from urllib.request import urlopen

from processes import PATIENCE, Cluster, Server, eventually
from secured import SecuredCluster

ROOT = Path(__file__).resolve().parents[2]
SHARED_NAME, SHARED_ADDRESSES = "gateways.test", ("127.0.0.1", "127.0.0.2")


class OpenCluster(Cluster):
    """Has no TLS, rules or users, and one gateway. Scenarios that need more cannot run on it."""
    ca, token = None, ""

    def __init__(self, build, directory, ports):
        super().__init__(build, directory, ports, 3, "--groups=3")
        command = [build / "web/lockd-web", "--act", f"--listen=127.0.0.1:{ports[0]}"]
        self.gateways = [Server(command, ports[0], directory / "http.log")]
        self.urls = [f"http://127.0.0.1:{ports[0]}"]


class ClusterWithGateways(SecuredCluster):
    """The first gateway serves plain HTTP, so that proxies can inject faults. The second serves HTTPS."""

    def __init__(self, build, directory, ports):
        super().__init__(build, directory, ports, 3, "--groups=3")
        http, https, *self._spare_ports = ports
        self._directory, self.token = directory, self.bearer_token()
        self.hosts = directory / "hosts"  # has all names that resolve under resolver_wrapper()

        program = build / "web/lockd-web"
        self._gateway_command = [program, *(option for option in self.gateway_options("web", serves_tls=False)
                                            if not option.startswith("--drain"))]
        self.gateways = [
            Server([*self._gateway_command, f"--listen=127.0.0.1:{http}"], http, directory / "http.log"),
            Server([program, *self.gateway_options("web"), f"--listen=127.0.0.1:{https}"], https,
                   directory / "https.log")]
        self.urls = [f"http://127.0.0.1:{http}", f"https://127.0.0.1:{https}"]

    def http(self, route, body=None, **query):
        """Returns the response of the first gateway to user:operator. This is much faster than lockctl."""
        headers = {"Authorization": f"Bearer {self.bearer_token('operator')}", "Content-Type": "application/json"}

        def attempt():
            with contextlib.closing(HTTPConnection("127.0.0.1", self.gateways[0].port, PATIENCE)) as connection:
                connection.request("POST" if body else "GET", f"/v1/{route}?{urlencode(query)}".rstrip("?"),
                                   body and json.dumps(body), headers)
                response = connection.getresponse()
                return response.status < 500 and (response.status, json.load(response))

        status, document = eventually(attempt, f"/v1/{route} is unavailable")
        assert status == 200 or status == 404 and not body, (route, body, query, document)
        return document

    def queue(self, name):
        """Returns the IDs of the lock's waiters. A waiter that has lost its position has a new one."""
        return [waiter["id"] for waiter in self.show(name).get("waiters", [])]

    @contextlib.contextmanager
    def isolated_gateway(self):
        """Yields the URL of another gateway, whose only node accepts connections and never answers."""
        http, node = self._spare_ports
        with socket.create_server(("127.0.0.1", node)):
            command = [*self._gateway_command, f"--listen=127.0.0.1:{http}"]
            gateway = Server(["env", f"LOCKD_ENDPOINTS=127.0.0.1:{node}", *command], http,
                             self._directory / "isolated.log")
            try:
                yield f"http://127.0.0.1:{http}"
            finally:
                gateway.kill()

    @contextlib.contextmanager
    def gateway_without_users(self, writable=False):
        """Yields the URL of another gateway, which knows no bearer token and connects as user:app."""
        port = self._spare_ports[writable]
        command = [self._gateway_command[0], f"--listen=127.0.0.1:{port}", *(["--act"] if writable else [])]
        gateway = Server([*self.as_user("app"), *command], port, self._directory / f"gateway{port}.log")
        try:
            yield f"http://127.0.0.1:{port}"
        finally:
            gateway.kill()

    @contextlib.contextmanager
    def _running(self, command, port, name):
        server = Server(command, port, self._directory / f"{name}.log")
        server.url = f"http://127.0.0.1:{port}"
        try:
            yield server
        finally:
            server.kill()

    def second_gateway(self):
        """Returns the context of another gateway for plain HTTP."""
        port = self._spare_ports[0]
        command = [*self._gateway_command, f"--listen=127.0.0.1:{port}"]
        return self._running(command, port, "second")

    @contextlib.contextmanager
    def gateway_with_metrics(self):
        """Yields the port of another gateway for HTTPS, and a function that returns its metrics."""
        def read():
            with urlopen(f"http://127.0.0.1:{metrics}/metrics", timeout=PATIENCE) as response:
                return response.read().decode()

        port, metrics = self._spare_ports
        command = [self._gateway_command[0], *self.gateway_options("web"), f"--listen=127.0.0.1:{port}",
                   f"--listen-metrics=127.0.0.1:{metrics}"]
        with self._running(command, port, "metrics"):
            yield port, read

    def draining_gateway(self, seconds, spare=0):
        """Returns the context of another gateway for plain HTTP, which drains after SIGTERM."""
        port = self._spare_ports[spare]
        command = [*self._gateway_command, f"--drain={seconds}s", f"--listen=127.0.0.1:{port}"]
        return self._running(command, port, f"draining{spare}")

    def gateway_with_users(self, file, *options):
        """Returns the context of another gateway, which has its own user file."""
        port = self._spare_ports[0]
        command = [word for word in self._gateway_command if not str(word).startswith("--users")]
        return self._running([*command, f"--users={file}", *options, f"--listen=127.0.0.1:{port}"], port, "company")

    def load_balancer(self, example, edit=lambda text: text):
        """Returns the context of nginx or HAProxy with its example file, for the first gateway and second_gateway()."""
        (second, port), file = self._spare_ports, self._directory / example
        text = edit((ROOT / "examples/election" / example).read_text())
        for address, local in {"10.0.0.1:7680": self.gateways[0].port, "10.0.0.2:7680": second, "127.0.0.1:7679": port,
                               "(?<=listen )8080|(?<=bind ):8080": port}.items():
            text = re.sub(address, f"127.0.0.1:{local}", text)
        if example == "nginx.conf":
            paths = "".join(f"{use}_temp_path temporary;" for use in "client_body proxy fastcgi scgi uwsgi".split())
            file.write_text("daemon off; master_process off; pid nginx.pid; events { worker_connections 4096; }"
                            f"http {{ {paths} access_log access.log;\n{text} }}")
            command = ["nginx", "-p", self._directory, "-c", file, "-e", "stderr"]
        else:
            file.write_text(re.sub("listen service.*(?=listen gateways)", "", text, flags=re.S))
            command = ["haproxy", "-f", file]
        settings = [f"PATH={os.environ['PATH']}:/usr/sbin", f"LOCKD_BEARER_TOKEN={self.token}"]
        return self._running(["env", *settings, *command], port, file.stem)

    def resolver_wrapper(self):
        """Returns the prefix of a command for which SHARED_NAME resolves, or None if the system forbids that."""
        sources = self._directory / "nsswitch.conf"
        sources.write_text("hosts: files\n")
        self.hosts.write_text("".join(f"{address} {SHARED_NAME}\n" for address in SHARED_ADDRESSES))
        wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c",
                   'mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/nsswitch.conf && shift && '
                   'RESOLV_MULTI=on LOCKD_ALLOW_PLAINTEXT=1 exec "$@"', self.hosts, sources]
        return wrapper if subprocess.run([*wrapper, "true"], capture_output=True).returncode == 0 else None

    @contextlib.contextmanager
    def gateways_with_one_name(self):
        """Yields the URL and the processes of an HTTPS gateway at each address of SHARED_NAME."""
        port = self._spare_ports[0]
        self.write_files("cert", "gateway", SHARED_NAME)
        files = self.files / "gateways" / SHARED_NAME
        options = f"--https-cert={files}/gateway.crt", f"--https-key={files}/gateway.key"
        with contextlib.ExitStack() as stack:
            gateways = []
            for address in SHARED_ADDRESSES:
                command = [*self._gateway_command, f"--listen={address}:{port}", f"--host={SHARED_NAME}", *options]
                gateways.append(Server(command, port, self._directory / f"{address}.log", address))
                stack.callback(gateways[-1].kill)
            yield f"https://{SHARED_NAME}:{port}", gateways
