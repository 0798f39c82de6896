# SPDX-License-Identifier: Apache-2.0
"""Which certificates and CAs of an outside issuer raise an alarm, on a node and both gateways."""
import contextlib
import os
import re
import signal
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from fixture import PORTS, SELECTED, fetch, start_cluster, start_redis, start_web
from processes import PATIENCE, GatewayProcess, eventually, run_tests

HOUR, DAY = 3600, 86400


def issue(name: str, ca: str, lifetime_s: int, percent_used: int) -> None:
    """All roots have the same subject, so only their keys tell them apart."""
    begin = time.time() - lifetime_s * percent_used / 100
    dates = [time.strftime("%y%m%d%H%M%SZ", time.gmtime(at)) for at in (begin, begin + lifetime_s)]
    subject, signer = ("root", "-selfsign -extensions root") if name == ca else (name, f"-cert {ca}.crt")
    for command in (f"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout {name}.key "
                    f"-subj /CN={subject} -out csr",
                    f"ca -config ca.cnf -batch -notext {signer} -keyfile {ca}.key -in csr -out {name}.crt "
                    f"-startdate {dates[0]} -enddate {dates[1]}"):
        subprocess.run(["openssl", *command.split()], check=True, capture_output=True)


def bundle(*cas: str) -> None:
    Path("bundle.crt").write_text("".join(Path(f"{ca}.crt").read_text() for ca in cas))


def files(name: str) -> list[str]:
    return ["--tls-ca=bundle.crt", f"--tls-cert={name}.crt", f"--tls-key={name}.key"]


def alarms(metrics: str) -> set[str]:
    samples = re.findall(r'^lockd_tls_(?:warning|expiry)_timestamp_seconds{file="(.*?)".* (\d+)$', metrics, re.M)
    assert samples, metrics
    return {file for file, at in samples if int(at) <= time.time()}


def node_metrics() -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{metrics_port}/metrics", timeout=PATIENCE) as response:
        return str(response.read().decode())


def expect_node(*wanted: str) -> None:
    eventually(lambda: alarms(node_metrics()) == set(wanted), lambda: f"the node has {alarms(node_metrics())}")
    eventually(lambda: ("expire" in str(cluster.attempt("health"))) == bool(wanted), "lockctl health differs")


@contextlib.contextmanager
def gateways(*wanted: str) -> Iterator[list[GatewayProcess]]:
    """Starts both with app.crt, and expects alarms about the `wanted` files."""
    with start_web(*files("app")) as web, start_redis(*files("app"), "--open") as redis:
        for gateway in web, redis:
            assert alarms(fetch(gateway)[1]) == set(wanted), fetch(gateway)[1]
            assert ("expire" in gateway.log.read_text()) == bool(wanted), gateway.log.read_text()
        yield [web, redis]


def test_late_renewals_and_unused_roots() -> None:
    issue("app", "current", HOUR, 90)
    with gateways():
        eventually(lambda: 'file="client-cert"' in node_metrics())
        expect_node()
    assert "expire" not in node.log.read_text()


def test_stopped_renewal() -> None:
    issue("app", "current", HOUR, 96)
    with gateways("tls-cert"):
        expect_node("client-cert")
        issue("app", "current", HOUR, 1)
        expect_node()


def test_root_that_only_a_client_uses() -> None:
    issue("app", "ending", DAY, 1)
    with gateways("tls-ca") as both:
        expect_node("tls-ca")
        issue("app", "current", HOUR, 1)
        eventually(lambda: not any(alarms(fetch(gateway)[1]) for gateway in both))
    node.process.send_signal(signal.SIGHUP)
    expect_node()


def test_root_of_the_node() -> None:
    issue("node", "ending", 900, 1)
    expect_node("tls-ca")
    issue("node", "current", HOUR, 96)
    expect_node("tls-cert")
    issue("node", "current", HOUR, 1)


def test_long_lived_root_may_have_absent_clients() -> None:
    issue("app", "current", HOUR, 1)
    issue("old", "old", 365 * DAY, 99)
    bundle("current", "old")
    with gateways("tls-ca"):
        expect_node("tls-ca")


def test_refused_certificates_are_logged_at_a_limited_rate() -> None:
    issue("late", "current", HOUR, 200)
    for _ in range(20):
        subprocess.run(["openssl", "s_client", "-quiet", "-connect", cluster.endpoints, "-cert", "late.crt", "-key",
                        "late.key"], stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE)
    line = r"closed a client connection: from=127.0.0.1:\d+ reason=.*expired"
    assert len(eventually(lambda: re.findall(line, node.log.read_text()))) < 10


Path("ca.db").touch()
Path("ca.cnf").write_text("[ca]\ndefault_ca=a\n[a]\ndatabase=ca.db\nnew_certs_dir=.\nrand_serial=yes\npolicy=p\n"
                          "default_md=sha256\nunique_subject=no\nx509_extensions=leaf\n[p]\ncommonName=supplied\n"
                          "[root]\nbasicConstraints=critical,CA:TRUE\n"
                          "[leaf]\nextendedKeyUsage=serverAuth,clientAuth\nsubjectAltName=IP:127.0.0.1\n")
ROOTS = {"ancient": (3650 * DAY, 101), "expired": (DAY, 125), "ending": (DAY, 96), "current": (DAY, 50)}
for root, period in ROOTS.items():
    issue(root, root, *period)
bundle(*ROOTS)
issue("node", "current", HOUR, 90)
issue("admin", "current", HOUR, 1)
os.environ.update(LOCKD_TLS_CA="bundle.crt", LOCKD_TLS_CERT="admin.crt", LOCKD_TLS_KEY="admin.key")
metrics_port = PORTS.pop()
cluster = start_cluster("--tls=require", *files("node"), f"--listen-metrics=127.0.0.1:{metrics_port}")
node = cluster.nodes[0]
run_tests(globals(), SELECTED)
