# SPDX-License-Identifier: Apache-2.0
"""A node and both gateways judge one table of clients' certificate chains."""
import contextlib
import re
import signal
import socket
import ssl
import tempfile
from pathlib import Path

from fixture import BUILD, FOLDER, PORTS, SELECTED, start_redis, start_web
from harness import receive
from identities import Authority, openssl, replace
from processes import PATIENCE, eventually, run_tests
from resp import Connection
from secured import SecuredCluster

NAME = "spiffe://corp/ns/pay/api"
AS_COMMON_NAME = "/CN=" + NAME.replace("/", r"\/")
ACCEPTED = "accepted"
ONLY_PARTNER = "2.5.29.30=critical,DER:301aa0183016a41430123110300e060355040a0c07706172746e6572"  # permits O=partner
UNKNOWN = "1.3.6.1.4.1.32473.1=critical,DER:0500"


def sub_ca(*extensions, parent=None, **options):
    return Authority(FOLDER, parent or root, extensions=extensions, **options)


def client(ca, names=f"URI:{NAME}", usage="clientAuth", **options):
    return ca.issue(names, usage=usage, **options)


def blocks(path):
    return re.findall("-----BEGIN.*?-----END.*?\n", path.read_text(), re.DOTALL)


def write(text):
    with tempfile.NamedTemporaryFile("w", dir=FOLDER, delete=False) as file:
        file.write(text)
    return Path(file.name)


def sending(files, *cas):
    """Replaces the CAs that the client sends."""
    return write("".join(blocks(path)[0] for path in (files[0], *(ca.certificate for ca in cas)))), files[1]


def listed(ca):
    trusted.append(blocks(ca.certificate)[0])
    return ca


def new_key(*options):
    return write(openssl("genpkey", *options).decode())


def nested(depth):
    return sub_ca(parent=nested(depth - 1)) if depth else root


def make_table():
    """Maps a description to the client's files, and to the gateways' verdict. Adds to `trusted` and `crls`."""
    upper, revoked, expired, issuing = sub_ca(), sub_ca(), sub_ca(seconds=-30), listed(sub_ca())
    lower, foreign, listed_revoked = sub_ca(parent=upper), Authority(FOLDER), listed(sub_ca())
    renewed = sub_ca(subject=expired.subject, key=expired.key)
    cross_signed = sub_ca(subject=foreign.subject, key=foreign.key)
    staging = sub_ca("nameConstraints=critical,permitted;URI:staging")
    corp = sub_ca("nameConstraints=critical,permitted;URI:corp")
    not_staging = sub_ca("nameConstraints=critical,excluded;URI:staging")
    not_corp = sub_ca("nameConstraints=critical,excluded;URI:corp")
    partner, servers, last = sub_ca(ONLY_PARTNER), "extendedKeyUsage=serverAuth", "basicConstraints=CA:TRUE,pathlen:0"
    stolen, stolen_below, revoked_below = client(root), client(issuing), sub_ca(parent=issuing)
    weak = new_key("-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:1024")
    crls.append(root.revoke(stolen[0], revoked.certificate, listed_revoked.certificate))
    crls.append(issuing.revoke(stolen_below[0], revoked_below.certificate))
    verdicts = {
        ACCEPTED: {
            "the root": client(root),
            "two intermediates": client(lower),
            "intermediates in reverse order": sending(client(lower), upper, lower),
            "unrelated and repeated certificates": sending(client(lower), foreign, lower, lower, upper, root),
            "an unrelated revoked CA": sending(client(upper), upper, revoked),
            "an intermediate in the CA file": sending(client(issuing)),
            "an intermediate in the CA file without its root": client(listed(sub_ca(parent=Authority(FOLDER)))),
            "an expired intermediate before its renewal": sending(client(expired), expired, renewed),
            "a cross-signed root": sending(client(foreign), cross_signed),
            "a permitted URI": client(corp),
            "a permitted URI as the common name": client(corp, "DNS:api", subject=AS_COMMON_NAME),
            "a URI as the common name, without constraints": client(upper, "DNS:api", subject=AS_COMMON_NAME),
            "a URI that is not excluded": client(not_staging),
            "a permitted directory name": client(partner, subject="/O=partner/CN=api"),
            "a CA for clients": client(sub_ca("extendedKeyUsage=clientAuth")),
            "a path of the permitted length": client(sub_ca(last)),
            "an RSA key": client(root, key=new_key("-algorithm", "RSA")),
            "an Ed25519 key": client(root, key=new_key("-algorithm", "ED25519")),
            "ten certificates": client(deep := nested(8))},
        "may not issue": {
            "a URI that is not permitted": client(staging),
            "a URI that a higher CA does not permit": client(sub_ca(parent=staging)),
            "a URI that a CA in the CA file does not permit": client(
                listed(sub_ca("nameConstraints=critical,permitted;URI:staging"))),
            "a URI as the common name that is not permitted": client(staging, "DNS:api", subject=AS_COMMON_NAME),
            "an excluded URI": client(not_corp),
            "an excluded URI as the common name": client(sub_ca(parent=not_corp), "DNS:api", subject=AS_COMMON_NAME),
            "a directory name that is not permitted": client(partner),
            "a DNS name that is not permitted": client(sub_ca("nameConstraints=critical,permitted;DNS:staging.test"),
                                                       f"URI:{NAME},DNS:api.corp.test")},
        "exclude clients": {
            "a CA for servers": client(sub_ca(servers)),
            "a CA for servers in the CA file": client(listed(sub_ca(servers)))},
        "revoked": {
            "a revoked certificate": stolen,
            "a certificate that an intermediate has revoked": stolen_below,
            "a revoked intermediate": client(revoked),
            "a revoked higher intermediate": client(sub_ca(parent=revoked)),
            "an intermediate that an intermediate has revoked": client(revoked_below),
            "a revoked intermediate in the CA file": sending(client(listed_revoked)),
            "an intermediate in the CA file below a revoked one": sending(
                client(listed(sub_ca(parent=listed_revoked))))},
        "has expired": {
            "an expired certificate": client(root, seconds=-30),
            "an expired intermediate": client(expired),
            "an expired intermediate in the CA file": sending(client(listed(sub_ca(seconds=-30)))),
            "an expired root": client(listed(Authority(FOLDER, seconds=-30)))},
        "not valid yet": {
            "a future certificate": client(root, begin=3000),
            "a future intermediate": client(sub_ca(begin=3000))},
        "weak": {
            "a short key": client(root, key=weak),
            "a CA with a short key": client(sub_ca(key=weak)),
            "a signature with SHA-1": client(root, digest="sha1")},
        "no trusted CA": {
            "another root": sending(client(foreign), foreign),
            "another root with a trusted name": client(Authority(FOLDER, subject=root.subject)),
            "a missing intermediate": sending(client(lower), lower),
            "a self-signed certificate": client(root, self_signed=True)},
        "chain is invalid": {
            "a path that is too long": client(sub_ca(parent=sub_ca(last))),
            "an issuer that is not a CA": client(sub_ca("basicConstraints=CA:FALSE")),
            "an issuer that may not sign certificates": client(sub_ca("keyUsage=cRLSign")),
            "an unknown critical extension": client(root, extensions=[UNKNOWN]),
            "a CA with an unknown critical extension": client(sub_ca(UNKNOWN))},
        "more than 10 certificates": {
            "eleven certificates": client(sub_ca(parent=deep))}}
    return {what: (files, verdict) for verdict, rows in verdicts.items() for what, files in rows.items()}


class CompanyCluster(SecuredCluster):
    def node_options(self, node):
        replace("node-cas", self.ca.read_text() + "".join(trusted))
        replace("node-crls", "".join(crls))
        return [*super().node_options(node), f"--tls-ca={FOLDER}/node-cas", f"--tls-crl={FOLDER}/node-crls"]


def context(files):
    tls = ssl.create_default_context(cafile=cluster.ca)
    tls.set_ciphers("DEFAULT:@SECLEVEL=0")
    tls.load_cert_chain(*files)
    return tls


def connect(port, tls, session=None):
    return tls.wrap_socket(socket.create_connection(("127.0.0.1", port), PATIENCE), server_hostname="127.0.0.1",
                           session=session)


def node_accepts(files):
    """After the client's part of the handshake, a node sends either a session ticket or an alert."""
    def has_ticket():
        with contextlib.suppress(ssl.SSLWantReadError):
            assert connection.recv(1), "the node has closed the connection without an alert"
        return connection.session.has_ticket

    with connect(cluster.nodes[0].port, context(files)) as connection:
        connection.setblocking(False)
        try:
            return eventually(has_ticket, interval=0.002)
        except ssl.SSLError as error:
            assert "ALERT" in error.reason, error
            return False


def ask_web(web, connection):
    document = receive(web.send("GET /v1/visitor HTTP/1.1", on=connection))[1]
    return ACCEPTED if document.get("name") == "app" else str(document)


def ask_gateways(web, redis, files):
    with connect(web.port, context(files)) as https, Connection(redis.port, context(files)) as connection:
        return {"lockd-web": ask_web(web, https), "lockd-redis": connection("GET", "key") or ACCEPTED}


@contextlib.contextmanager
def gateways(cas, lists):
    def options(kind, prefix):
        return [*(each for each in cluster.gateway_options(kind) if not each.startswith("--users")),
                "--users=users", f"--{prefix}-ca=cas", f"--{prefix}-crl=crls"]

    replace("cas", cas)
    replace("crls", lists)
    replace("users", f"user = app - {app}/user.crt {app}/user.key\ncertificate = app spiffe://corp/ns/pay/*\n")
    with start_web(*options("web", "https")) as web, start_redis(*options("redis", "server")) as redis:
        yield web, redis


def expect(web, redis, files, verdict):
    answers = ask_gateways(web, redis, files)
    assert all(verdict in answer for answer in answers.values()), (verdict, answers)


def test_table():
    faults = []
    with gateways("".join(trusted), "".join(crls)) as (web, redis):
        for what, (files, verdict) in table.items():
            if node_accepts(files) != (verdict == ACCEPTED):
                faults.append(f"{what}: lockd: {'refused' if verdict == ACCEPTED else ACCEPTED}")
            faults += [f"{what}: {program}: {answer}" for program, answer in ask_gateways(web, redis, files).items()
                       if verdict not in answer]
    assert not faults, "\n".join(["wrong verdicts:", *faults])


def test_files_that_only_gateways_load():
    """The files contain a client's own certificate and CRLs of other CAs, and are saved as on Windows."""
    pinned, sent, unlisted_root = client(root, self_signed=True), sub_ca(), Authority(FOLDER)
    anchor, successor = sub_ca(parent=unlisted_root), Authority(FOLDER, subject=root.subject)
    stolen, before_new_key = client(sent), client(root)
    cas = [blocks(path)[0] for path in (root.certificate, successor.certificate, anchor.certificate, pinned[0])]
    lists = sent.revoke(stolen[0]) + unlisted_root.revoke(anchor.certificate) + successor.revoke(before_new_key[0])
    with gateways(*(text.replace("\n", "\r\n").encode("utf-8-sig") for text in ("".join(cas), lists))) as both:
        for files in pinned, client(sent), client(successor):
            expect(*both, files, ACCEPTED)
        for files in stolen, client(anchor), before_new_key:
            expect(*both, files, "revoked")


def test_listed_key_needs_no_usage_but_a_valid_chain():
    with gateways(root.certificate.read_text(), root.revoke()) as (web, redis):
        expect(web, redis, client(root, "DNS:app", usage=None, key=app / "user.key"), ACCEPTED)
        for ca, usage in (root, "serverAuth"), (sub_ca("extendedKeyUsage=serverAuth"), "clientAuth"):
            expect(web, redis, client(ca, "DNS:app", usage=usage, key=app / "user.key"), "exclude clients")


def test_new_limit_applies_to_open_connections_and_old_sessions():
    ca = Authority(FOLDER)
    limited = Authority(FOLDER, subject=ca.subject, key=ca.key, extensions=["nameConstraints=permitted;URI:staging"])
    tls = context(client(ca))
    with gateways(ca.certificate.read_text(), ca.revoke()) as (web, redis), connect(web.port, tls) as https, \
            Connection(redis.port, tls) as connection:
        assert ask_web(web, https) == ACCEPTED and connection("GET", "key") is None
        session = https.session
        replace("cas", limited.certificate.read_text())
        for gateway in web, redis:
            gateway.process.send_signal(signal.SIGHUP)
            gateway.await_log("reloaded users and")
        assert "may not issue" in ask_web(web, https) and "may not issue" in connection("GET", "key")
        with connect(web.port, tls, session) as resumed:
            assert "may not issue" in ask_web(web, resumed)


root, trusted, crls = Authority(FOLDER), [], []
listed(root)
table = make_table()
cluster = CompanyCluster(BUILD, FOLDER, PORTS, 1)
app = cluster.files / "users/app"
run_tests(globals(), SELECTED)
