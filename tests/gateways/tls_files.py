# SPDX-License-Identifier: Apache-2.0
"""The checks of TLS files at startup, at a reload and with --check-config, and gateways that cannot poll."""
import contextlib
import os
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import time
from pathlib import Path

from fixture import BUILD, REDIS, SELECTED, WEB, await_metric, scrape, start_cluster, start_redis, start_web
from harness import read_until, receive
from processes import PATIENCE, eventually, frozen, killed, run_tests
from resp import Connection

CA = "lockd-certs/ca.crt"
TOKEN = "0123456789abcdef-"
GATEWAYS = (WEB, start_web, "https"), (REDIS, start_redis, "server")


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True, capture_output=True)


def issue(name: str, purpose: str, begin_s: int = -3600, end_s: int = 100 * 86400) -> int:
    """Writes NAME.crt and NAME.key, and returns the expiry. The dates are relative to the present."""
    now = int(time.time())
    begin, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(now + offset)) for offset in (begin_s, end_s))
    Path("extensions").write_text(f"extendedKeyUsage={purpose}\nsubjectAltName=IP:127.0.0.1\n")
    run(*f"openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout {name}.key -subj /CN={name} "
        "-out csr".split())
    authority(f"-batch -notext -in csr -out {name}.crt -extfile extensions -startdate {begin} -enddate {end}")
    return now + end_s


def authority(words: str) -> None:
    run(*f"openssl ca -config ca.cnf -cert {CA} -keyfile lockd-certs/ca.key {words}".split())


def own(name: str) -> list[str]:
    return [f"--tls-ca={CA}", f"--tls-cert={name}.crt", f"--tls-key={name}.key"]


def served(prefix: str, name: str) -> list[str]:
    return [f"--{prefix}-cert={name}.crt", f"--{prefix}-key={name}.key"]


def users(**certificates: str) -> list[str]:
    Path("users").touch(0o600)
    Path("users").write_text("".join(f"visitor = {user} {TOKEN}{i} {f'{name}.crt {name}.key' if name else ''}\n"
                                     for i, (user, name) in enumerate(certificates.items())))
    return ["--visitors=users", f"--tls-ca={CA}"]


def expect_exit(status: int, text: str, *command: str | Path, **environment: str) -> None:
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, env=os.environ | environment)
    assert result.returncode == status and text in result.stdout + result.stderr, result


def expiry(file: str) -> str:
    return f'tls_expiry_timestamp_seconds{{file="{file}"}}'


def test_unusable_files_prevent_the_start() -> None:
    Path("config/lockd").mkdir(parents=True)
    Path("config/lockd/lockctl.conf").write_text(f"tls-ca = ../../{CA}\ntls-cert = lost.crt\ntls-key = lost.key\n")
    for program, _, prefix in GATEWAYS:
        for mode in "--listen=127.0.0.1:0", "--check-config":
            for text, *options in [
                ("absent.crt: No such file", *own("absent")),
                ("does not match the certificate", *own("good")[:2], "--tls-key=server.key"),
                ("must include clientAuth", *own("server")),
                ("contains no certificate revocation list", *own("good"), "--tls-crl=good.crt"),
                ("without a client certificate", f"--tls-ca={CA}"),
                ("key matches the certificate", *own("good"), f"--{prefix}-cert=server.crt", f"--{prefix}-key=old.key"),
                ("cannot read absent.crt", *own("good"), *served(prefix, "server"), f"--{prefix}-ca=absent.crt"),
                ("--listen-metrics 9100: expected HOST:PORT", *own("good"), "--listen-metrics=9100"),
                ("user ann is disabled, because the cluster uses TLS", *users(ann="")),
            ]:
                expect_exit(64, text, program, mode, *options)
            expect_exit(64, "lockd/lost.crt", program, mode, XDG_CONFIG_HOME=os.path.abspath("config"))
            expect_exit(64, "lost.crl", program, mode, *own("good"), LOCKD_TLS_CRL="lost.crl")


def test_other_faults_are_logged_and_fail_the_check() -> None:
    for program, start, prefix in GATEWAYS:
        for text, *options in [
            ("old.crt (tls-cert) has expired", *own("old")),
            (f"old.crt ({prefix}-cert) has expired", *own("good"), *served(prefix, "old")),
            ("early.crt (tls-cert) is not valid yet", *own("early")),
            ("good.crt is not a server certificate", *own("good"), *served(prefix, "good")),
            ("revoked.crt or a CA in its chain is revoked", *own("revoked"), "--tls-crl=ca.crl"),
            ("user bob cannot connect to the cluster with these TLS files", *users(ann="good", bob="server")),
        ]:
            expect_exit(64, text, program, "--check-config", *options)
            with start(*options) as gateway:
                assert text in gateway.log.read_text(), gateway.log.read_text()


def test_check_of_a_running_gateway() -> None:
    for program, start, prefix in GATEWAYS:
        options = *own("good"), *served(prefix, "server"), f"--{prefix}-ca={CA}", f"--{prefix}-crl=ca.crl"
        with start(*options) as gateway:
            expect_exit(0, "the configuration is valid", program, "--check-config", *options,
                        f"--listen=127.0.0.1:{gateway.port}")
            assert {expiry(f"{prefix}-{kind}") for kind in ("cert", "ca", "crl")} <= scrape(gateway).keys()
            assert "expire" not in gateway.log.read_text()
        expect_exit(0, "valid", program, "--check-config", "--tls-ca=off", "--tls-cert=absent", "--tls-key=absent")


def test_expiry_and_reload() -> None:
    for program, start, prefix in GATEWAYS:
        end = issue("changing", "clientAuth,serverAuth", begin_s=-55 * 86400, end_s=5 * 86400)
        options = *users(ann="good", bob="changing", cyd="good"), *own("changing"), *served(prefix, "changing")
        user = expiry("user-cert")
        series = expiry("tls-cert"), expiry(f"{prefix}-cert"), user
        expect_exit(0, "expires soon", program, "--check-config", *options)
        with start(*options) as gateway:
            gateway.await_log(r"changing.crt \(.*\) expires soon, in 1\d\d hours", 3)
            assert [scrape(gateway)[name] for name in series] == [end] * 3
            assert [scrape(gateway)[name.replace("expiry", "warning")] for name in series] == [end - 10 * 86400] * 3

            shutil.copy("good.key", "changing.key")
            gateway.await_log("cannot use the TLS files for the cluster: .*changing.key")
            gateway.process.send_signal(signal.SIGHUP)
            gateway.await_log("reload incomplete")
            assert [scrape(gateway)[name] for name in (*series, "tls_reload_failed")] == [end] * 3 + [1]

            end = issue("changing", "clientAuth,serverAuth", end_s=50 * 86400)
            for name in series:
                await_metric(gateway, name, end)
            await_metric(gateway, "tls_reload_failed", 0)

            users()
            gateway.process.send_signal(signal.SIGHUP)
            await_metric(gateway, user, None)


def test_reloads_keep_connections() -> None:
    """One connection has a bearer token, and one a client certificate. lockd-web also has an event stream."""
    def connect(certificate: str | None = None) -> ssl.SSLSocket:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(CA)
        if certificate:
            context.load_cert_chain(f"{certificate}.crt", f"{certificate}.key")
        connection = socket.create_connection(("127.0.0.1", gateway.port), PATIENCE)
        return stack.enter_context(context.wrap_socket(connection, server_hostname="127.0.0.1"))

    def serves_latest() -> bool:
        with connect() as connection:
            return connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(Path("renewed.crt").read_text())

    def check(step: str) -> None:
        for connection, headers in (ann, [bearer]), (bob, []):
            if program == WEB:
                status, _, got = receive(gateway.send("GET /v1/locks HTTP/1.1", *headers, on=connection))
                assert (status, got["Connection"]) == (200, None), (step, status, got["Connection"])
            else:
                connection.sendall(b"GET absent\r\n")
                assert connection.recv(100) == b"$-1\r\n", step
        assert serves_latest(), step

    bearer = f"Authorization: Bearer {TOKEN}0"
    for program, start, prefix in GATEWAYS:
        issue("renewed", "serverAuth")
        issue("ann", "clientAuth")
        shutil.copy(CA, "clients.crt")
        shutil.copy("ca.crl", "clients.crl")
        options = *served(prefix, "renewed"), f"--{prefix}-ca=clients.crt", f"--{prefix}-crl=clients.crl"
        with start(*users(ann="ann", bob="good"), *options) as gateway, contextlib.ExitStack() as stack:
            ann, bob = connect(), connect("good")
            if program == WEB:
                stream = gateway.send("GET /v1/observe?name=office HTTP/1.1", bearer, on=connect())
                read_until(stream, b"event: vacant")
            else:
                ann.sendall(f"AUTH {TOKEN}0\r\n".encode())
                read_until(ann, b"+OK\r\n")
            for count, (step, change) in enumerate({
                "nothing": lambda: None,
                "the user file": lambda: users(ann="ann", bob="good", cyd="good"),
                "the server's certificate": lambda: issue("renewed", "serverAuth"),
                "the CA": lambda: Path("clients.crt").write_text(Path(CA).read_text() + Path("old.crt").read_text()),
                "the CRL": lambda: authority("-gencrl -out clients.crl"),
                "a certificate for the cluster": lambda: issue("ann", "clientAuth"),
            }.items(), 1):
                change()
                gateway.process.send_signal(signal.SIGHUP)
                gateway.await_log("reloaded users and certificates", count)
                check(step)
            issue("renewed", "serverAuth")
            eventually(serves_latest, "the gateway does not notice the file")
            check("the server's certificate, without a signal")
            if program == WEB:
                receive(gateway.send("POST /v1/lease/acquire HTTP/1.1", bearer, "Content-Type: application/json",
                                     "Content-Length: 17", body=b'{"name":"office"}', on=ann))
                read_until(stream, b"event: leader")


def test_backlog_of_departed_clients() -> None:
    """1,000 connections wait for the gateway. Their clients give up, but can still see whether it answers."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
    message = hello.read()
    for program, start, prefix in GATEWAYS:
        with start(*own("good"), *served(prefix, "server")) as gateway, contextlib.ExitStack() as stack:
            address = "127.0.0.1", gateway.port
            with frozen(gateway):
                staying, *departed = (stack.enter_context(socket.create_connection(address, PATIENCE))
                                      for _ in range(1000))
                staying.sendall(message)
                for connection in departed:
                    connection.sendall(message)
                    connection.shutdown(socket.SHUT_WR)
            assert staying.recv(1) == message[:1]
            for connection in departed:
                with contextlib.suppress(ConnectionResetError):
                    assert connection.recv(1) != message[:1], f"{program.name} begins a handshake"


def test_expiry_while_running() -> None:
    issue("brief", "clientAuth", end_s=2)
    with start_web(*own("brief")) as web, start_redis(*own("brief")) as redis:
        for gateway in web, redis:
            gateway.await_log(r"brief.crt \(tls-cert\) has expired")


def test_polling_with_the_certificate_of_a_user() -> None:
    """The gateway has no certificate, and the nodes reject that of its first user."""
    options, ann = users(eve="old", ann="good"), f"Authorization: Bearer {TOKEN}1"
    with start_web(*options) as web:
        eventually(lambda: web.get("nodes", ann)["health"] == "ok", "a healthy cluster is not shown")
        anonymous = web.get("nodes")
        assert (anonymous["health"], anonymous["nodes"]) == ("unknown", []) and "sign in" in anonymous["reason"]
    with start_redis(*users(eve="server", ann="good"), "--open", "--timeout=300ms") as redis:
        await_metric(redis, "cluster_reachable", 1)
        with Connection(redis.port) as connection:
            assert connection("GET", "k").code == "CLUSTERDOWN"
            assert connection("AUTH", f"{TOKEN}1") == "OK"
            eventually(lambda: connection("PING") == "PONG", "the gateway stays cut off")
        assert "without a client certificate" not in "".join(
            line for line in redis.log.read_text().splitlines() if "cannot poll" in line)


def test_reason_for_a_failed_poll() -> None:
    for reason, *options in ("requires TLS", "--tls-ca=off"), ("rejected our certificate", *own("old")):
        with start_web(*options) as web, start_redis(*options, "--timeout=300ms") as redis:
            for gateway in web, redis:
                gateway.await_log(f"warning .*cannot poll the cluster.*{reason}")
                assert scrape(gateway)["cluster_reachable"] == 0
            eventually(lambda: web.get("nodes")["health"] == "unknown", "the health is not unknown")
            assert reason in web.get("nodes")["problems"][0]


def test_real_outage() -> None:
    with start_web(*own("good")) as web:
        await_metric(web, "cluster_reachable", 1)
        with killed(*cluster.nodes):
            await_metric(web, "cluster_reachable", 0)
            eventually(lambda: web.get("nodes")["health"] == "unavailable", "the outage is not shown")
        web.await_log("the cluster answers again")


Path("certs.conf").write_text("peer = 1 127.0.0.1:1 127.0.0.1:2\n")
run(BUILD / "cli/lockctl", "cert", "nodes", "certs.conf")
Path("ca.db").touch()
Path("ca.cnf").write_text("[ca]\ndefault_ca=a\n[a]\ndatabase=ca.db\nnew_certs_dir=.\nrand_serial=yes\nserial=serial\n"
                          "default_md=sha256\npolicy=p\nunique_subject=no\ndefault_crl_days=100\n[p]\n"
                          "commonName=supplied\n")
issue("good", "clientAuth")
issue("revoked", "clientAuth")
issue("server", "serverAuth")
issue("old", "clientAuth,serverAuth", -7200, -3600)
issue("early", "clientAuth", 3600)
authority("-revoke revoked.crt")
authority("-gencrl -out ca.crl")
lockctl_files = {"LOCKD_TLS_CA": CA, "LOCKD_TLS_CERT": "good.crt", "LOCKD_TLS_KEY": "good.key"}
os.environ.update(lockctl_files, LOCKD_REDIS_ANONYMOUS="local")
cluster = start_cluster("--tls=require", f"--tls-ca={CA}", "--tls-cert=lockd-certs/nodes/1/node.crt",
                        "--tls-key=lockd-certs/nodes/1/node.key", "--first-rule=anybody all")
for variable in lockctl_files:
    del os.environ[variable]
run_tests(globals(), SELECTED)
