# SPDX-License-Identifier: Apache-2.0
"""https_certificates.py BUILD DIRECTORY: the checks of https_certificates.sh."""
import json
import os
import pwd
import re
import shutil
import signal
import ssl
import subprocess
import sys
import warnings
from pathlib import Path

from harness import Instance, read_to_end, read_until, receive
from processes import PATIENCE, run_tests

build, directory = os.path.abspath(sys.argv[1]), Path(sys.argv[2])
os.chdir(directory)
os.environ["LOCKD_WEB_ANONYMOUS"] = "local"  # /v1/visitor then shows whether a certificate counts
TOKEN = "0123456789abcdef"
HTTPS = "--https-cert web.crt --https-key web.key --https-ca trusted.crt --https-crl lists.crl --visitors users".split()


def openssl(words: str) -> None:
    subprocess.run(["openssl", *words.split()], check=True, capture_output=True)


def issue(name: str, issuer: str, extension: str, dates: str = "-days 2") -> None:
    Path(f"{name}.db").touch()
    Path(f"{name}.cnf").write_text(f"[ca]\ndefault_ca=a\n[a]\ndatabase={name}.db\nnew_certs_dir=.\nrand_serial=yes\n"
                                   "serial=serial\ndefault_md=sha256\npolicy=p\nunique_subject=no\n"
                                   "default_crl_days=2\n[p]\ncommonName=supplied\n")
    Path("extensions").write_text(extension)
    openssl(f"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout {name}.key -subj /CN={name} -out csr")
    signer = "-selfsign" if issuer == name else f"-cert {issuer}.crt"
    openssl(f"ca -batch -notext -config {issuer}.cnf {signer} -keyfile {issuer}.key -in csr -out {name}.crt "
            f"-extfile extensions {dates}")


def revocation_list(issuer: str, *revoked: str) -> str:
    authority = f"ca -config {issuer}.cnf -cert {issuer}.crt -keyfile {issuer}.key"
    for name in revoked:
        openssl(f"{authority} -revoke {name}.crt")
    openssl(f"{authority} -gencrl -out {issuer}.crl")
    return Path(f"{issuer}.crl").read_text()


def concatenate(target: str, *names: str) -> None:
    Path(target).write_text("".join(Path(f"{name}.crt").read_text() for name in names))


def write_users(*lines: str) -> None:
    Path("users").touch(0o600)
    Path("users").write_text("".join(f"visitor = {line}\n" for line in lines))


def client(user: str | None = None) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if user:
        context.load_cert_chain(f"{user}.chain", f"{user}.key")
    return context


def install(name: str) -> None:
    for suffix in "crt", "key":
        shutil.copy(f"{name}.{suffix}", f"web.{suffix}")


def start(*options: str) -> Instance:
    return Instance(build, directory / "web.log", *options)


def refusal(*options: str) -> str:
    result = subprocess.run([f"{build}/web/lockd-web", "--listen", "127.0.0.1:0", *options], capture_output=True,
                            text=True, timeout=PATIENCE)
    assert result.returncode == 64, result
    return result.stderr


# The CA file contains the root and the intermediate "listed". The clients of "branch" send that CA themselves.
ISSUERS = {"ann": "root", "bob": "branch", "cyd": "branch", "dan": "listed"}
for ca, parent in ("root", "root"), ("branch", "root"), ("listed", "root"):
    issue(ca, parent, "basicConstraints=critical,CA:true\nkeyUsage=keyCertSign,cRLSign")
for user, ca in ISSUERS.items():
    issue(user, ca, "extendedKeyUsage=clientAuth")
    concatenate(f"{user}.chain", user, *([ca] if ca == "branch" else []))
issue("server", "root", "subjectAltName=IP:127.0.0.1")
install("server")
concatenate("trusted.crt", "root", "listed")
Path("lists.crl").write_text(revocation_list("root"))
write_users(*(f"{user} {TOKEN}{user} {user}.crt {user}.key" for user in ISSUERS))


def test_invalid_files() -> None:
    assert "requires --https-ca" in refusal(*HTTPS[:4], "--https-crl", "lists.crl")
    assert "expected certificate revocation lists" in refusal(*HTTPS, "--https-crl", "root.crt")
    assert "cannot read absent.crl" in refusal(*HTTPS, "--https-crl", "absent.crl")
    assert "expected CA certificates" in refusal(*HTTPS, "--https-ca", "lists.crl")


def test_log_formats() -> None:
    def log(*options: str) -> str:
        """Causes a warning, an informational line and an error."""
        Path("foreign.crl").write_text(revocation_list("branch"))
        with start(*HTTPS, "--https-crl", "foreign.crl", *options) as web:
            Path("foreign.crl").unlink()
            web.process.send_signal(signal.SIGHUP)
            web.await_log("reload incomplete")
        return web.log.read_text()

    time = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"
    text, plain = log(), log("--log-format", "plain")
    records = [json.loads(line) for line in log("--log-format", "json").splitlines()]
    assert all(re.fullmatch(time, record["time"]) for record in records), records
    expected = ("warning", "no revocation list in"), ("info", "listening on"), ("error", "cannot read foreign.crl")
    for level, message in expected:
        assert re.search(f"^{time} {level} lockd-web: {message}", text, re.M), text
        assert re.search(f"^lockd-web: {'warning: ' if level == 'warning' else ''}{message}", plain, re.M), plain
        assert any(each["level"] == level and each["message"].startswith(message) for each in records), records
    assert refusal("--log-format", "xml").startswith("lockd-web: --log-format: expected text, plain or json")


def test_protocol_versions() -> None:
    warnings.simplefilter("ignore", DeprecationWarning)
    with start(*HTTPS) as web:
        for version in ssl.TLSVersion.TLSv1, ssl.TLSVersion.TLSv1_1, ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            context = client()
            context.set_ciphers("ALL:@SECLEVEL=0")
            context.minimum_version = context.maximum_version = version
            try:
                web.connect(context).close()
                accepted = True
            except OSError:
                accepted = False
            assert accepted == (version >= ssl.TLSVersion.TLSv1_2), version


def test_changed_certificates() -> None:
    def served() -> bool:
        with web.connect(client()) as connection:
            assert isinstance(connection, ssl.SSLSocket)
            return connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(Path("renewed.crt").read_text())

    issue("renewed", "root", "subjectAltName=DNS:web.example,IP:127.0.0.1")
    issue("foreign", "root", "subjectAltName=DNS:other.example")
    issue("expired", "root", "subjectAltName=IP:127.0.0.1", "-startdate 200101000000Z -enddate 200102000000Z")
    with start(*HTTPS) as web:
        issue("ann", "root", "extendedKeyUsage=clientAuth")
        concatenate("ann.chain", "ann")
        install("renewed")
        web.await_log("reloaded the HTTPS certificate")
        web.await_log("reloaded the certificate of user ann")
        assert served() and web.get("visitor", tls=client("ann"))["name"] == "ann"
        for name, error in ("foreign", "shares no host name"), ("expired", "has expired"):
            install(name)
            web.process.send_signal(signal.SIGHUP)
            web.await_log(error)
            assert served()
    install("server")


def test_certificate_that_is_not_valid_yet_is_an_outage() -> None:
    for name, year, status in ("early", 2048, 503), ("late", 2020, 403):
        issue(name, "root", "extendedKeyUsage=clientAuth", f"-startdate {year}0101000000Z -enddate {year}0102000000Z")
        concatenate(f"{name}.chain", name)
        Path("dated").touch(0o600)
        Path("dated").write_text(f"visitor = {name} {TOKEN} {name}.crt {name}.key\n")
        with start(*HTTPS, "--visitors", "dated") as web:
            got, document, _ = receive(web.begin("lease/acquire", on=web.connect(client(name)), name="a"))
            assert got == status and ("clock" if status == 503 else "expired") in document["error"]["message"], document


def test_revocation() -> None:
    def names() -> list[str | None]:
        """Asks on connections that were opened before the change, and replaces those that a refusal closes."""
        documents = [receive(web.send("GET /v1/visitor HTTP/1.1", on=each))[1] for each in connections]
        assert all("name" in each or "revoked" in each["error"]["message"] for each in documents), documents
        for i, user in enumerate(ISSUERS):
            if "error" in documents[i]:
                connections[i] = web.connect(client(user))
        return [each.get("name") for each in documents]

    with start(*HTTPS) as web:
        connections = [web.connect(client(user)) for user in ISSUERS]
        stream = web.send("GET /v1/watch HTTP/1.0", on=web.connect(client("bob")))
        read_until(stream, b"id: ")
        assert names() == ["ann", "bob", "cyd", "dan"]

        Path("lists.crl").write_text(revocation_list("root") + revocation_list("branch", "bob"))
        web.await_log("reloaded the HTTPS CA and revocation lists")
        assert names() == ["ann", None, "cyd", "dan"]
        read_to_end(stream)

        Path("lists.crl").write_text(revocation_list("root", "branch", "listed"))
        web.await_log("reloaded the HTTPS CA and revocation lists", 2)
        assert names() == ["ann", None, None, None]

        Path("lists.crl").write_text("truncated")
        concatenate("trusted.crt", "listed")
        web.await_log("cannot reload the HTTPS CA and revocation lists")
        assert web.get("visitor", tls=client("ann"))["name"] == "ann"
        Path("lists.crl").write_text(revocation_list("listed"))
        web.await_log("reloaded the HTTPS CA and revocation lists", 3)
        assert names()[0] is None


def test_stream_ends_with_its_token() -> None:
    write_users(f"ann {TOKEN}")
    with start("--visitors", "users") as web:
        stream = web.send("GET /v1/watch HTTP/1.0", f"Authorization: Bearer {TOKEN}")
        read_until(stream, b"id: ")
        write_users(f"ann {TOKEN}-new")
        web.process.send_signal(signal.SIGHUP)
        read_to_end(stream)


def test_missing_certificate_does_not_block_a_reload() -> None:
    write_users(f"ann {TOKEN}")
    with start("--visitors", "users") as web:
        assert web.get("visitor", f"Authorization: Bearer {TOKEN}")["name"] == "ann"
        stream = web.send("GET /v1/watch HTTP/1.0", f"Authorization: Bearer {TOKEN}")
        read_until(stream, b"id: ")
        write_users(f"gone {TOKEN}-gone gone.crt gone.key")
        web.process.send_signal(signal.SIGHUP)
        web.await_log("user gone is disabled")
        read_to_end(stream)
        for token in TOKEN, f"{TOKEN}-gone":
            assert "error" in web.get("locks", f"Authorization: Bearer {token}")


def test_users_avoid_the_unix_socket() -> None:
    path = str(directory / "socket")
    write_users(f"ann {TOKEN}")
    assert "requires a TCP endpoint" in refusal("--endpoints", path, "--visitors", "users")
    for words in "anybody all", f"user:{pwd.getpwuid(os.getuid()).pw_name} all":
        subprocess.run([f"{build}/cli/lockctl", "--endpoints", path, "rule", "set", *words.split()], check=True)
    subprocess.run([f"{build}/cli/lockctl", "--endpoints", path, "rule", "remove", "anybody"], check=True)
    with start("--endpoints", f"{path},{os.environ['LOCKD_ENDPOINTS']}", "--visitors", "users") as web:
        assert web.get("lock?name=a", f"Authorization: Bearer {TOKEN}")["error"]["status"] == "DENIED"


run_tests(globals())
