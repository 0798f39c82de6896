# SPDX-License-Identifier: Apache-2.0
"""Compares lockctl with curl for URLs, responses, proxy variables and trust stores."""
import dataclasses
import re
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from fixture import FOLDER
from identities import Authority, openssl
from tunnel_fixture import LOCKCTL, PATIENT, Client, Gateway, start_cluster
from tunnel_intermediaries import Ingress, Proxy

HINTS = b"HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n"
NAMES = "DNS:locks.corp.test,DNS:localhost,IP:127.0.0.1,IP:::1"


@dataclasses.dataclass
class Case:
    """In `url` and `variables`, {port} is the port of the ingress and {proxy} is the address of the proxy."""
    name: str
    url: str = "https://127.0.0.1:{port}"
    variables: dict[str, object] = dataclasses.field(default_factory=dict)
    edit: Callable[[bytes], bytes] = bytes
    edit_connect: Callable[[bytes], bytes] = bytes
    works: bool = True
    differs: bool = False  # lockd_open(3) documents the difference


def proxied(name: str, url: str = "https://locks.corp.test", **more: Any) -> Case:
    return Case(name, url, {"HTTPS_PROXY": "{proxy}"}, **more)


def bypassed(variable: str, value: str) -> Case:
    return Case(f"{variable}={value}", "https://localhost:{port}", {"HTTPS_PROXY": "{proxy}", variable: value})


def trusting(name: str, file: list[str | Path], directory: list[Path], **more: Any) -> Case:
    """The file has these texts and files. The hashed directory has the first certificate of each of its files."""
    folder = Path(tempfile.mkdtemp(dir=FOLDER))
    (folder / "bundle").write_text("".join(each if isinstance(each, str) else each.read_text() for each in file))
    for i, each in enumerate(directory):
        openssl("x509", "-in", each, "-out", folder / f"{i}.pem")
    openssl("rehash", folder)
    return Case(name, variables={"SSL_CERT_FILE": folder / "bundle", "SSL_CERT_DIR": folder}, **more)


def list_cases() -> list[Case]:
    ours, other = root.certificate, Authority(FOLDER).certificate
    expired = Authority(FOLDER, seconds=-30, subject=root.subject, key=root.key).certificate
    namesake = Authority(FOLDER, subject=root.subject).certificate
    leaf = openssl("x509", "-in", credential[0]).decode()
    return [
        Case("upper-case scheme and host", "HTTPS://LOCALHOST:{port}"),
        Case("fragment", "https://127.0.0.1:{port}/#/locks?name=a"),
        Case("query", "https://127.0.0.1:{port}/?a=b", differs=True),
        Case("user", "https://ann@127.0.0.1:{port}", differs=True),
        proxied("no port"),
        proxied("default port", "https://locks.corp.test:443/"),
        proxied("final dot", "https://locks.corp.test."),
        proxied("IPv6", "https://[::1]:8443"),
        proxied("wrong name", "https://other.corp.test", works=False),

        Case("interim responses", edit=lambda head: b"HTTP/1.1 100 Continue\r\n\r\n" + HINTS + head),
        Case("lower-case headers", edit=lambda head: re.sub(rb"\n[\w-]+:", lambda name: name[0].lower(), head)),
        Case("no spaces", edit=lambda head: head.replace(b": ", b":")),
        Case("more spaces", edit=lambda head: re.sub(rb": (.*)\r", rb":\t \1 \t\r", head)),
        Case("folded headers", edit=lambda head: re.sub(rb"(Sec-[\w-]+:) ", rb"\1\r\n ", head)),
        Case("bare LF", edit=lambda head: head.replace(b"\r\n", b"\n")),
        Case("no reason", edit=lambda head: head[:12] + head[head.index(b"\r"):]),
        Case("large cookie", edit=lambda head: head[:-2] + b"Set-Cookie: a=" + b"x" * 8000 + b"\r\n\r\n"),
        proxied("CONNECT with bare LF", edit_connect=lambda _: b"HTTP/1.0 200 OK\n\n"),
        proxied("CONNECT with 204", edit_connect=lambda _: b"HTTP/1.1 204 OK\r\n\r\n"),
        proxied("CONNECT with a length", edit_connect=lambda _: b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"),

        Case("proxy as a URL", variables={"https_proxy": "HTTP://ann:p%40ss@{proxy}/"}),
        Case("empty https_proxy", variables={"https_proxy": "", "HTTPS_PROXY": "{proxy}"}),
        Case("http_proxy", variables={"http_proxy": "{proxy}"}),
        Case("ALL_PROXY", variables={"ALL_PROXY": "{proxy}"}, differs=True),
        *(bypassed("NO_PROXY", value) for value in ("*", "a.test, LOCALHOST", ".localhost", "localhost.", "host")),
        bypassed("no_proxy", "localhost"),

        trusting("root in the file", ["# Company\n", other, ours], []),
        trusting("root in the directory", [other], [ours]),
        trusting("CRLF", [ours.read_text().replace("\n", "\r\n")], []),
        trusting("only the issuing CA", [issuing.certificate], []),
        trusting("only the server's certificate", [leaf], []),
        trusting("issuing CA in the directory", [ours], [issuing.certificate]),
        trusting("expired root in the directory", [ours], [expired]),
        trusting("expired root first in the file", [expired, ours], []),
        trusting("root of the same name in the directory", [ours], [namesake]),
        trusting("only the expired root", [expired], [expired], works=False),
        trusting("only other roots", [other], [namesake], works=False),
    ]


def observe(case: Case, program: str) -> tuple[object, ...] | None:
    """Returns whether the request went through the proxy, its TLS server name and its Host, or None after a failure."""
    with Ingress(web.port, credential) as ingress, Proxy(ingress.server_address[1]) as proxy:
        ingress.edit, proxy.edit, port = case.edit, case.edit_connect, ingress.server_address[1]
        given = {"LOCKD_ENDPOINTS": case.url, "SSL_CERT_FILE": root.certificate, **case.variables}
        client = Client({name: str(value).format(port=port, proxy=proxy.address) for name, value in given.items()})
        variables = client.environment
        if program == "curl":
            # Some versions of curl read only one of the two variables.
            directory = ["--capath", variables["SSL_CERT_DIR"]] if "SSL_CERT_DIR" in variables else []
            result = client.run("curl", "-qgsS", "--cacert", variables["SSL_CERT_FILE"], *directory,
                                variables["LOCKD_ENDPOINTS"])
        else:
            result = client.run(LOCKCTL, PATIENT if case.works else "--timeout=1s", "ls")
        if result.returncode != 0:
            print(f"{case.name}: {result.stderr.strip()}", flush=True)
            return None
        host = re.search(r"\nHost: (.*?)\.?\r", ingress.requests[0])[1].replace(str(port), "PORT")
        return bool(proxy.requests), (ingress.server_names[0] or "").lower(), host.lower()


cluster, root = start_cluster(), Authority(FOLDER)
issuing = Authority(FOLDER, root)
credential = issuing.issue(NAMES)
faults = []
with Gateway(cluster, "--host=locks.corp.test", https=False) as web:
    for case in list_cases():
        expected, got = observe(case, "curl"), observe(case, "lockctl")
        if bool(expected) != case.works or (expected != got) != case.differs:
            faults.append(f"{case.name}: curl {expected}, lockctl {got}")
assert not faults, "\n".join(faults)
