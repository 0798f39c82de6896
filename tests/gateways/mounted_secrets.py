# SPDX-License-Identifier: Apache-2.0
"""Both gateways follow secrets that are replaced as the kubelet does it: through a symbolic link, without a signal."""
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from fixture import BUILD, FOLDER, PORTS, SELECTED, start_redis, start_web
from harness import LONG_TTL_MS, Instance, read_to_end, read_until, receive
from processes import GatewayProcess, eventually, run_tests
from resp import Connection, refused
from secured import SecuredCluster

OLD, NEW, OPERATOR = (f"{name}-0123456789abcdef" for name in ("old", "new", "operator"))


def mount(volume: Path, files: dict[str, str]) -> None:
    volume.mkdir(exist_ok=True)
    previous = list(volume.glob("..version*"))
    version = Path(tempfile.mkdtemp(prefix="..version", dir=volume))
    for name, text in files.items():
        (version / name).touch(0o640)
        (version / name).write_text(text)
        os.utime(version / name, (0, 0))
        if not previous:
            (volume / name).symlink_to(f"..data/{name}")
    (volume / "..next").symlink_to(version.name)
    (volume / "..next").replace(volume / "..data")
    for directory in previous:
        shutil.rmtree(directory)


def mount_users(**tokens: str) -> None:
    lines = (f"user = {user} {token} ../{user}/tls.crt ../{user}/tls.key\n" for user, token in tokens.items())
    mount(Path("tokens"), {"users": "".join(lines)})


def mount_certificate(user: str, source: Path) -> None:
    mount(Path(user), {f"tls.{kind}": (source / f"user.{kind}").read_text() for kind in ("crt", "key")})


@contextlib.contextmanager
def start_gateways() -> Iterator[tuple[Instance, GatewayProcess]]:
    def options(kind: str) -> list[str]:
        return ["--users=tokens/users" if option.startswith("--users") else option
                for option in cluster.gateway_options(kind, serves_tls=False)]

    mount_users(app=OLD, operator=OPERATOR)
    with start_web(*options("web")) as web, start_redis(*options("redis")) as redis:
        yield web, redis


def post(web: Instance, token: str, path: str, status: int = 200, **fields: Any) -> Any:
    body = json.dumps(fields).encode()
    with web.send(f"POST /v1/{path} HTTP/1.1", f"Authorization: Bearer {token}", "Content-Type: application/json",
                  f"Content-Length: {len(body)}", body=body) as connection:
        got, document, _ = receive(connection)
    assert got == status, f"{path}: {got} {document}"
    return document


def hold(web: Instance, token: str, name: str) -> str:
    session = post(web, token, "open", ttl_ms=LONG_TTL_MS)["session"]
    assert post(web, token, "acquire", session=session, name=name)["held"]
    return session


def log_in(redis: GatewayProcess, token: str) -> Connection:
    connection = Connection(redis.port)
    assert connection("AUTH", token) == "OK"
    return connection


def test_rotated_token() -> None:
    with start_gateways() as (web, redis), log_in(redis, OLD) as app, log_in(redis, OPERATOR) as operator:
        sessions = {NEW: hold(web, OLD, "kept/app"), OPERATOR: hold(web, OPERATOR, "kept/operator")}
        ended, kept = (web.send("GET /v1/watch HTTP/1.0", f"Authorization: Bearer {each}") for each in (OLD, OPERATOR))
        for stream in ended, kept:
            read_until(stream, b"id: ")
        assert app("SET", "lease", "v", "NX", "PX", LONG_TTL_MS) == "OK"

        mount_users(app=NEW, operator=OPERATOR)
        for gateway in web, redis:
            gateway.await_log("reloaded the user file")

        read_to_end(ended)
        post(web, OLD, "renew", 401, session=sessions[NEW])
        refused(app("GET", "lease"), "NOAUTH")
        for token, session in sessions.items():
            assert "kept/" in str(post(web, token, "renew", session=session))
        assert app("AUTH", NEW) == "OK" and app("GET", "lease") == b"v"
        assert operator("SET", "later", "v", "NX", "PX", LONG_TTL_MS) == "OK"
        read_until(kept, b"later")


def test_renewed_certificate_and_key() -> None:
    """The node warns about the old certificate for as long as one of the gateways is connected with it."""
    def is_expiring() -> bool:
        health = cluster.attempt("health")
        return "user:app" in health.stdout + health.stderr

    issue_expiring()
    mount_certificate("app", Path())
    with start_gateways() as (web, redis), log_in(redis, OLD) as app:
        session = hold(web, OLD, "renewed")
        assert app("SET", "renewed", "v", "NX", "PX", LONG_TTL_MS) == "OK"
        eventually(is_expiring, "the node does not see the old certificate")

        mount_certificate("app", cluster.files / "users/app")
        eventually(lambda: not is_expiring(), "a gateway still uses the old certificate")
        assert "renewed" in str(post(web, OLD, "renew", session=session))
        assert app("PEXPIRE", "renewed", LONG_TTL_MS) == 1
        assert not is_expiring()
        for gateway in web, redis:
            gateway.await_log("reloaded the certificate of user app")
            assert "user file" not in gateway.log.read_text()


def issue_expiring() -> None:
    """Writes user.key and user.crt, an old certificate for user:app that has one day left."""
    Path("ca.db").touch()
    Path("ca.cnf").write_text("[ca]\ndefault_ca=a\n[a]\ndatabase=ca.db\nnew_certs_dir=.\nrand_serial=yes\n"
                              "serial=serial\ndefault_md=sha256\npolicy=p\nx509_extensions=x\n"
                              "[p]\ncommonName=supplied\n[x]\nextendedKeyUsage=clientAuth\n")
    for words in ("req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout user.key -out csr "
                  "-subj /CN=user:app",
                  f"ca -config ca.cnf -cert {cluster.ca} -keyfile {cluster.files}/ca.key -batch -notext -in csr "
                  "-out user.crt -startdate 200101000000Z -days 1"):
        subprocess.run(["openssl", *words.split()], check=True, capture_output=True)


cluster = SecuredCluster(BUILD, FOLDER, PORTS, 1)
for each in "app", "operator":
    mount_certificate(each, cluster.files / "users" / each)
run_tests(globals(), SELECTED)
