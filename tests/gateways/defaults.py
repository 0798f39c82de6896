# SPDX-License-Identifier: Apache-2.0
"""What the gateways refuse unless it is requested: anonymous clients, their own certificate, and clear-text tokens."""
import contextlib
import os
import pty
import re
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from fixture import BUILD, FOLDER, METRICS, PORTS, REDIS, SELECTED, WEB, await_metric, fetch, start_redis
from harness import Instance, receive
from identities import replace
from processes import PATIENCE, run_tests
from resp import Connection
from secured import SecuredCluster

TOKEN = "0123456789abcdef"
PROXIED = "X-Forwarded-For: 127.0.0.1", "x-forwarded-for:", "Forwarded: for=192.0.2.7"
STARTS = "--listen=127.0.0.1:0", "--check-config"


def start_web(*options: str) -> Instance:
    return Instance(str(BUILD), FOLDER / "web.log", METRICS, "--timeout=20s", *options)


def status(web: Instance, *headers: str) -> int:
    with web.send("GET /v1/lock?name=payroll HTTP/1.1", *headers) as connection:
        return receive(connection)[0]


def expect_exit(wanted: int, text: str, *command: str | Path, **environment: str) -> None:
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, env=os.environ | environment)
    assert result.returncode == wanted and text in result.stdout + result.stderr, result


def users(*lines: str) -> str:
    replace("users", "".join(f"user = {line}\n" for line in lines))
    return "--users=users"


def test_anonymous_web_clients() -> None:
    for options in own, [*own, users(certified)], ["--tls-ca=off", "--users=users"]:
        with start_web(*options) as web:
            assert status(web) == 401, options
    with start_web(*own) as web:
        assert "LOCKD_WEB_ANONYMOUS=local" in web.get("locks")["error"]["message"]
        web.await_log("warning .*LOCKD_WEB_ANONYMOUS=local")
        assert status(web, "Authorization: Bearer ") == 401
    with start_web(*own, "--open") as web:
        assert status(web) == status(web, PROXIED[0]) == 200
    with start_web(*own, "--allow-writes") as web:
        assert [status(web), *(status(web, header) for header in PROXIED)] == [200, 401, 401, 401]
    with mock.patch.dict(os.environ, LOCKD_WEB_ANONYMOUS="local"):
        with start_web(*own, "--users=users") as web:
            assert [status(web), *(status(web, header) for header in PROXIED)] == [200, 401, 401, 401]
            assert status(web, PROXIED[0], f"Authorization: Bearer {TOKEN}") == 200
            web.post("lease/acquire", 403, name="job")
        with start_web(*own, "--users=users", "--no-anonymous") as web:
            assert status(web) == 401
    expect_exit(64, "LOCKD_WEB_ANONYMOUS: expected 'local'", WEB, "--check-config", LOCKD_WEB_ANONYMOUS="no")


@contextlib.contextmanager
def web_on_terminal() -> Iterator[tuple[str, str]]:
    """Yields the gateway's URL and the token that it prints."""
    terminal, output = pty.openpty()
    with subprocess.Popen([WEB, "--listen=127.0.0.1:0", *own], stderr=output) as web, open(terminal) as log:
        os.close(output)
        try:
            text = ""
            while "listening on" not in text:
                text += log.readline()
            yield re.findall(r"listening on (\S+)", text)[0], re.findall(r"token ([0-9a-f]{32})\n", text)[0]
        finally:
            web.terminate()


def test_token_on_a_terminal() -> None:
    def curl(token: str, path: str, *options: str) -> str:
        return subprocess.check_output(["curl", "-s", "--noproxy", "*", "-H", "@-", f"{url}/v1/{path}", *options],
                                       input=f"Authorization: Bearer {token}", text=True, timeout=PATIENCE)

    with web_on_terminal() as (url, token), web_on_terminal() as (_, other):
        assert "confidential" in curl(token, "lock?name=payroll")
        for wrong in other, token[:-1], token + "0":
            assert "unknown bearer token" in curl(wrong, "lock?name=payroll")
        assert "confidential" not in curl(token, "lock?name=payroll", "-H", PROXIED[0])
        assert "writes are disabled" in curl(token, "lease/acquire", "--json", '{"name": "job"}')


def test_anonymous_redis_clients() -> None:
    def serves(*options: str) -> bool:
        with start_redis(*own, *options) as redis, Connection(redis.port) as connection:
            return connection("GET", "absent") is None

    for mode in STARTS:
        expect_exit(64, "LOCKD_REDIS_ANONYMOUS=local", REDIS, mode, *own)
        expect_exit(64, "lockd/user.crt", *cluster.as_user("admin"), REDIS, mode, LOCKD_WEB_ANONYMOUS="local")
    expect_exit(0, "valid", *cluster.as_user("admin"), REDIS, "--check-config", "--tls-ca=off")
    assert serves("--open") and not serves(users(certified))
    with mock.patch.dict(os.environ, LOCKD_REDIS_ANONYMOUS="local"):
        assert serves() and serves("--users=users")


def test_user_without_a_certificate() -> None:
    for program in WEB, REDIS:
        for mode in STARTS:
            expect_exit(64, "none of its users has a certificate", program, mode, *own, users(f"bare {TOKEN}"))
        expect_exit(64, "user bare is disabled", program, "--check-config", *own, users(certified, f"bare {TOKEN}2"))
    with start_web(*own, "--users=users") as web, start_redis(*own, "--users=users") as redis:
        assert [status(web, f"Authorization: Bearer {token}") for token in (TOKEN, f"{TOKEN}2")] == [200, 401]
        with Connection(redis.port) as connection:
            assert connection("AUTH", f"{TOKEN}2").code == "WRONGPASS"
        await_metric(web, "tls_reload_failed", 1)


def test_certificate_that_appears_later() -> None:
    """The gateway has started without TLS, so a new user must not get the certificate of a new lockctl.conf."""
    with mock.patch.dict(os.environ, XDG_CONFIG_HOME=str(FOLDER / "later")):
        with start_web(users(f"first {TOKEN}"), "--timeout=500ms") as web:
            Path("later").mkdir()
            Path("later/lockd").symlink_to(admin)
            users(f"second {TOKEN}")
            web.process.send_signal(signal.SIGHUP)
            web.await_log("reloaded users and")
            assert "requires TLS" in web.get("lock?name=payroll", f"Authorization: Bearer {TOKEN}")["error"]["message"]


def test_clear_text() -> None:
    for program, kind, prefix in (WEB, "web", "https"), (REDIS, "redis", "server"):
        plain = program, *cluster.gateway_options(kind, serves_tls=False)
        for address in "*:0", "0.0.0.0:0", "[::]:0", "192.0.2.1:0", "127.example:0":
            expect_exit(64, f"add --{prefix}-cert", *plain, f"--listen={address}", "--check-config")
        expect_exit(64, "LOCKD_ALLOW_PLAINTEXT=1", *plain, "--listen=*:0", LOCKD_ALLOW_PLAINTEXT="0")
        expect_exit(0, "valid", *plain, "--listen=*:0", "--check-config", LOCKD_ALLOW_PLAINTEXT="1")
        expect_exit(0, "valid", program, *cluster.gateway_options(kind), "--listen=*:0", "--check-config")
        expect_exit(0, "valid", program, "--tls-ca=off", "--listen=*:0", "--check-config")
        for address in "127.0.0.2:0", "[::1]:0", "localhost:0":
            expect_exit(0, "valid", *plain, f"--listen={address}", "--check-config")


def test_no_names_without_credentials() -> None:
    with start_web(*own, users(certified)) as web, start_redis(*own, "--users=users") as redis:
        assert status(web, f"Authorization: Bearer {TOKEN}") == 200
        with Connection(redis.port) as connection:
            assert str(connection("AUTH", "annabel", "wrong")) == str(connection("AUTH", "nobody", "wrong"))
            assert str(connection("GET", "payroll")) == str(connection("GET", "absent"))
            assert connection("AUTH", TOKEN) == "OK" and connection("GET", "payroll") is None
        assert web.get("lock?name=payroll") == web.get("lock?name=absent")
        ready = receive(web.send("GET /readyz HTTP/1.1"))[1]
        for text in fetch(web)[1], fetch(redis)[1]:
            assert 'file="user-cert"' in text and not re.search("annabel|payroll|user:", f"{text}{ready}"), text


cluster = SecuredCluster(BUILD, FOLDER, PORTS, 1)
admin, app = cluster.files / "users/admin", cluster.files / "users/app"
own = [f"--tls-ca={cluster.ca}", f"--tls-cert={admin}/user.crt", f"--tls-key={admin}/user.key"]
certified = f"annabel {TOKEN} {app}/user.crt {app}/user.key"
cluster.lockctl("lease", "acquire", "payroll", "confidential", "--ttl=10m")
run_tests(globals(), SELECTED)
