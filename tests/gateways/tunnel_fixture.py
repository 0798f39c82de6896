# SPDX-License-Identifier: Apache-2.0
"""Gateways with tunnels, nginx before them, and clients that have only a URL and a token.

TEST_LOCKCTL names another lockctl for these clients, such as the static one.
"""
import contextlib
import itertools
import os
import pickle
import re
import struct
import subprocess
from pathlib import Path

from fixture import BUILD, FOLDER, METRICS, PORTS
from harness import Instance
from identities import ISSUER, SigningKey, key_set, replace
from processes import PATIENCE, Server, eventually
from secured import SecuredCluster

HERE = Path(__file__).resolve().parent
LOCKCTL = os.environ.get("TEST_LOCKCTL", BUILD / "cli/lockctl")
JOB, OPERATOR = "repo:acme/app", "ops:ann"
PATTERNS = "subject = app repo:*", "subject = operator ops:*"
PATIENT = f"--timeout={PATIENCE}s"
KEY = SigningKey(FOLDER)
UPGRADE = ("Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
           "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol: lockd.v1")
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
HELLO, REQUEST = 1, 3
VERSION_1 = b"\x08\x01\x10\x01\x30\x01"  # the body of a Hello, with `follows`
_numbers = itertools.count()


def message(opcode: int, payload: bytes) -> bytes:
    """The mask is zero, and the payload is below 64 KiB."""
    n = len(payload)
    return bytes([0x80 | opcode, 0x80 | min(n, 126)]) + (n.to_bytes(2, "big") if n >= 126 else b"") + bytes(4) + payload


def frame(kind: int, number: int, body: bytes) -> bytes:
    return message(BINARY, struct.pack("<IBQ", 9 + len(body), kind, number) + body)


def start_cluster(size=1, *options):
    cluster = SecuredCluster(BUILD, FOLDER, PORTS, size, *options)
    write_users(cluster)
    replace("jwks", key_set(KEY))
    return cluster


def write_users(cluster, lines=PATTERNS):
    files = cluster.files / "users"
    users = [f"user = {name} - {files}/{name}/user.crt {files}/{name}/user.key" for name in ("app", "operator")]
    replace("users", "".join(f"{line}\n" for line in (*users, *lines)))


class Gateway(Instance):
    """It keeps its port when it restarts."""

    def __init__(self, cluster, *options, https=True, tunnels=True, files=None):
        own = [each for each in cluster.gateway_options("web", https)
               if not each.startswith(("--users", "--no-anonymous", "--tunnels", "--drain"))]
        self._options = [*own, METRICS, f"--endpoints={cluster.endpoints}", "--users=users", "--jwt-keys=jwks",
                         f"--jwt-issuer={ISSUER}", *["--tunnels"] * tunnels, *options]
        super().__init__(BUILD, FOLDER / f"web{next(_numbers)}.log", *self._options, files=files)
        self.url = f"https://127.0.0.1:{self.port}"
        self.settings = {"LOCKD_ENDPOINTS": self.url, "LOCKD_TLS_CA": cluster.ca}

    def stop(self):
        self.__exit__()

    def start(self, *options):
        super().__init__(BUILD, FOLDER / f"web{next(_numbers)}.log", *self._options, *options,
                         f"--listen=127.0.0.1:{self.port}")


@contextlib.contextmanager
def nginx(gateways, credential, edit=lambda text: text):
    """Runs the example's configuration with TLS before one or two gateways, and yields its port."""
    port, file = PORTS.pop(), FOLDER / "nginx.conf"
    text = (HERE.parents[1] / "examples/election/nginx.conf").read_text()
    text = re.sub(r"10\.0\.0\.(\d):7680", lambda at: f"127.0.0.1:{gateways[1 - int(at[1])].port}", text)
    text = text.replace("listen 8080;", f"listen 127.0.0.1:{port} ssl; ssl_protocols TLSv1.2 TLSv1.3;"
                                        f"ssl_certificate {credential[0]}; ssl_certificate_key {credential[1]};")
    paths = "".join(f"{use}_temp_path temporary;" for use in "client_body proxy fastcgi scgi uwsgi".split())
    file.write_text(f"daemon off; master_process off; pid nginx.pid; events {{}} http {{ {paths} access_log off;\n"
                    f"{edit(text)} }}")
    server = Server(["env", f"PATH={os.environ['PATH']}:/usr/sbin", "nginx", "-p", FOLDER, "-c", file, "-e", "stderr"],
                    port, FOLDER / "nginx.log")
    try:
        yield port
    finally:
        server.kill()
        PORTS.append(port)


def token_command(seconds):
    """Returns a shell command that prints a new token."""
    Path("key.pickle").write_bytes(pickle.dumps(KEY))
    return (f"PYTHONPATH='{HERE}' python3 -B -c \"import pickle; "
            f"print(pickle.load(open('key.pickle', 'rb')).token('{JOB}', {seconds}))\"")


class Client:
    """Has these variables, and no others of lockd, proxies or CAs. The token is in the file `self.file`."""

    def __init__(self, settings, token=None, **more):
        self.file = FOLDER / f"token{next(_numbers)}"
        replace(self.file, token or KEY.token(JOB))
        inherited = {name: value for name, value in os.environ.items()
                     if not re.match("(?i)LOCKD_|SSL_CERT_|.*_PROXY$", name)}
        given = {"XDG_CONFIG_HOME": FOLDER, "LOCKD_BEARER_TOKEN_FILE": self.file, **settings, **more}
        self.environment = {**inherited, **{name: str(value) for name, value in given.items() if value is not None}}

    def run(self, *command):
        return subprocess.run(command, env=self.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True)

    def __call__(self, *arguments):
        result = self.run(LOCKCTL, PATIENT, *arguments)
        assert result.returncode == 0, result
        return result.stdout.strip()

    def fails(self, status, cause, *arguments):
        result = self.run(LOCKCTL, PATIENT, *arguments)
        assert result.returncode == status and cause in result.stderr, (cause, result)
        return result.stderr

    def start(self, *arguments):
        return Job([LOCKCTL, PATIENT, *arguments], self.environment)

    def hold(self, name):
        """The job holds the lock until finish()."""
        job = self.start("lock", name, "--", "sh", "-c", "echo holding; cat")
        job.await_output("holding")
        return job


class Job:
    def __init__(self, command, environment):
        self.log = FOLDER / f"job{next(_numbers)}.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log)

    def output(self):
        return self.log.read_text()

    def await_output(self, text):
        eventually(lambda: self.process.poll() is not None or text in self.output(), self.output)
        assert text in self.output(), (text, self.output())

    def is_running(self):
        return self.process.poll() is None

    def finish(self):
        self.process.stdin.close()
        assert self.process.wait(PATIENCE) == 0, self.output()

    def kill(self):
        self.process.kill()
        self.process.wait()


def expect_errors(*cases):
    """A case is a client and the cause that its error must name, besides the URL. lockctl tries to connect until its
    timeout, so the cases run at once."""
    jobs = [Job([LOCKCTL, "ls"], client.environment) for client, _ in cases]
    for job, (client, cause) in zip(jobs, cases):
        assert job.process.wait(PATIENCE) == 69, job.output()
        assert cause in job.output() and client.environment["LOCKD_ENDPOINTS"] in job.output(), (cause, job.output())


def expect_watching(cluster, watch):
    """Makes events until the job of `lockctl watch` prints one."""
    name = f"event{next(_numbers)}."

    def has_event():
        assert watch.is_running(), watch.output()
        cluster.lockctl("lock", name, "--", "true")
        return name in watch.output()

    eventually(has_event, watch.output, interval=0.2)
