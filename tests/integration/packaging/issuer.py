#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""issuer.py DIRECTORY: serves https://issuer.test on 127.0.0.1:443, so it needs a network namespace of its own.

It writes its CA to DIRECTORY/ca.crt and, once it listens, a token of the subject `job` to DIRECTORY/token.
"""
import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from identities import ISSUER, Authority, SigningKey, key_set, replace

directory = Path(sys.argv[1])
key, authority = SigningKey(directory), Authority(directory)
documents = {"/.well-known/openid-configuration": json.dumps({"issuer": ISSUER, "jwks_uri": f"{ISSUER}/keys"}),
             "/keys": key_set(key)}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        body = documents[self.path].encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(*authority.issue("DNS:issuer.test"))
server = ThreadingHTTPServer(("127.0.0.1", 443), Handler)
server.socket = tls.wrap_socket(server.socket, server_side=True)
replace(directory / "ca.crt", authority.certificate.read_bytes())
replace(directory / "token", key.token("job"))
server.serve_forever()
