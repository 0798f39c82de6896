# SPDX-License-Identifier: Apache-2.0
"""The nodes and gateways of the conformance suite."""
import contextlib
import socket
import subprocess

from processes import Cluster, Server

BEARER_TOKEN = "conformance-0123456789abcdef"
SHARED_NAME, SHARED_ADDRESSES = "gateways.test", ("127.0.0.1", "127.0.0.2")


class ClusterWithGateways(Cluster):
    def __init__(self, build, directory, ports):
        super().__init__(build, directory, ports, 3, "--groups=3")
        http, https, *self._spare_ports = ports
        self._directory = directory

        users = directory / "users"
        users.touch(0o600)
        users.write_text(f"visitor = tester {BEARER_TOKEN}\n")
        self.ca, https_options = self._certify("IP:127.0.0.1")
        gateway = self._gateway_command = [build / "web/lockd-web", f"--visitors={users}"]
        self.gateways = [
            Server([*gateway, f"--listen=127.0.0.1:{http}"], http, directory / "http.log"),
            Server([*gateway, f"--listen=127.0.0.1:{https}", *https_options], https, directory / "https.log")]
        self.urls = [f"http://127.0.0.1:{http}", f"https://127.0.0.1:{https}"]

    def _certify(self, name):
        """Returns a self-signed certificate, and the options that make a gateway use it."""
        certificate, key = (self._directory / f"{name.partition(':')[2]}.{suffix}" for suffix in ("crt", "key"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                        "-subj", "/CN=gateway", "-addext", f"subjectAltName={name}", "-keyout", key,
                        "-out", certificate], check=True, capture_output=True)
        return certificate, [f"--https-cert={certificate}", f"--https-key={key}"]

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

    @contextlib.contextmanager
    def gateway_without_users(self, writable=False):
        """Yields the URL of another gateway, which knows no bearer token."""
        port = self._spare_ports[writable]
        command = [self._gateway_command[0], f"--listen=127.0.0.1:{port}", *(["--act"] if writable else [])]
        gateway = Server(command, port, self._directory / f"gateway{port}.log")
        try:
            yield f"http://127.0.0.1:{port}"
        finally:
            gateway.kill()

    def resolver_wrapper(self):
        """Returns the prefix of a command for which SHARED_NAME resolves, or None if the system forbids that."""
        hosts = self._directory / "hosts"
        hosts.write_text("".join(f"{address} {SHARED_NAME}\n" for address in SHARED_ADDRESSES))
        wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c",
                   'mount --bind "$0" /etc/hosts && RESOLV_MULTI=on exec "$@"', hosts]
        return wrapper if subprocess.run([*wrapper, "true"], capture_output=True).returncode == 0 else None

    @contextlib.contextmanager
    def gateways_with_one_name(self):
        """Yields the URL, the CA file and the processes of an HTTPS gateway at each address of SHARED_NAME."""
        port = self._spare_ports[0]
        ca, options = self._certify(f"DNS:{SHARED_NAME}")
        with contextlib.ExitStack() as stack:
            gateways = []
            for address in SHARED_ADDRESSES:
                command = [*self._gateway_command, f"--listen={address}:{port}", f"--host={SHARED_NAME}", *options]
                gateways.append(Server(command, port, self._directory / f"{address}.log", address))
                stack.callback(gateways[-1].kill)
            yield f"https://{SHARED_NAME}:{port}", ca, gateways
