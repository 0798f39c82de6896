# SPDX-License-Identifier: Apache-2.0
"""Signed tokens and certificates of an outside CA at the gateways of a secured cluster, and their rotation."""
import hmac
import json
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import time
from pathlib import Path

from fixture import BUILD, FOLDER, PORTS, SELECTED, WEB, await_metric, start_redis, start_web
from harness import LONG_TTL_MS, read_to_end, read_until, receive
from identities import ISSUER, Authority, SigningKey, base64url, key_set, replace
from processes import eventually, run_tests
from resp import Connection, refused
from secured import SecuredCluster

SUBJECT, NAME = "system:serviceaccount:pay:api", "spiffe://corp/ns/pay/api"
POD = {"kubernetes.io": {"pod": {"name": "api-7d9"}}}
OLD, NEW = "old-0123456789abcdef", "new-0123456789abcdef"
PATTERNS = ("subject = app system:serviceaccount:pay:*", "subject = operator Ann Admin",
            "certificate = app spiffe://corp/ns/pay/*", "certificate = operator Users/Ann Admin")
JWT = "--jwt-keys=jwks", f"--jwt-issuer={ISSUER}"
CI, WEST = "https://ci.example", "https://west.example"
TOKEN_BYTES_MAX = 16384


def user(name, token):
    return f"user = {name} {token} {name}/user.crt {name}/user.key"


def write_users(*lines, tokens=(OLD,)):
    users = [user("operator", "operator-0123456789"), *(user("app", token) for token in tokens)]
    replace("users", "".join(f"{line}\n" for line in (*users, *lines)))


def options(kind):
    prefix = "https" if kind == "web" else "server"
    return [*(each for each in cluster.gateway_options(kind) if not each.startswith(("--users", "--no-anonymous"))),
            "--users=users", f"--{prefix}-ca=bundle", f"--{prefix}-crl=crl"]


def start():
    """Anonymous clients may write, so a credential that is ignored instead of refused gets no status 401."""
    write_users(*PATTERNS)
    replace("jwks", key_set(ec, rsa))
    replace("bundle", root.certificate.read_text() + cluster.ca.read_text())
    replace("crl", root.revoke())
    return start_web(*options("web"), *JWT)


def reload(gateway):
    count = gateway.log.read_text().count("reloaded users and")
    gateway.process.send_signal(signal.SIGHUP)
    gateway.await_log("reloaded users and", count + 1)


def context(credential=None):
    """A credential is a bearer token, or the files of a certificate and its key."""
    tls = ssl.create_default_context(cafile=cluster.ca)
    tls.check_hostname = False
    if isinstance(credential, tuple):
        tls.load_cert_chain(*credential)
    return tls


def send(web, credential, line, *headers, on=None, body=b""):
    token = [f"Authorization: Bearer {credential}"] if isinstance(credential, str) else []
    return web.send(line, *token, *headers, body=body, on=on or web.connect(context(credential)))


def call(web, credential, path="visitor", status=200, on=None, **fields):
    body = json.dumps(fields).encode() if fields else b""
    got, document, _ = receive(send(web, credential, f"{'POST' if fields else 'GET'} /v1/{path} HTTP/1.1",
                                    "Content-Type: application/json", f"Content-Length: {len(body)}", body=body, on=on))
    assert got == status, (path, got, document)
    return document


def expect_refusal(web, credential, cause, status=401, on=None):
    message = call(web, credential, status=status, on=on)["error"]["message"]
    assert cause in message, (cause, message)


def hold(web, credential, name, **fields):
    """Returns a function that renews the lease with any credential."""
    token = call(web, credential, "lease/acquire", name=name, ttl_ms=LONG_TTL_MS, **fields)["token"]
    return lambda credential, status=200: call(web, credential, "lease/renew", status, name=name, token=token)


def open_stream(web, credential):
    stream = send(web, credential, "GET /v1/watch HTTP/1.0")
    read_until(stream, b"id: ")
    return stream


def check_config(cause, *arguments):
    result = subprocess.run([WEB, "--check-config", *options("web"), *arguments], capture_output=True, text=True)
    assert result.returncode == (64 if cause else 0) and cause in result.stderr, (cause, result)
    return result.stderr


def test_tokens():
    other, now = SigningKey(FOLDER), int(time.time())
    header, claims, signature = rsa.token(SUBJECT).split(".")
    symmetric = f"{base64url({'alg': 'HS256', 'kid': rsa.jwk['kid']})}.{claims}"
    with start() as web, socket.create_server(("127.0.0.1", 0)) as key_server:
        url = f"http://127.0.0.1:{key_server.getsockname()[1]}/keys"
        for token in (ec.token(SUBJECT), rsa.token(SUBJECT, aud="lockd", exp=now + 3600.5, nbf=now + 30),
                      rsa.token(SUBJECT, aud=["vault", "lockd"], header={"kid": None}, exp=1e300),
                      ec.token(SUBJECT, header={"kid": ""}), f"  {ec.token(SUBJECT)} \t"):
            assert call(web, token).items() >= {"name": "app", "workload": SUBJECT}.items()
        assert call(web, ec.token("Ann Admin"))["name"] == "operator"
        # Kubernetes and Vault set no type. SPIFFE allows JOSE, Auth0 and Keycloak can use at+jwt, and Okta has its own.
        for kind in "JWT", "jwt", "JOSE", "at+jwt", "application/at+JWT", "application/okta-internal-at+jwt":
            assert call(web, rsa.token(SUBJECT, header={"typ": kind, "x5t": "AAAA"}, typ="Bearer"))["name"] == "app"
        refusals = {
            "bound to a key": [ec.token(SUBJECT, cnf=cnf) for cnf in ({"x5t#S256": "AAAA"}, {"jkt": "AAAA"}, {})],
            "another purpose": [
                *(ec.token(SUBJECT, header={"typ": kind}) for kind in ("logout+jwt", "dpop+jwt", "application/", 1)),
                ec.token(SUBJECT, header={"typ": "JWT"},
                         events={"http://schemas.openid.net/event/backchannel-logout": {}})],
            "audience": [ec.token(SUBJECT, aud=aud) for aud in (None, ISSUER, [], ["lockd2"], [["lockd"]])],
            "another issuer": [ec.token(SUBJECT, iss=iss) for iss in (f"{ISSUER}/", [ISSUER])],
            "names no issuer": [ec.token(SUBJECT, iss=None)],
            "no key": [other.token(SUBJECT), rsa.token(SUBJECT, header={"alg": "ES256"}),
                       other.token(SUBJECT, header={"kid": None, "jwk": other.jwk, "jku": url, "x5u": url})],
            "does not match the key": [other.token(SUBJECT, header={"kid": ec.jwk["kid"]}),
                                       f"{header}.{ec.token('Ann Admin').split('.')[1]}.{signature}"],
            "truncated": [f"{header}.{claims}.", header, f"{header}.{claims[:-9]}", rsa.token(SUBJECT)[:-1],
                          ec.token(SUBJECT)[:-2]],
            "claims are damaged": [f"{header}.a.a", f"{header}...", ec.token("Ann Admin\0"),
                                   *(ec.token(SUBJECT, extra=each) for each in (1 << 63, "\ud800"))],
            "(nbf) is not a number": [ec.token(SUBJECT, nbf="now")],
            "algorithm": [*(f"{base64url({'alg': alg})}.{claims}." for alg in ("none", "None", 1)),
                          f"{symmetric}.{base64url(hmac.digest(rsa.jwk['n'].encode(), symmetric.encode(), 'sha256'))}",
                          ec.token(SUBJECT, header={"crit": ["b64"]})],
            "has expired": [ec.token(SUBJECT, seconds=0), ec.token(SUBJECT, exp=-1e300)],
            "needs an expiry": [ec.token(SUBJECT, exp=None), ec.token(SUBJECT, exp="never"), ec.token(None),
                                *(ec.token(each) for each in (f"{SUBJECT}\n", SUBJECT.ljust(256)))],
            "longer than 16384": [ec.token(SUBJECT, groups="x" * TOKEN_BYTES_MAX), "x" * (TOKEN_BYTES_MAX + 1)],
            "no line": [ec.token(each) for each in ("system:serviceaccount:payroll:a", "Ann Admin2", "Ann", NAME, "")],
            "unknown bearer token": [NEW, "..", "a", "a=aa", "é", f"{header}.{claims}.a=aa", f"{OLD} x",
                                     "x" * TOKEN_BYTES_MAX]}
        for cause, tokens in refusals.items():
            for token in tokens:
                expect_refusal(web, token, cause)
        expect_refusal(web, ec.token(SUBJECT, nbf=now + 1800), "not valid yet", 503)
        assert call(web, ec.token(SUBJECT.ljust(255)))["name"] == "app"
        assert not select.select([key_server], [], [], 0)[0], "the gateway has followed a URL"
        assert not re.search(f"eyJ|{NEW}", web.log.read_text()), "the log has a token"


def test_certificates():
    genuine = branch.issue(f"URI:{NAME}")
    with start() as web, start_redis(*options("redis")) as redis:
        for forged in (root.issue(f"URI:{NAME}", self_signed=True), Authority(FOLDER).issue(f"URI:{NAME}"),
                       root.issue(f"URI:{NAME}", self_signed=True, key=genuine[1])):
            assert call(web, genuine).items() >= {"name": "app", "workload": NAME}.items()
            expect_refusal(web, forged, "no trusted CA")
            with Connection(redis.port, context(genuine)) as good, Connection(redis.port, context(forged)) as bad:
                assert good("GET", "key") is None
                refused(bad("GET", "key"), "NOAUTH Authentication required. Cause: no trusted CA")
        redis.await_log('event=sign-in-failed from=127.0.0.1 .*reason="no trusted CA')
        assert call(web, root.issue("DNS:pc", subject="/CN=Users/CN=Ann Admin"))["name"] == "operator"
        for ignored in (root.issue(f"URI:{NAME}", usage="serverAuth"), root.issue(f"URI:{NAME}", usage=None),
                        root.issue(f"URI:{SUBJECT}"), root.issue(f"URI:spiffe://corp/ns/payroll/api,URI:{NAME}")):
            visitor = call(web, ignored)
            assert visitor["name"] is None and "workload" not in visitor, visitor

        stream = open_stream(web, genuine)
        replace("crl", branch.revoke(genuine[0]))
        read_to_end(stream)
        expect_refusal(web, genuine, "revoked")


def test_expiry_ends_streams_and_no_lease():
    with start() as web, start_redis(*options("redis")) as redis:
        short_root = Authority(FOLDER, seconds=12)
        replace("bundle", root.certificate.read_text() + short_root.certificate.read_text())
        reload(web)
        credentials = ec.token(SUBJECT, 12), root.issue(f"URI:{NAME}", 15), short_root.issue(f"URI:{NAME}")
        connections = [web.connect(context(each)) for each in credentials]
        streams = [open_stream(web, each) for each in credentials]
        leases = [hold(web, each, f"expiry{i}", on=connections[i]) for i, each in enumerate(credentials)]
        with Connection(redis.port, context(credentials[1])) as idle:
            assert idle("SET", "expiry", "me", "NX", "PX", LONG_TTL_MS) == "OK"
            assert idle.has_ended()
        renewed = root.issue(f"URI:{NAME}")
        for credential, connection, stream, renew in zip(credentials, connections, streams, leases):
            read_to_end(stream)
            expect_refusal(web, credential, "has expired", on=connection)
            renew(renewed)
        call(web, ec.token(SUBJECT), on=connections[0])
        assert receive(send(web, credentials[1], "GET /v1/visitor HTTP/1.1"))[2]["Connection"] == "close"
        with Connection(redis.port, context(renewed)) as connection:
            assert connection("PEXPIRE", "expiry", LONG_TTL_MS) == 1
        assert f"[{NAME}]" in cluster.lockctl("why", "redis/0/expiry")


def test_signing_keys_and_patterns_change():
    key = SigningKey(FOLDER)
    old, new = ec.token(SUBJECT), key.token(SUBJECT)
    with start() as web:
        renew, stream = hold(web, old, "keys"), open_stream(web, old)
        replace("jwks", key_set(key)[:-5])
        await_metric(web, "config_reload_failed", 1)
        renew(old)
        expect_refusal(web, new, "no key")
        replace("jwks", key_set(key).encode("utf-8-sig"))
        read_to_end(stream)
        await_metric(web, "config_reload_failed", 0)
        expect_refusal(web, old, "no key")
        renew(new)

        stream = open_stream(web, new)
        write_users(f"subject = operator {SUBJECT}")
        read_to_end(stream)
        assert "as user operator" in renew(new, 403)["error"]["message"]
        write_users(*PATTERNS, tokens=())
        reload(web)
        web.await_log("users:2: the pattern has no effect")
        expect_refusal(web, new, "missing or disabled user")


def test_listed_credentials_change():
    def files(directory):
        return Path(directory, "user.crt"), Path(directory, "user.key")

    previous = files(shutil.copytree("app", "previous"))
    with start() as web, start_redis(*options("redis")) as redis:
        renew = hold(web, previous, "listed")
        cluster.write_files("cert", "renew", "user:app")
        assert previous[0].read_text() != files("app")[0].read_text()
        write_users(tokens=(OLD, NEW))
        for gateway in web, redis:
            reload(gateway)
        for credential in previous, files("app"), OLD, NEW:
            renew(credential)
        with Connection(redis.port, context()) as connection:
            assert connection("AUTH", OLD) == connection("AUTH", "app", NEW) == "OK"
        assert call(web, root.issue("DNS:app", key=previous[1], self_signed=True))["name"] is None

        write_users(tokens=(NEW,))
        cluster.write_files("cert", "revoke", "user:app")  # the CRL for the gateway's clients does not list it
        cluster.write_files("setup", "user", "app")
        reload(web)
        expect_refusal(web, OLD, "unknown bearer token")
        assert [call(web, each)["name"] for each in (previous, files("app"))] == [None, "app"]


def test_users_without_a_token():
    with start() as web, start_redis(*options("redis")) as redis:
        replace("users", "\n".join([user("operator", "-"), user("app", "-"), *PATTERNS, ""]))
        for gateway in web, redis:
            reload(gateway)
        for credential in (Path("app/user.crt"), Path("app/user.key")), ec.token(SUBJECT):
            assert call(web, credential)["name"] == "app"
        for token in "-", OLD:
            call(web, token, status=401)
            with Connection(redis.port, context()) as connection:
                refused(connection("AUTH", "app", token), "WRONGPASS")
    replace("users", "user = app -\n")
    check_config("shorter than 16", "--tls-ca=off")


def test_logs_and_lockctl_name_the_workload():
    token, workload = ec.token(SUBJECT, **POD), f"{SUBJECT} pod api-7d9"
    with start() as web:
        hold(web, token, "plain")
        hold(web, token, "labelled", label="worker.js (pid 1 on elsewhere)")
        call(web, token, "acquire", name="session", session=call(web, token, "open", ttl_ms=LONG_TTL_MS)["session"])
        line = json.dumps({"action": "acquire", "body": {"name": "batched", "ttl_ms": LONG_TTL_MS}}).encode()
        read_to_end(send(web, token, "POST /v1/lease/batch HTTP/1.0", "Content-Type: application/jsonl",
                         f"Content-Length: {len(line)}", body=line))
        for name in "plain", "labelled", "session", "batched":
            assert f"[{workload}]" in cluster.lockctl("why", name), cluster.lockctl("why", name)
        hold(web, ec.token(SUBJECT + '"é' * 75, **{"kubernetes.io": {"pod": {"name": "\n" * 300}}}), "long")

        fencing_token = call(web, token, "lease/acquire", name='a"b', ttl_ms=LONG_TTL_MS)["token"]
        call(web, token, "revoke", 403, name='a"b', token=fencing_token)
        web.await_log(f'event=denied from=127.0.0.1 workload="{workload}"')
        call(web, ec.token("Ann Admin"), "revoke", name='a"b', token=fencing_token)
        assert web.await_log("event=audit (.*)") == [
            'user="operator" workload="Ann Admin" from=127.0.0.1 request=/v1/revoke '
            f'lock="a\\"b" token={fencing_token} status=OK']
        call(web, token, "lease/acquire", name="expires", ttl_ms=3000)
        eventually(lambda: re.search(f'event=expired lock="expires".*{workload}', cluster.nodes[0].log.read_text()))


def test_failed_sign_ins_are_logged_at_a_limited_rate():
    def fail_from(address, *tokens):
        with tls.wrap_socket(socket.create_connection(("127.0.0.1", web.port), source_address=(address, 0))) as on:
            for token in tokens:
                assert receive(send(web, token, "GET /v1/visitor HTTP/1.1",
                                    "X-Forwarded-For: 127.9.9.9", on=on))[0] == 401

    tls, unmapped = context(), [ec.token(f"unmapped{i}") for i in range(11)]
    with start() as web, start_redis(*options("redis")) as redis, Connection(redis.port, tls) as connection:
        fail_from("127.0.0.2", *(f"{NEW}{i}" for i in range(50)))
        for i in range(3, 14):
            fail_from(f"127.0.0.{i}", *unmapped)
        for _ in range(3):
            refused(connection("AUTH", NEW), "WRONGPASS")
    lines = web.await_log(r"event=sign-in-failed from=127.0.0.(\d+) .* unreported=(\d+)")
    assert len(lines) == 100 and lines[:12] == [("2", "0"), ("3", "49"), *[("3", "0")] * 9, ("4", "1")], lines
    assert len(redis.await_log("event=sign-in-failed from=127.0.0.1 ")) == 1 and NEW not in redis.log.read_text()


def test_invalid_settings():
    with start():
        check_config("", *JWT)
    check_config("need --jwt-keys, --jwt-issuer", JWT[0])
    for audience in "", ISSUER, "https://kubernetes.default.svc.cluster.local":
        check_config("only lockd uses", *JWT, f"--jwt-audience={audience}")
    with start_web(*options("web"), *JWT, "--jwt-audience=locks") as web:
        call(web, ec.token(SUBJECT, aud="locks"))
        expect_refusal(web, ec.token(SUBJECT), "audience")

    unusable = [{"kty": "oct", "k": base64url(b"k" * 32)}, SigningKey(FOLDER, "RS256", 1024).jwk, 1, {"kty": "OKP"},
                {"kty": "RSA"}, {**rsa.jwk, "n": "a=aa"}, {**rsa.jwk, "use": "enc"}, {**rsa.jwk, "alg": "PS256"}]
    for cause, keys in (("no usable", unusable), ("", [*unusable, ec.jwk]), ("", [ec.jwk] * 64),
                        ("at most 64", [ec.jwk] * 65), ("expected a JSON Web Key Set", None)):
        replace("jwks", json.dumps({"keys": keys}).encode("utf-8-sig"))
        check_config(cause, *JWT)
    replace("jwks", key_set(ec).encode("utf-16"))
    check_config("jwks: expected a JSON Web Key Set in UTF-8", *JWT)
    for cause, *lines in (("users:7: the pattern equals that of line 4", "subject = app Ann Admin"),
                          ("equals that of line 5", "certificate = operator spiffe://corp/ns/pay/*"),
                          ("users:7: no issuer has the NAME", "jwt = app ci repo:*"),
                          ("cannot load missing", f"issuer = ci {CI} missing"),
                          ("", "subject = app Ann", f"subject = operator {NAME}"),
                          *(("one pattern", f"subject = app {each}") for each in ("", "*", "a:*:b", '"a"', "a* b*")),
                          ("same name", f"user = app {NEW} operator/user.crt operator/user.key"),
                          ("same name", user("app", OLD)),
                          ("same name", user("app", NEW), user("app", NEW + "3"))):
        write_users(*PATTERNS, *lines)
        check_config(cause)


def test_skipped_keys_are_named():
    exponents = "AQ", "AR", "AAE", "AAAB", "AAAAAQ==", "AA"
    faults = [("its use is not", {**rsa.jwk, "use": "enc"}), ("it is neither", {"kty": "OKP", "crv": "Ed25519"}),
              *(("its operations", {**rsa.jwk, "key_ops": each}) for each in (["encrypt"], [], "verify")),
              ("its algorithm (alg) is not RS256", {**rsa.jwk, "alg": "PS256"}),
              ("it needs n and e", {**rsa.jwk, "n": "+" + rsa.jwk["n"][1:]}),
              ("it needs a point", {**ec.jwk, "x": ec.jwk["x"][4:]}),
              ("it has fewer than 2048", SigningKey(FOLDER, "RS256", 1024).jwk),
              *(("its exponent", {**rsa.jwk, "e": each}) for each in exponents)]
    usable = [{**rsa.jwk, "e": each, "key_ops": ["sign", "verify"]} for each in ("Aw", "AAAD", "EQ", "AQAB")]
    with start() as web:
        replace("jwks", json.dumps({"keys": [*({**key, "kid": f"k{i}\n"} for i, (_, key) in enumerate(faults)),
                                             *usable]}))
        web.await_log("loaded the keys", 2)
        for output in web.log.read_text(), check_config("", *JWT):
            assert output.count("skipped key") == len(faults), output
            for i, (cause, _) in enumerate(faults):
                assert re.search(f'jwks: skipped key {i + 1} .kid "k{i}."., because {re.escape(cause)}', output), output


def test_several_issuers():
    ci, west, job = SigningKey(FOLDER), SigningKey(FOLDER), "repo:acme/app"
    lines = "jwt = app ci repo:*", f"issuer = ci {CI} ci.json", f"issuer = west {WEST} west.json locks"
    at_ci, at_west = ci.token(job, iss=CI), west.token(SUBJECT, iss=WEST, aud="locks")
    replace("ci.json", key_set(ci))
    replace("west.json", key_set(west))
    with start() as web:
        expect_refusal(web, at_ci, "no key")
        write_users(*PATTERNS, *lines, f"jwt = operator west {SUBJECT}")
        web.await_log("loaded the keys for tokens from west.json")
        for token, user_name, workload in ((at_ci, "app", f"ci:{job}"), (at_west, "operator", f"west:{SUBJECT}"),
                                           (ec.token(SUBJECT), "app", SUBJECT)):
            assert call(web, token).items() >= {"name": user_name, "workload": workload}.items()
        hold(web, at_ci, "issuers")
        assert f"[ci:{job}]" in cluster.lockctl("why", "issuers")
        for cause, *tokens in (("no key", west.token(job, iss=CI), ec.token(job, iss=CI), ci.token(SUBJECT)),
                               ("no line", ci.token(SUBJECT, iss=CI), ec.token(job),
                                west.token(job, iss=WEST, aud="locks")),
                               ("audience", west.token(SUBJECT, iss=WEST), ci.token(job, iss=CI, aud="locks")),
                               ("another issuer", ci.token(job, iss=f"{CI}/"))):
            for token in tokens:
                expect_refusal(web, token, cause)

        replace("ci.json", "{")
        await_metric(web, "config_reload_failed", 1)
        replace("west.json", key_set())
        web.await_log("loaded the keys for tokens from west.json", 2)
        expect_refusal(web, at_west, "no key")
        write_users(*lines)
        web.await_log("reloaded the user file", 2)
        await_metric(web, "config_reload_failed", 1)
        call(web, at_ci)

        write_users(lines[0], f"{lines[1]} other")
        web.await_log("reloaded the user file", 3)
        expect_refusal(web, at_ci, "audience")
        write_users()
        await_metric(web, "config_reload_failed", 0)
        expect_refusal(web, at_ci, "no key")

    write_users(f"issuer = same {ISSUER} jwks", "jwt = app same system:*")
    check_config("users:3: the issuer has the same URL as --jwt-issuer", *JWT)
    with start_web(*options("web")) as web, start_redis(*options("redis")) as redis:
        assert call(web, ec.token(SUBJECT))["name"] == "app"
        with Connection(redis.port, context()) as connection:
            refused(connection("AUTH", ec.token(SUBJECT)), "WRONGPASS")


def test_longest_pattern_wins():
    with start() as web:
        write_users(*PATTERNS, f"subject = operator {SUBJECT}", f"subject = missing {SUBJECT}-*",
                    f"certificate = operator {NAME}")
        reload(web)
        for credential in ec.token(SUBJECT), root.issue(f"URI:{NAME}"):
            assert call(web, credential)["name"] == "operator"
        assert call(web, ec.token(f"{SUBJECT}2"))["name"] == "app"
        expect_refusal(web, ec.token(f"{SUBJECT}-2"), "missing or disabled user")


def test_claims():
    team, senior = 'claims = app - {"groups": ["sre"]}', 'claims = operator - {"groups": ["sre", "leads"]}'
    ann, bob = ec.token("1", groups=["sre"], email="ann@corp"), ec.token("2", groups=["leads", "sre"], email="bob@corp")
    with start() as web:
        expect_refusal(web, ann, "no line")
        write_users(team, "identify = - email run")
        reload(web)
        assert "no effect" not in web.log.read_text()
        assert call(web, bob)["name"] == "app" and call(web, ann)["workload"] == "1 email=ann@corp run="
        expect_refusal(web, ec.token("", groups=["sre"]), "no line")
        expect_refusal(web, ec.token("3", groups="sre"), "no line")
        web.await_log(r'workload="3 email= run= \(line 3 differs in groups\)"')

        hostile = ec.token("é] run=1" + "s" * 240, groups=["sre"], email="eve] run=2\n" * 50, run=3,
                           **{"kubernetes.io": {"pod": {"name": "p] run=4" * 20}}})
        hold(web, hostile, "claims")
        assert re.search(r"\[é\?\?run=1s+ pod [^] ]+ email=[^] ]+ run=3]", cluster.lockctl("why", "claims"))

        stream = open_stream(web, bob)
        write_users(team, senior, 'claims = operator - {"email": "ann@corp"}')
        web.await_log("reloaded the user file after a change")  # unlike a signal, this reloads no keys
        read_to_end(stream)
        assert call(web, bob)["name"] == "operator"
        expect_refusal(web, ann, "equally specific lines of two users")
        web.await_log(r'workload="1 \(lines 3 and 5\)" reason="[^"]*add a line')

        replace("users", Path("users").read_text().replace(team + "\n", "").rstrip())  # JSON shows its own end
        web.await_log("reloaded the user file after a change", 2)
        assert call(web, ann)["name"] == "operator"


def test_longest_tokens():
    tokens = (ec.token(SUBJECT, header={"pad": "x" * k}, groups="x" * n) for k in range(3) for n in range(12000, 12100))
    signed, listed = next(each for each in tokens if len(each) == TOKEN_BYTES_MAX), "x" * TOKEN_BYTES_MAX
    with start() as web, start_redis(*options("redis")) as redis, web.connect(context()) as kept:
        write_users(*PATTERNS, tokens=(listed,))
        for gateway in web, redis:
            reload(gateway)
        for token in signed, listed:
            call(web, token, "lease/acquire", name=f"long{token[0]}", ttl_ms=3000, on=kept)
            body = b'{"name": "padded", "ttl_ms": 3000, "wait_ms": 10000}'.ljust(100 << 10)
            assert receive(send(web, token, "POST /v1/lease/acquire HTTP/1.1", "Content-Type: application/json",
                                f"Content-Length: {len(body)}", f"Cookie: a={'x' * 4000}", body=body))[0] == 200
            open_stream(web, token).close()
        expect_refusal(web, signed + "A", "longer than 16384")
        with Connection(redis.port, context()) as connection:
            refused(connection("AUTH", listed + "x"), "WRONGPASS")
            assert connection("AUTH", listed) == "OK"


def test_256_users():
    teams = [f"user = team{i} {i:032} app/user.crt app/user.key\nsubject = team{i} ns{i}:*" for i in range(255)]
    with start():
        write_users(*teams)
        check_config("the maximum is 256")
    write_users(*teams[:-1], user("app", NEW))
    with start_web(*options("web"), *JWT, files=4096) as web:
        own_files = len(list(Path(f"/proc/{web.process.pid}/fd").iterdir()))
        assert own_files + int(web.await_log(r"allows only (\d+) connections")[0]) <= 4096, own_files
        with web.connect(context()) as connection:
            for i in range(254):
                hold(web, f"{i:032}", f"team{i}", on=connection)
        assert call(web, ec.token("ns253:api"))["name"] == "team253"


cluster = SecuredCluster(BUILD, FOLDER, PORTS, 1)
for each in "app", "operator":
    Path(each).symlink_to(cluster.files / "users" / each)
ec, rsa, root = SigningKey(FOLDER), SigningKey(FOLDER, "RS256"), Authority(FOLDER)
branch = Authority(FOLDER, root)
run_tests(globals(), SELECTED)
