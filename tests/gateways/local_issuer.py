# SPDX-License-Identifier: Apache-2.0
"""An OpenID issuer on a loopback address, and the environment of the gateways that fetch its keys."""
import contextlib
import http.server
import json
import os
import re
import socket
import ssl
import threading

from fixture import FOLDER
from identities import Authority, SigningKey, key_set

DISCOVERY, KEYS = "/.well-known/openid-configuration", "/keys"
STATE = FOLDER / "state"
AUTHORITY = Authority(FOLDER)

for variable in [name for name in os.environ if re.fullmatch("(?i).*_proxy|SSL_CERT_DIR|KUBERNETES_.*", name)]:
    del os.environ[variable]
os.environ.update(SSL_CERT_FILE=str(AUTHORITY.certificate), STATE_DIRECTORY=str(STATE))


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Authorization"]))
        answer = self.server.answers.get(self.path, "")
        with contextlib.suppress(OSError):
            answer(self) if callable(answer) else self.reply(200 if answer else 404, answer)

    def reply(self, status, text, **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(text), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class Issuer(http.server.ThreadingHTTPServer):
    """`answers` maps a path to a text, or to a function of the handler. `requests` has each path with its
    Authorization header. While `is_down`, it closes every connection."""

    def __init__(self, authority=AUTHORITY, address="127.0.0.1"):
        self.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        super().__init__((address, 0), Handler)
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(*authority.issue(f"IP:{address}"))
        self.port, self.is_down, self.requests = self.server_address[1], False, []
        self.url = f"https://{f'[{address}]' if ':' in address else address}:{self.port}"
        self.answers = {}
        self.describe()
        self.replace_key()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError):
            if not self.is_down:
                with self._tls.wrap_socket(request, server_side=True) as connection:
                    super().finish_request(connection, client_address)

    def describe(self, **members):
        self.answers[DISCOVERY] = json.dumps({"issuer": self.url, "jwks_uri": self.url + KEYS, **members})

    def replace_key(self):
        self.key = SigningKey(FOLDER)
        self.answers[KEYS] = key_set(self.key)

    def token(self, key=None, **options):
        return (key or self.key).token("repo:acme/app", **{"iss": self.url, **options})

    def count(self, path=KEYS):
        return sum(each == path for each, _ in self.requests)

    def lines(self, name="ci"):
        return f"issuer = {name} {self.url} -", f"jwt = app {name} repo:*"
