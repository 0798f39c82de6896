# SPDX-License-Identifier: Apache-2.0
"""How lockd-web fetches, saves and withdraws the keys of its issuers."""
import contextlib
import hashlib
import json
import os
import select
import signal
import socket
import socketserver
import subprocess
import sys
import threading
import time
from pathlib import Path
from unittest import mock

from fixture import BUILD, FOLDER, METRICS, SELECTED, WEB, await_metric, scrape, start_redis
from harness import Instance, receive
from identities import Authority, SigningKey, key_set, replace
from local_issuer import AUTHORITY, DISCOVERY, KEYS, STATE, Issuer
from processes import PATIENCE, GatewayProcess, eventually, run_tests
from tunnel_fixture import LOCKCTL, Client, Gateway, Job, start_cluster, write_users

INTERVAL = 5  # seconds; the minimum between two fetches
RULES = Path(__file__).parents[2] / "examples/monitoring/lockd-alerts.yml"
AGE = 'keys_age_seconds{issuer="%s"}'


def options(kind="web"):
    return [each for each in cluster.gateway_options(kind, False) if not each.startswith(("--users", "--drain"))] + [
        "--users=users"]


def start(*issuers, lines=(), arguments=(), **environment):
    write_users(cluster, [*lines, *(line for i, issuer in enumerate(issuers) for line in issuer.lines(f"i{i}"))])
    with mock.patch.dict(os.environ, environment):
        return Instance(BUILD, FOLDER / "web.log", METRICS, *options(), *arguments)


def sign_in(web, token):
    """Returns the HTTP status, and the field of the error."""
    with web.send("GET /v1/visitor HTTP/1.1", f"Authorization: Bearer {token}") as connection:
        status, document, _ = receive(connection)
    return status, document.get("error", {}).get("field")


ACCEPTED, NO_KEYS, UNKNOWN_KEY, REFUSED = (200, None), (503, None), (401, "kid"), (401, None)


def await_result(web, token, result=ACCEPTED):
    eventually(lambda: sign_in(web, token) == result, lambda: f"{sign_in(web, token)}\n{web.log.read_text()}",
               interval=0.1)


def saved_file(issuer):
    return STATE / f"keys-{hashlib.sha256(issuer.url.encode()).hexdigest()}.json"


def edit_saved(issuer, /, **members):
    replace(saved_file(issuer), json.dumps({**json.loads(saved_file(issuer).read_text()), **members}))


def check_config(*arguments):
    return subprocess.run([WEB, "--check-config", *options(), *arguments], capture_output=True, text=True)


def trickle(handler):
    handler.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")
    while True:
        handler.wfile.write(b" " * 1000)
        time.sleep(0.5)


def test_bad_issuers_affect_only_themselves():
    good, other = Issuer(), Issuer()
    faults = [("names the issuer", lambda it: it.describe(issuer=it.url + "/")),
              ("lacks issuer or jwks_uri", lambda it: it.describe(jwks_uri=None)),
              ("only HTTPS", lambda it: it.describe(jwks_uri=f"http://127.0.0.1:{it.port}{KEYS}")),
              ("only HTTPS", lambda it: it.describe(jwks_uri=f"file://{FOLDER}/jwks")),
              ("status 302", lambda it: it.answers.update(
                  {KEYS: lambda handler: handler.reply(302, key_set(it.key), Location=other.url + KEYS)})),
              ("status 404", lambda it: it.answers.pop(DISCOVERY)),
              ("exceeds 1 MiB", lambda it: it.answers.update({KEYS: key_set(it.key) + " " * 2**20})),
              ("Timeout", lambda it: it.answers.update({KEYS: trickle})),
              ("expected a JSON document", lambda it: it.answers.update({KEYS: "<html>"})),
              ("expected a JSON Web Key Set", lambda it: it.answers.update({KEYS: "{}"}))]
    bad = {Issuer(Authority(FOLDER)): "not trusted", (misnamed := Issuer()): "not trusted"}
    misnamed.url = f"https://localhost:{misnamed.port}"
    for cause, damage in faults:
        bad[issuer := Issuer()] = cause
        damage(issuer)
    replace("bad.json", "<html>")
    with start(*bad, good, lines=["issuer = file https://file.test bad.json"]) as web:
        await_result(web, good.token())
        for i, (issuer, cause) in enumerate(bad.items()):
            web.await_log(f"cannot fetch the keys of {issuer.url}: .*{cause}")
            assert sign_in(web, issuer.token()) == NO_KEYS and scrape(web)[AGE % f"i{i}"] > 1e9
        assert sign_in(web, good.token(iss="https://file.test")) == NO_KEYS
        assert not other.requests and scrape(web)["config_reload_failed"] == 1
    assert "cannot load bad.json" in (result := check_config()).stderr and result.returncode == 64


def test_slow_issuer_delays_nothing():
    """The fetch would take ten seconds to fail."""
    slow = Issuer()
    slow.answers[KEYS] = trickle
    with start(slow) as web:
        eventually(slow.count)
        web.process.send_signal(signal.SIGHUP)
        web.await_log("reloaded users and")
    assert "cannot fetch" not in web.log.read_text()


def test_check_config_and_redis_fetch_nothing():
    issuer = Issuer()
    write_users(cluster, issuer.lines())
    assert check_config().returncode == 0
    with start_redis(*options("redis")):
        assert "only over HTTPS" in check_config("--jwt-keys=-", "--jwt-issuer=http://127.0.0.1").stderr
    assert not issuer.requests


def test_new_keys_and_floods():
    """The issuer is that of the options, and its URL ends with a slash."""
    issuer, elsewhere, second = Issuer(), Issuer(), SigningKey(FOLDER)
    issuer.describe(issuer=issuer.url + "/")
    issuer.url += "/"
    issuer.answers[KEYS] = key_set(issuer.key, second)
    with start(lines=["subject = app repo:*"], arguments=["--jwt-keys=-", f"--jwt-issuer={issuer.url}"]) as web:
        await_result(web, issuer.token())
        issuer.answers[KEYS] = key_set(second, issuer.key)
        began = time.monotonic()
        while issuer.count() < 3:
            header = {"kid": str(time.monotonic()), "jku": elsewhere.url + KEYS, "x5u": elsewhere.url + KEYS}
            assert sign_in(web, issuer.token(elsewhere.key, header=header)) == UNKNOWN_KEY
            assert time.monotonic() < began + PATIENCE
            time.sleep(0.05)
        assert time.monotonic() - began > INTERVAL and not elsewhere.requests
        assert web.log.read_text().count("loaded the keys") == 1, "the same keys were loaded again"
        assert sign_in(web, issuer.token(elsewhere.key, seconds=-1)) == REFUSED
        for header in {"kid": issuer.key.jwk["kid"]}, {"kid": None}:
            issuer.replace_key()
            issuer.key.jwk.update(header)
            issuer.answers[KEYS] = key_set(issuer.key).replace('"kid": null, ', "")
            await_result(web, issuer.token())
        assert scrape(web)[AGE % "--jwt-issuer"] < PATIENCE
        assert f"expr: lockd_gateway_{AGE.split('{')[0]} >" in RULES.read_text()


def test_saved_keys_and_withdrawal():
    issuer = Issuer()
    old = issuer.token()
    with start(issuer) as web:
        await_result(web, old)
        issuer.replace_key()
        await_result(web, new := issuer.token())
        assert sign_in(web, old) == ACCEPTED
    saved = json.loads(saved_file(issuer).read_text())
    assert 119 <= saved["replaced_until"] - saved["fetched_at"] <= 120
    assert [path.stat().st_mode & 0o777 for path in (STATE, saved_file(issuer))] == [0o700, 0o600]

    issuer.answers[KEYS] = '{"keys": [{"kty": "oct"}]}'
    edit_saved(issuer, fetched_at=int(time.time()) - 5000)
    with start(issuer) as web:
        assert sign_in(web, old) == sign_in(web, new) == ACCEPTED
        web.await_log("no usable signing key")
        assert sign_in(web, new) == ACCEPTED and 5000 <= scrape(web)[AGE % "i0"] < 6000
    edit_saved(issuer, replaced_until=int(time.time()) + 3)
    with start(issuer) as web:
        await_result(web, old, UNKNOWN_KEY)
        assert sign_in(web, new) == ACCEPTED and web.log.read_text().count("no usable signing key") == 1
        issuer.answers[KEYS] = key_set()
        web.process.send_signal(signal.SIGHUP)
        await_result(web, new, UNKNOWN_KEY)
        web.await_log("are current again")
        write_users(cluster)
        await_metric(web, AGE % "i0", None)


def test_untrusted_state():
    issuers = [Issuer() for _ in range(5)]
    with start(*issuers) as web:
        for issuer in issuers:
            await_result(web, issuer.token())
            issuer.is_down = True
    files = [saved_file(issuer) for issuer in issuers]
    files[0].chmod(0o666)
    files[1].write_text("{")
    edit_saved(issuers[2], issuer=issuers[0].url)
    files[3].rename("linked")
    files[3].symlink_to(FOLDER / "linked")
    os.chown(files[4], 1, 1) if os.geteuid() == 0 else files[4].chmod(0o666)
    with start(*issuers) as web:
        web.await_log("is corrupt or not private", len(issuers))
        assert {sign_in(web, issuer.token()) for issuer in issuers} == {NO_KEYS}


def test_state_directories():
    issuer = Issuer()
    for xdg, directory in (f"{FOLDER}/xdg", "xdg/lockd-web"), ("", "home/.local/state/lockd-web"):
        with start(issuer, STATE_DIRECTORY="", XDG_STATE_HOME=xdg, HOME=f"{FOLDER}/home"):
            eventually(Path(directory, saved_file(issuer).name).exists)
    with start(issuer, STATE_DIRECTORY=f"{FOLDER}/users") as web:
        await_result(web, issuer.token())
        web.await_log("cannot save the keys of .*: Not a directory")
        assert scrape(web)[AGE % "i0"] > 1e9


class Proxy(socketserver.ThreadingTCPServer):
    """Connects every client to the issuer, and lists the requested addresses."""

    daemon_threads = True

    def __init__(self, issuer):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.issuer, self.targets, self.url = issuer, [], f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, _):
        self.targets.append(request.recv(4096).decode().split()[1])
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.issuer.port)) as server:
            request.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            while data := (source := select.select([request, server], [], [])[0][0]).recv(65536):
                (server if source is request else request).sendall(data)


def test_proxy_and_ca_variables():
    Path("cas").mkdir()
    Path("cas/company.pem").write_text(AUTHORITY.certificate.read_text())
    for n_connections, settings in (2, {}), (0, {"NO_PROXY": "127.0.0.1", "SSL_CERT_FILE": "", "SSL_CERT_DIR": "cas"}):
        proxy = Proxy(issuer := Issuer())
        with start(issuer, HTTPS_PROXY=proxy.url, **settings) as web:
            await_result(web, issuer.token())
        assert proxy.targets == [f"127.0.0.1:{issuer.port}"] * n_connections


class Pod(Instance):
    """A gateway that sees the directory `account` as that of its service account."""

    def __init__(self, **environment):
        account = "/var/run/secrets/kubernetes.io/serviceaccount"
        replace("pod", f"""#!/bin/sh
exec unshare --map-root-user --mount sh -ec 'mount -t tmpfs none /var/run; mkdir -p {os.path.dirname(account)}
ln -s {FOLDER}/account {account}; exec {WEB} "$@"' sh "$@"
""")
        Path("pod").chmod(0o700)
        with mock.patch.dict(os.environ, environment):
            GatewayProcess.__init__(self, FOLDER / "pod", FOLDER / "web.log", *options())


def test_kubernetes():
    if subprocess.run(["unshare", "--map-root-user", "--mount", "true"]).returncode:
        return print("skipped: no mount namespace", file=sys.stderr)
    authority, path = Authority(FOLDER), "/openid/v1/jwks"
    Path("account").mkdir()
    for address in "127.0.0.1", "::1":
        named, other, api = Issuer(), Issuer(), Issuer(authority, address)
        api.answers[path] = key_set(named.key)
        replace("account/ca.crt", authority.certificate.read_text())
        replace("account/token", first := named.token())
        write_users(cluster, [*named.lines(), *other.lines("other")])
        proxy = Proxy(other)
        with Pod(KUBERNETES_SERVICE_HOST=address, KUBERNETES_SERVICE_PORT=str(api.port), HTTPS_PROXY=proxy.url) as web:
            for issuer in named, other:
                await_result(web, issuer.token())
            assert api.requests == [(path, f"Bearer {first}")]
            if address == "::1":
                replace("account/token", (second := named.token(seconds=100)) + "\n")
                api.answers[path] = lambda handler: handler.reply(302, "", Location=other.url + path)
                web.process.send_signal(signal.SIGHUP)
                web.await_log("status 302")
                assert api.requests[1] == (path, f"Bearer {second}")
        assert not named.requests and set(other.requests) == {(DISCOVERY, None), (KEYS, None)}
        assert set(proxy.targets) == {f"127.0.0.1:{other.port}"}
    public = Issuer()  # the host's CAs do not identify the API server
    with Pod(KUBERNETES_SERVICE_HOST="127.0.0.1", KUBERNETES_SERVICE_PORT=str(public.port)) as web:
        web.await_log(f"{path}: .*not trusted")
    assert not public.requests


def test_jobs_wait_for_a_key():
    """One issuer has a key file, and the other has never answered."""
    key, issuer = SigningKey(FOLDER), Issuer()
    issuer.is_down = True
    write_users(cluster, ["subject = app repo:*", *issuer.lines()])
    with Gateway(cluster) as web:
        tokens = {"update the gateway's key file": key.token("repo:a"), "has no keys of the token's": issuer.token()}
        jobs = [(cause, Job([LOCKCTL, *command.format(i).split()], Client(web.settings, token).environment))
                for i, (cause, token) in enumerate(tokens.items())
                for command in ("lock a{} --wait=1h -- true", "lease acquire b{} --wait=1h")]
        for cause, job in jobs:
            job.await_output(cause)
            assert job.is_running(), job.output()
        replace("jwks", key_set(key))
        issuer.is_down = False
        for _, job in jobs:
            job.finish()


def test_key_file_replaced_under_a_holder():
    """The next token arrives before its key, and that key's arrival withdraws the current token's key at once."""
    old, new = SigningKey(FOLDER), SigningKey(FOLDER)
    replace("jwks", key_set(old))
    write_users(cluster)
    with Gateway(cluster) as web:
        client = Client(web.settings, old.token("repo:a"))
        holder, token = client.hold("kept"), cluster.show("kept")["token"]
        replace(client.file, new.token("repo:a"))
        holder.await_output("refused the new bearer token")
        replace("jwks", key_set(new))
        end = time.monotonic() + 12  # beyond the default TTL
        # Without its key, a job waits only until its token expires.
        hopeless = Client(web.settings, SigningKey(FOLDER).token("repo:b", 5))
        job = Job([LOCKCTL, "lock", "x", "--wait=1h", "--", "true"], hopeless.environment)
        assert job.process.wait(PATIENCE) == 69 and "no key of its issuer" in job.output(), job.output()
        time.sleep(max(0, end - time.monotonic()))
        assert cluster.show("kept")["token"] == token
        holder.finish()


cluster = start_cluster()
run_tests(globals(), SELECTED)
