# SPDX-License-Identifier: Apache-2.0
"""The path of a tunnel to lockd-web: HTTPS_PROXY, nginx, and the verification of the server."""
from pathlib import Path

from fixture import FOLDER, SELECTED, await_metric
from identities import Authority, openssl, replace
from processes import run_tests
from tunnel_fixture import JOB, KEY, Client, Gateway, expect_errors, expect_watching, nginx, start_cluster
from tunnel_intermediaries import Proxy


def serving(credential):
    return f"--https-cert={credential[0]}", f"--https-key={credential[1]}"


def test_https_proxy():
    with Gateway(cluster) as web:
        with Proxy(web.port) as proxy:
            address, requests = proxy.address, proxy.requests
            for listed in "*", "127.0.0.1", "example.test, 127.0.0.0/8":
                Client(web.settings, HTTPS_PROXY=address, NO_PROXY=listed)("ls")
            assert not requests, requests
            for name in "HTTPS_PROXY", "https_proxy":
                Client(web.settings, **{name: f"http://{address}"}, NO_PROXY="example.test")("lock", "a", "--", "true")
                assert requests[0].startswith(f"CONNECT 127.0.0.1:{web.port} HTTP/1.1\r\n"), requests
                assert "Authorization" not in "".join(requests), requests
                requests.clear()
        with Proxy(web.port, b"ann:p@ss") as proxy:
            address = proxy.address
            Client(web.settings, HTTPS_PROXY=f"http://ann:p%40ss@{address}/")("ls")
            refusal = f'the proxy {address} answered "HTTP/1.1 407'
            expect_errors((Client(web.settings, HTTPS_PROXY=address), refusal),
                          (Client(web.settings, HTTPS_PROXY=f"ann:wrong@{address}"), refusal),
                          (Client(web.settings, HTTPS_PROXY=f"socks5://{address}"), "HTTPS_PROXY: expected"))


def test_nginx_with_a_prefix_a_wildcard_and_tls_1_2():
    def edit(text):
        return text.replace(" TLSv1.3", "").replace("location = /v1/tunnel {", "location = /locks/v1/tunnel {"
                                                    "rewrite ^/locks(.*) $1 break;")

    with Gateway(cluster, "--host=locks.corp.test", https=False) as web, \
            nginx([web], root.issue("DNS:*.corp.test"), edit) as port, Proxy(port) as proxy:
        settings = {"HTTPS_PROXY": proxy.address, "LOCKD_TLS_CA": root.certificate}
        Client(settings, LOCKD_ENDPOINTS="https://locks.corp.test/locks/")("lock", "a", "--", "true")
        large = KEY.token(JOB, padding="x" * 11900)
        assert 16000 < len(large) <= 16384
        Client(settings, large, LOCKD_ENDPOINTS="https://locks.corp.test/locks")("lock", "a", "--", "true")
        assert proxy.requests[0].startswith("CONNECT locks.corp.test:443 "), proxy.requests
        expect_errors((Client(settings, LOCKD_ENDPOINTS="https://locks.corp.test"), "404 Not Found"),
                      *((Client(settings, LOCKD_ENDPOINTS=f"https://{host}/locks"), "mismatch")
                        for host in ("corp.test", "a.locks.corp.test", "127.0.0.1")))


def test_proxy_that_drops_the_upgrade():
    def edit(text):
        return text.replace("proxy_set_header Upgrade $http_upgrade;", "")

    with Gateway(cluster, https=False) as web, nginx([web], local, edit) as port:
        client = Client({"LOCKD_ENDPOINTS": f"https://127.0.0.1:{port}", "LOCKD_TLS_CA": root.certificate})
        expect_errors((client, "every proxy must pass the headers Upgrade and Connection"))


def test_system_cas():
    Path("hashed").mkdir()
    Path("hashed/root.pem").write_text(root.certificate.read_text())
    openssl("rehash", "hashed")
    with Gateway(cluster, *serving(Authority(FOLDER, root).issue("IP:127.0.0.1"))) as web, \
            Gateway(cluster, *serving(root.issue("DNS:other.test"))) as misnamed:
        settings = {"LOCKD_ENDPOINTS": web.url}
        Client(settings, SSL_CERT_FILE=root.certificate)("ls")
        Client(settings, SSL_CERT_DIR="hashed")("ls")
        expect_errors((Client(settings), "set LOCKD_TLS_CA"),
                      (Client(web.settings, SSL_CERT_FILE=root.certificate), "set LOCKD_TLS_CA"),
                      (Client({"LOCKD_ENDPOINTS": misnamed.url}, SSL_CERT_FILE=root.certificate), "mismatch"))


def test_ca_and_crl_are_reloaded():
    successor = Authority(FOLDER)
    renewed = successor.issue("IP:127.0.0.1")
    replace("ca", root.certificate.read_text())
    replace("crl", root.revoke())
    with Gateway(cluster, *serving(local)) as web:
        client = Client(web.settings, LOCKD_TLS_CA="ca", LOCKD_TLS_CRL="crl")
        watch = client.start("watch")
        expect_watching(cluster, watch)
        replace("ca", root.certificate.read_text() + successor.certificate.read_text())
        replace("crl", root.revoke() + successor.revoke())
        web.stop()
        web.start(*serving(renewed))
        expect_watching(cluster, watch)

        replace("crl", root.revoke() + successor.revoke(renewed[0]))
        await_metric(web, 'limit_used{limit="tunnels"}', 0)
        expect_errors((client, "revoked"))
        watch.kill()


cluster, root = start_cluster(), Authority(FOLDER)
local = root.issue("IP:127.0.0.1")
run_tests(globals(), SELECTED)
