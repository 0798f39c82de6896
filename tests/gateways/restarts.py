# SPDX-License-Identifier: Apache-2.0
"""A node and both gateways follow the procedures of SECURITY and SETUP. After each step they reload and then restart,
and every certificate and bearer token must have the expected access both times. Also checks the metric of a rejected
reload."""
import contextlib
import http.client
import itertools
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
from pathlib import Path

from fixture import BUILD, PORTS, REDIS, SELECTED, WEB, await_metric, start_redis, start_web
from harness import LONG_TTL_MS, receive
from processes import PATIENCE, Server, eventually, run_tests
from resp import Connection

LOCK, DENIED, REFUSED = "may lock", "is denied by the rules", "is not admitted"
CUT_OFF = "is admitted by the gateway, but not by the node"
CA = "lockd-certs/ca.crt"
PEER, CLIENT, METRICS, *SPARE = (f"127.0.0.1:{port}" for port in PORTS[:5])
names = (f"lock/{i}" for i in itertools.count())
os.environ["LOCKD_ENDPOINTS"] = CLIENT


def attempt(*words):
    return subprocess.run([BUILD / "cli/lockctl", *words], capture_output=True, text=True)


def lockctl(command, *options):
    result = attempt(*command.split(), *options)
    assert result.returncode == 0, result


def as_user(directory):
    if not directory:
        return ["--timeout=1s", "--tls-ca=off"]  # lockctl reports that TLS is required only after its timeout
    return [f"--timeout={PATIENCE}s", f"--tls-ca={CA}", f"--tls-cert={directory}/user.crt",
            f"--tls-key={directory}/user.key"]


def copy_user(name):
    """Returns a copy of the user's directory, as the user's machine has it."""
    return shutil.copytree(f"lockd-certs/users/{name}", tempfile.mkdtemp(prefix=name, dir="."), dirs_exist_ok=True)


def set_rules(**rules):
    for user, permissions in rules.items():
        lockctl(f"rule set user:{user} {permissions}", *as_user("lockd-certs/users/admin"))


def write_private(path, text):
    Path("next").touch(0o600)
    Path("next").write_text(text)
    Path("next").replace(path)


def trusting():
    context = ssl.create_default_context(cafile=CA)
    context.check_hostname = False
    return context


def access_at_node(directory):
    result = attempt("lease", "acquire", next(names), "--ttl=10m", *as_user(directory))
    if re.search("rejected our certificate|requires TLS", result.stderr):
        return REFUSED
    return {0: LOCK, 77: DENIED}.get(result.returncode, result.stderr)


def access_at_web(web, token):
    body = json.dumps({"name": next(names), "ttl_ms": LONG_TTL_MS}).encode()
    with web.send("POST /v1/lease/acquire HTTP/1.1", f"Authorization: Bearer {token}", "Content-Type: application/json",
                  f"Content-Length: {len(body)}", body=body, on=web.connect(trusting())) as connection:
        status, document, _ = receive(connection)
    if "rejected our certificate" in str(document):
        return CUT_OFF
    return {200: LOCK, 403: DENIED, 401: REFUSED}.get(status, document)


def access_at_redis(redis, token):
    with Connection(redis.port, trusting()) as connection:
        _, reply = connection.pipeline(("AUTH", token), ("SET", next(names), "v", "NX", "PX", LONG_TTL_MS))
    if "rejected our certificate" in reply:
        return CUT_OFF
    return {"OK": LOCK, "NOPERM": DENIED, "NOAUTH": REFUSED}.get(reply.split()[0], reply)


class Host(contextlib.ExitStack):
    """The node of etc/lockd.conf and, once `options` has their options, the gateways. `certificates` and `tokens` have
    the expected access of each user's directory and of each bearer token."""

    def __init__(self):
        super().__init__()
        self.node = Server([BUILD / "lockd/lockd", "--config=etc/lockd.conf", "--data=data", f"--listen-peer={PEER}",
                            f"--listen-client={CLIENT}", f"--listen-metrics={METRICS}"], PORTS[1], Path("node.log"))
        self.callback(self.node.kill)
        self.running = self.enter_context(contextlib.ExitStack())
        self.gateways, self.options, self.certificates, self.tokens = [], [], {}, {}

    def start_gateways(self):
        self.gateways = [self.running.enter_context(start(*options))
                         for start, options in zip((start_web, start_redis), self.options)]

    def await_node_metric(self, name, value):
        def has_value():
            with contextlib.closing(http.client.HTTPConnection(METRICS, timeout=PATIENCE)) as connection, \
                    contextlib.suppress(ConnectionRefusedError):  # this port opens after the client port
                connection.request("GET", "/metrics")
                return f"\n{name} {value}\n" in connection.getresponse().read().decode()

        eventually(has_value, f"the node's {name} is not {value}", interval=0.2)

    def check(self, when):
        def expect(expected, ask, *arguments):
            eventually(lambda: ask(*arguments) == expected,
                       lambda: f"{when}: {ask.__name__}{arguments}: expected '{expected}', got '{ask(*arguments)}'")

        for directory, expected in self.certificates.items():
            expect(expected, access_at_node, directory)
        for ask, gateway in zip((access_at_web, access_at_redis), self.gateways):
            for token, expected in self.tokens.items():
                expect(expected, ask, gateway, token)

    def reload_and_restart(self, step):
        accepted = [(self.node, r"TLS: mode=\w+ trigger=signal"),
                    *((gateway, "reloaded users and certificates") for gateway in self.gateways)]
        for program, pattern in accepted:
            def count():
                return len(re.findall(pattern, program.log.read_text()))

            before = count()
            program.process.send_signal(signal.SIGHUP)
            eventually(lambda: count() > before, lambda: f"{step}: the reload fails: {program.log.read_text()}")
        self.check(f"{step}, after the reload")
        self.running.close()
        self.node.kill()
        self.node.start()
        self.await_node_metric("lockd_ready", 1)
        self.start_gateways()
        self.check(f"{step}, after the restart")


def enter_new_directory():
    os.chdir(tempfile.mkdtemp(dir=ROOT))
    Path("etc").mkdir()


def test_procedures_of_security():
    def configure(mode, more=""):
        Path("etc/lockd.conf").write_text(f"peer = 1 {PEER} {CLIENT}\ntls = {mode}\ntls-ca = ca.crt\ntls-crl = ca.crl\n"
                                          f"tls-cert = node.crt\ntls-key = node.key\n{more}")

    def install():
        for source in "nodes/1", "gateways/localhost":
            shutil.copytree(f"lockd-certs/{source}", "etc", dirs_exist_ok=True)

    def write_users(**tokens):
        write_private("users", "".join(f"user = {user} {token} lockd-certs/users/{user}/user.crt "
                                       f"lockd-certs/users/{user}/user.key\n" for user, token in tokens.items()))

    enter_new_directory()
    first, second, other = (f"{word}-0123456789abcdef" for word in ("first", "second", "other"))
    configure("off")
    for command in "cert nodes etc/lockd.conf", "cert user admin alice mallory", "cert gateway localhost":
        lockctl(command)
    install()
    with Host() as host:
        alice, mallory = copy_user("alice"), copy_user("mallory")
        for mode in "accept", "dial", "require":
            configure(mode)
            host.certificates = {alice: LOCK, None: REFUSED if mode == "require" else LOCK}
            host.reload_and_restart(f"tls = {mode}")

        set_rules(admin="all", alice="see,lock", mallory="see")
        write_users(alice=first, mallory=other)
        host.options = [["--users=users", "--tls-ca=etc/ca.crt", "--tls-crl=etc/ca.crl", "--tls-key=etc/gateway.key",
                         "--tls-cert=etc/gateway-client.crt", f"--{prefix}-cert=etc/gateway.crt",
                         f"--{prefix}-key=etc/gateway.key", "--timeout=2s"] for prefix in ("https", "server")]
        host.start_gateways()
        write_users(alice=second, mallory=other)
        host.certificates = {alice: LOCK, mallory: DENIED}
        host.tokens = {first: REFUSED, second: LOCK, other: DENIED}
        host.reload_and_restart("change a token")

        lockctl("cert renew node:1 gateway:localhost user:alice")
        install()
        host.reload_and_restart("renew certificates")

        old_crl = Path("etc/ca.crl").read_text()
        lockctl("cert revoke user:mallory")
        install()
        host.certificates[mallory] = host.tokens[other] = REFUSED
        host.reload_and_restart("revoke a user who stays in the user file")
        for program, gateway, options in zip((WEB, REDIS), host.gateways, host.options):
            gateway.await_log("user mallory is disabled")
            await_metric(gateway, "tls_reload_failed", 1)
            result = subprocess.run([program, "--check-config", *options], capture_output=True, text=True)
            assert result.returncode == 64 and "user mallory is disabled" in result.stderr, result

        Path("etc/ca.crl").write_text(old_crl)
        host.reload_and_restart("install an old CRL")

        configure("require", "share-revocations = no\n")
        host.certificates[mallory] = DENIED
        host.reload_and_restart("stop sharing revocations")

        lockctl("cert reinstate user:mallory")
        install()
        host.certificates |= {mallory: REFUSED, copy_user("mallory"): DENIED}
        host.tokens[other] = DENIED
        host.reload_and_restart("reinstate a user")
        for gateway in host.gateways:
            await_metric(gateway, "tls_reload_failed", 0)

        write_private("users", f"user = mallory {other} {mallory}/user.crt {mallory}/user.key\n")
        host.certificates, host.tokens = {}, {second: REFUSED, other: CUT_OFF}
        host.reload_and_restart("list a copy of a revoked certificate")

        write_users()
        host.tokens[other] = REFUSED
        host.reload_and_restart("remove the last user")


def test_procedures_of_setup():
    def install():
        """Replaces `lockctl setup install`, which needs systemd. Only addresses and paths differ."""
        text = (files / "node/lockd.conf").read_text()
        for name, addresses in ("n1.test", (PEER, CLIENT)), ("n2.test", SPARE):
            text = text.replace(f"{name}:7601 {name}:7600", " ".join(addresses))
        shutil.copytree(files / "node", "etc", dirs_exist_ok=True)
        Path("etc/lockd.conf").write_text(f"{text}tls-key = node.key\n")

    def gateway_options(kind):
        pairs = re.findall(r'--(\S+) ([^\s"]+)', (files / kind / "options").read_text())
        return [f"--{key}={value.replace('/etc/lockd', str(files))}" for key, value in pairs
                if not key.startswith(("listen", "announce"))]

    def expect(user, access):
        host.certificates[user] = host.tokens[Path(user, "token").read_text().strip()] = access
        return user

    def finish(step):
        install()
        host.reload_and_restart(step)

    enter_new_directory()
    files = Path("lockd-certs/hosts/n1.test")
    lockctl("setup hosts n1.test --also=127.0.0.1")
    lockctl("setup user app")
    install()
    with Host() as host:
        set_rules(admin="all", app="see,lock", ci="see")
        app = expect(copy_user("app"), LOCK)
        host.options = [gateway_options("web"), gateway_options("redis")]
        host.start_gateways()

        lockctl("setup user ci")
        ci = expect(copy_user("ci"), DENIED)
        finish("add a user")

        lockctl("cert revoke user:ci")
        lockctl("setup user ci")
        expect(ci, REFUSED)
        ci = expect(copy_user("ci"), DENIED)
        finish("replace a user's key and token")

        lockctl("cert revoke user:ci")
        expect(ci, REFUSED)
        finish("remove a user")

        lockctl("cert reinstate user:ci")
        expect(copy_user("ci"), DENIED)
        finish("undo a revocation")
        host.certificates, host.tokens = {}, {}
        expect(app, LOCK)

        for command in ("setup hosts n2.test", "cert revoke node:2 gateway:n2.test",
                        "setup hosts --also=locks.test --with=metrics", "setup hosts --drop=locks.test",
                        "cert renew node:1 gateway:n1.test user:app", "cert renew authority",
                        "cert replace-ca begin", "cert replace-ca cancel", "cert replace-ca begin"):
            lockctl(command)
            finish(command)

        lockctl("cert replace-ca switch")
        expect(copy_user("app"), LOCK)
        finish("switch to the new CA")

        lockctl("cert replace-ca finish")
        host.certificates[app] = REFUSED
        finish("retire the old CA")


def test_rejected_files_set_a_metric():
    enter_new_directory()
    Path("etc/lockd.conf").touch()
    login = "Authorization: Bearer 0123456789abcdef"
    write_private("users", "user = ann 0123456789abcdef\n")
    with Host() as host, start_web("--users=users") as web, start_redis("--users=users") as redis:
        for suffix, is_rejected in ("x", 1), ("", 0):
            write_private("users", f"user{suffix} = ann 0123456789abcdef\n")
            Path("etc/lockd.conf").write_text(f"log-level = info{suffix}\n")
            host.node.process.send_signal(signal.SIGHUP)
            host.await_node_metric("lockd_config_reload_failed", is_rejected)
            for gateway in web, redis:
                await_metric(gateway, "config_reload_failed", is_rejected)
            eventually(lambda: "warnings" in web.get("nodes", login), "the page shows no nodes")
            assert ("user file" in str(web.get("nodes", login)["warnings"])) == is_rejected


ROOT = Path.cwd()
run_tests(globals(), SELECTED)
