# SPDX-License-Identifier: Apache-2.0
"""Users, access rules and TLS, against a cluster that requires TLS."""
import contextlib
import os
import socket
import ssl
import subprocess
from pathlib import Path

from fixture import BUILD, FOLDER, HOUR_MS, SELECTED, Gateway, start_cluster
from processes import eventually, run_tests
from resp import Error, refused

LOCK = ("NX", "PX", HOUR_MS)
NODE = FOLDER / "lockd-certs/nodes/1"
TLS = ("--server-cert=server.crt", "--server-key=server.key")


def certify(*arguments):
    subprocess.run([BUILD / "cli/lockctl", "cert", *arguments], check=True, capture_output=True)


def make_server_certificate():
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                    "-subj", "/CN=gateway", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "server.key",
                    "-out", "server.crt"], check=True, capture_output=True)


def files_of(user):
    return f"{FOLDER}/lockd-certs/users/{user}/user.crt", f"{FOLDER}/lockd-certs/users/{user}/user.key"


def password(user):
    return f"0123456789abcdef-{user}"


def write_users(*users):
    Path("users").touch(0o600)
    Path("users").write_text("".join(f"visitor = {user} {password(user)} {' '.join(files_of(user))}\n"
                                     for user in users))
    return "--visitors=users"


def context(user=None):
    result = ssl.create_default_context(cafile="server.crt")
    if user:
        result.load_cert_chain(*files_of(user))
    return result


def log_in(gateway, user):
    connection = gateway.connect()
    assert connection("AUTH", password(user)) == "OK"
    return connection


def test_passwords():
    with Gateway(write_users("ann", "bob")) as gateway, gateway.connect() as redis:
        for words in ("PING",), ("GET", "k"), ("SET", "k", "v", *LOCK), ("EVAL", "return 1", 0), ("INFO",):
            refused(redis(*words), "NOAUTH")
        assert redis("SENTINEL", "get-master-addr-by-name", "mymaster")
        for words in ("",), (password("eve"),), ("bob", password("ann")), (password("ann") + "\0",):
            refused(redis("AUTH", *words), "WRONGPASS")
        refused(redis("HELLO", 3, "AUTH", "ann", "wrong"), "WRONGPASS")
        assert redis("HELLO", 2)
        refused(redis("GET", "k"), "NOAUTH")
        for words in ("AUTH", "ann", password("ann")), ("HELLO", 3, "AUTH", "default", password("ann")):
            with gateway.connect() as other:
                assert not isinstance(other(*words), Error)
                assert other("GET", "k") is None
        assert password("ann") not in gateway.log.read_text()


def test_open():
    with Gateway(write_users("ann"), "--open") as gateway, gateway.connect() as anonymous, \
            log_in(gateway, "ann") as ann:
        assert anonymous("GET", "k") is None
        write_users("bob")
        assert gateway.reload()
        refused(ann("GET", "k"), "NOAUTH")  # a removed user does not get the gateway's own permissions


def test_reload():
    with Gateway(write_users("ann", "bob")) as gateway, log_in(gateway, "ann") as ann, log_in(gateway, "bob") as bob:
        assert bob("GET", "k") is None
        Path("users").write_text("visitor = short\n")
        assert not gateway.reload()
        assert bob("GET", "k") is None
        write_users("ann", "eve")
        assert gateway.reload()
        assert bob.has_ended()
        with log_in(gateway, "eve") as eve:
            assert ann("GET", "k") is None and eve("GET", "k") is None


def test_strangers_cannot_use_up_the_connections():
    with Gateway(write_users("ann"), files=64) as gateway, log_in(gateway, "ann") as first, \
            contextlib.ExitStack() as stack:
        strangers = [stack.enter_context(gateway.connect()) for _ in range(31)]
        with log_in(gateway, "ann") as second:
            assert first("PING") == second("PING") == "PONG"
        assert strangers[0].has_ended()


def test_tls():
    with Gateway(*TLS, "--open") as gateway, gateway.connect(context()) as redis:
        text = b"x" * 30000
        assert redis.pipeline(("PING", text), ("GET", "k"), ("PING", text)) == [text, None, text]
        assert redis.pipeline(*[("PING",)] * 2000) == ["PONG"] * 2000
        with gateway.connect() as plain:
            refused(plain("PING"), "requires TLS")
        with socket.create_connection(("127.0.0.1", gateway.port)) as stalled:
            stalled.sendall(b"\x16\x03")
            gateway.await_idle()
        make_server_certificate()
        assert gateway.reload()
        with gateway.connect(context()) as renewed:
            assert renewed("PING") == redis("PING") == "PONG"


def test_client_certificates():
    trust = (f"--server-ca={NODE}/ca.crt", f"--server-crl={NODE}/ca.crl")
    with Gateway(write_users("ann", "cyd"), *TLS, *trust) as gateway:
        for user in None, "bob":
            with gateway.connect(context(user)) as redis:
                refused(redis("GET", "k"), "NOAUTH")
                assert redis.pipeline(("AUTH", password("ann")), ("GET", "k")) == ["OK", None]
        with gateway.connect(context("cyd")) as cyd, gateway.connect(context("ann")) as ann:
            assert cyd("SET", "certified", "v", *LOCK) == "OK"
            assert "cyd" in cluster.lockctl("show", "redis/0/certified")
            certify("revoke", "user:cyd")
            eventually(lambda: str(cyd("PING")).startswith("NOAUTH"), "the revoked certificate is accepted")
            assert ann("GET", "certified") == b"v"


def test_access_rules():
    for rule in ("anybody", "see,lock"), ("user:ann", "see,lock", "redis/0/payroll/"):
        cluster.lockctl("rule", "set", *rule)
    with Gateway(write_users("ann", "bob")) as gateway, log_in(gateway, "ann") as ann, log_in(gateway, "bob") as bob:
        assert ann("SET", "payroll/may", "v", *LOCK) == "OK"
        for words in ("GET", "payroll/may"), ("SET", "payroll/june", "v", *LOCK), ("MGET", "k", "payroll/may"):
            refused(bob(*words), "NOPERM")
        assert ann("SET", "common", "v", *LOCK) == "OK"
        for words in ("DEL", "common"), ("PEXPIRE", "common", 1):
            refused(bob(*words), "NOPERM")
        assert ann("DEL", "common") == 1


os.chdir(FOLDER)
Path("lockd.conf").write_text("peer = 1 127.0.0.1:1 127.0.0.1:2\n")  # certificates name only the host
certify("nodes", "lockd.conf")
certify("user", "admin", "ann", "bob", "cyd", "eve")
make_server_certificate()
os.environ["LOCKD_TLS_CA"] = f"{NODE}/ca.crt"
os.environ["LOCKD_TLS_CERT"], os.environ["LOCKD_TLS_KEY"] = files_of("admin")
cluster = start_cluster(1, "--tls=require", f"--tls-ca={NODE}/ca.crt", f"--tls-cert={NODE}/node.crt",
                        f"--tls-key={NODE}/node.key", "--first-rule=anybody all")
run_tests(globals(), SELECTED)
