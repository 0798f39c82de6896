# SPDX-License-Identifier: Apache-2.0
"""The nodes and gateways of the conformance suite."""
import contextlib
import socket
import subprocess

from processes import Cluster, Server

BEARER_TOKEN = "conformance-0123456789abcdef"


class ClusterWithGateways(Cluster):
    def __init__(self, build, directory, ports):
        super().__init__(build, directory, ports, 3, "--groups=3")
        http, https, *self._spare_ports = ports
        self._directory = directory

        users, key, self.ca = directory / "users", directory / "web.key", directory / "web.crt"
        users.touch(0o600)
        users.write_text(f"visitor = tester {BEARER_TOKEN}\n")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                        "-subj", "/CN=gateway", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                        "-out", self.ca], check=True, capture_output=True)
        gateway = self._gateway_command = [build / "web/lockd-web", f"--visitors={users}"]
        self.gateways = [
            Server([*gateway, f"--listen=127.0.0.1:{http}"], http, directory / "http.log"),
            Server([*gateway, f"--listen=127.0.0.1:{https}", f"--https-cert={self.ca}", f"--https-key={key}"], https,
                   directory / "https.log")]
        self.urls = [f"http://127.0.0.1:{http}", f"https://127.0.0.1:{https}"]

    def stop(self):
        for server in self.gateways + self.nodes:
            server.kill()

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
