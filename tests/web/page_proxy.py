# SPDX-License-Identifier: Apache-2.0
"""The status page behind a proxy that adds a person's ID token: a mock, and oauth2-proxy as in docs/IDENTITIES.md."""
import contextlib
import http.client
import http.server
import json
import os
import re
import shutil
import ssl
import subprocess
import sys
import threading
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit

from fixture import BUILD, FOLDER, PORTS
from harness import Instance
from identities import ISSUER, Authority, SigningKey, key_set, replace
from page_fixture import (Gateway, await_no_trace, await_shown, await_text, browser, cluster, history, link, lock,
                          press, revoke_on_page, run, shown)
from processes import Server, eventually

KEY = SigningKey(FOLDER, "RS256")
HTML, JSON = {"Content-Type": "text/html"}, {"Content-Type": "application/json"}
SECRETS = "merger", "first job", "second job"


@contextlib.contextmanager
def serve(answer, certificate=None):
    """Yields the port of a server. `answer` maps a request and its body to a status, headers and a body."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, headers, body = answer(self, self.rfile.read(int(self.headers.get("Content-Length", 0))))
            with contextlib.suppress(OSError):  # the browser has left
                self.send_response(status)
                for name, value in {**headers, "Content-Length": len(body)}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

        do_POST = do_OPTIONS = do_GET

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if certificate:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(*certificate)
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_port
        server.shutdown()


def id_token(group="sre", issuer=ISSUER, **claims):
    return KEY.token("4711", iss=issuer, aud="lockd", email="ann@example.com", email_verified=True,
                     groups=["staff", group], **claims)


class MockProxy:
    """Adds `token` to every request, as for a cookie without SameSite. `own_answer` replaces the gateway's."""

    def __init__(self, gateway):
        self.port, self.token, self.own_answer, self.writes = gateway.port, id_token(), None, []
        self.tls = ssl.create_default_context(cafile=cluster.ca)

    def __call__(self, request, body):
        if own_answer := self.own_answer:
            return own_answer
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls)) as upstream:
            upstream.request(request.command, request.path, body or None,
                             {**request.headers, "Authorization": f"Bearer {self.token}"})
            response = upstream.getresponse()
            if request.command != "GET":
                self.writes.append((request.command, response.status))
            return response.status, dict(response.headers), response.read()


def open_lock(url):
    browser.open("about:blank")
    browser.open(f"{url}/{link('merger')}")
    await_text("#lock .actions", "Recall")
    await_text("#identity", "ann@example.com")
    assert shown("#visitor") == []


def expect_signed_out(why):
    await_text("#state", why)
    await_no_trace(*SECRETS)
    assert shown("#visitor") == ["Reload"] and shown("#ask") == []


def expect_other_site_refused(proxy, url):
    eventually(lambda: proxy.writes == [("POST", 200)], lambda: proxy.writes)  # the response to the page's revocation
    proxy.writes.clear()
    with serve(lambda *_: (200, HTML, b"<!doctype html><body>")) as port:
        browser.open(f"http://127.0.0.1:{port}/")
        browser.run("""
            const [url, body] = arguments, frame = Object.assign(document.createElement('iframe'), {src: url});
            const post = (more) => fetch(`${url}/v1/recall`, {method: 'POST', body, credentials: 'include', ...more});
            document.body.append(frame);
            return Promise.allSettled([post({mode: 'no-cors'}), post({headers: {'Content-Type': 'application/json'}}),
                                       new Promise((resolve) => frame.onload = resolve)]).then(() => null);
        """, url, json.dumps({"name": "merger", "token": cluster.show("merger")["token"]}))
        assert sorted(proxy.writes) == [("OPTIONS", 403), ("POST", 403)], proxy.writes
        assert any("frame-ancestors" in each for each in browser.complaints())
    assert "recalled" not in history("merger")


def test_mock():
    replace("jwks", key_set(KEY))
    for label in SECRETS[1:]:
        lock("merger", label)
    lines = f"issuer = sso {ISSUER} jwks", 'claims = operator sso {"groups": ["sre"]}', "identify = sso email"
    with Gateway(*lines) as gateway, serve(proxy := MockProxy(gateway)) as port:
        url = f"http://127.0.0.1:{port}"
        open_lock(url)
        revoke_on_page("merger", "first job")
        gateway.await_log("ann@example.com")
        expect_other_site_refused(proxy, url)

        open_lock(url)
        proxy.own_answer = 502, HTML, b"<h1>Bad Gateway</h1>"
        await_text("#state", "a proxy has answered with status 502")
        await_text("#nodes-age", "Out of date")
        for answer in ((302, {"Location": "/sign-in"}, b""), (401, JSON, b"{}"), (403, HTML, b"<h1>Sign in</h1>"),
                       (200, HTML, b"<h1>Sign in</h1>")):
            proxy.own_answer = None
            open_lock(url)
            proxy.own_answer = answer
            expect_signed_out("your session at the proxy has ended")

        proxy.own_answer = None
        press("header", "Reload")
        await_text(".row", "merger")
        proxy.token = id_token(seconds=-3600)
        expect_signed_out("expired")
        proxy.token = id_token("sales")
        press("header", "Reload")
        expect_signed_out("matches this identity")
        browser.open("about:blank")


class Provider:
    """An OpenID provider that signs everybody in as Ann, who is in `group`."""
    url, group, nonce = None, "sre", None

    def __call__(self, request, _):
        address = urlsplit(request.path)
        query = {name: values[0] for name, values in parse_qs(address.query).items()}
        if address.path == "/authorize":
            self.nonce = query.get("nonce")
            return 302, {"Location": f"{query['redirect_uri']}?{urlencode({'code': 1, 'state': query['state']})}"}, b""
        if address.path == "/token":
            document = {"access_token": "a", "refresh_token": "r", "token_type": "Bearer", "expires_in": 3600,
                        "id_token": id_token(self.group, self.url, nonce=self.nonce)}
        elif address.path == "/keys":
            document = {"keys": [KEY.jwk]}
        else:
            document = {"issuer": self.url, "authorization_endpoint": f"{self.url}/authorize",
                        "token_endpoint": f"{self.url}/token", "jwks_uri": f"{self.url}/keys"}
        return 200, JSON, json.dumps(document).encode()


def install_oauth2_proxy():
    if shutil.which("oauth2-proxy"):
        return
    if not shutil.which("micromamba"):
        print("skipped: the recipe needs oauth2-proxy or micromamba")
        sys.exit(77)
    subprocess.run(["micromamba", "create", "-qy", "-p", FOLDER / "conda", "--override-channels", "-c", "conda-forge",
                    "oauth2-proxy"], check=True)
    os.environ["PATH"] += f":{FOLDER}/conda/bin"


def test_oauth2_proxy():
    """Only addresses and the refresh interval differ from the manual. Chromium resolves *.localhost by itself."""
    install_oauth2_proxy()
    manual = (Path(__file__).resolve().parents[2] / "docs/IDENTITIES.md").read_text()
    section = manual.split("## People\n")[1].split("\n## ")[0]
    ca, provider, port = Authority(FOLDER), Provider(), PORTS.pop()
    for source, name in zip(ca.issue("DNS:locks.localhost"), ("locks.crt", "locks.key")):
        shutil.copy(source, name)
    Path("client-secret").write_text("secret")
    Path("lockd-certs").symlink_to(cluster.files)
    shutil.copy(cluster.ca, "ca.crt")
    Path("trusted").mkdir()
    shutil.copy(ca.certificate, "trusted")
    os.environ.update(PATH=f"{BUILD}/cli:{os.environ['PATH']}", SSL_CERT_FILE=str(ca.certificate),
                      SSL_CERT_DIR=str(FOLDER / "trusted"))
    for label in SECRETS[1:]:
        lock("merger", label)
    with serve(provider, ca.issue("IP:127.0.0.1")) as provider_port:
        provider.url, url = f"https://127.0.0.1:{provider_port}", f"https://locks.localhost:{port}"
        for printed, local in (("https://sso.example", provider.url), ("https://locks.example", url),
                               ("locks.example", "locks.localhost"), (" :443", f" 127.0.0.1:{port}"),
                               ("refresh 1m", "refresh 2s")):
            section = section.replace(printed, local)
        setup, start = re.findall(r"```sh\n(.*?)```", section, re.S)
        setup += re.search(r"`(lockctl setup hosts .*?)`", section)[1]
        subprocess.run([*cluster.as_user("admin"), "bash", "-ec", setup], check=True, stdout=subprocess.DEVNULL)
        with Instance(BUILD, FOLDER / "web.log", *cluster.gateway_options("web")) as gateway:
            start = start.replace("n1.example:7680", f"127.0.0.1:{gateway.port}").replace("\noauth2", "\nexec oauth2")
            proxy = Server(["bash", "-ec", start], port, FOLDER / "proxy.log")
            open_lock(url)
            revoke_on_page("merger", "first job")
            gateway.await_log("ann@example.com")
            browser.devtools("Network.clearBrowserCookies")
            expect_signed_out("your session at the proxy has ended")
            press("header", "Reload")
            await_shown(".row .name", ["merger"])
            provider.group = "sales"
            expect_signed_out("matches this identity")
            proxy.kill()


run(globals())
