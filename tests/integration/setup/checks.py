# SPDX-License-Identifier: Apache-2.0
"""Compares files and running nodes with the model."""
import functools
import re
import socket
import ssl
import time

import model
import pem
from processes import PATIENCE, eventually

DAY_S = 86400
PLACES = {"node": "nodes/{}/node", "gateway": "gateways/{}/gateway", "host": "root-access/{}/host",
          "user": "users/{}/user"}


def expect(what, actual, expected):
    assert actual == expected, f"{what}: found {actual}, but the model has {expected}"


class Observer:
    """Learns the real key, token, CA or certificate for each one of the model, and keeps every key and certificate."""

    def __init__(self, archive):
        self.archive = archive
        self.start = time.time()
        self.real, self.modelled = {}, {}
        self.clients = {}  # certificate of the model -> the real one that its holder presents to a node

    def identify(self, what, number, value):
        assert self.real.setdefault(number, value) == value, f"{what} has changed, or is not the expected one"
        assert self.modelled.setdefault(value, number) == number, f"{what} is an earlier one"

    def check_expiry(self, what, certificate, expires):
        days = (certificate.not_after - self.start) / DAY_S
        assert abs(days - expires) < 0.5, f"{what} expires on day {days:.1f}, but in the model on day {expires:.1f}"

    def check_holder(self, stem, expected):
        """Checks STEM.crt and STEM.key."""
        path, key = stem.with_name(f"{stem.name}.crt"), stem.with_name(f"{stem.name}.key").read_text()
        actual = client = pem.certificates(path)[0]
        expect(f"the names in {path}", actual.names, expected.names)
        self.check_expiry(path, actual, expected.expires)
        self.identify(f"the key of {path}", expected.key, actual.public_key)
        self.identify(f"the issuer of {path}", expected.ca, actual.issuer)
        self.identify(path, expected.number, actual)
        if model.kind(expected.holder) == "gateway":
            path = stem.with_name("gateway-client.crt")
            client = pem.certificates(path)[0]
            self.check_expiry(path, client, expected.expires)
            self.identify(path, (expected.number, "client"), client)
        for each in actual, client:
            expect(f"the principal of {path}", each.principal, expected.holder)
            assert pem.is_key_of(key, each.public_key), f"{path} is not for the key beside it"
        if expected not in self.clients:
            self.clients[expected] = client
            (self.archive / f"{expected.number}.pem").write_text(path.read_text() + key)

    def check_trust(self, place, directory):
        """Checks ca.crt and ca.crl."""
        cas = pem.certificates(place / "ca.crt")
        unknown = directory.trusted() - self.real.keys()
        for ca in cas:
            if ca.subject not in self.modelled and unknown:
                self.identify("the new CA", unknown.pop(), ca.subject)
        expect(f"the CAs in {place}", {self.modelled.get(ca.subject) for ca in cas}, directory.trusted())
        for ca in cas:
            self.check_expiry(place / "ca.crt", ca, directory.ca_expires[self.modelled[ca.subject]])
        serials = pem.revoked_serials((place / "ca.crl").read_text())
        trusted = directory.trusted()
        wrong = [each for each, client in self.clients.items() if each.ca in trusted and each.expires > directory.now
                 for real in {client, self.real[each.number]}
                 if (real.serial in serials) != (each in directory.revoked)]
        assert not wrong, f"{place}/ca.crl wrongly lists or omits {wrong}"

    def check_gateway(self, place, directory, host):
        users = {holder[5:]: holder for holder in directory.gateway_users()}
        expect(f"the keys in {place}", {path.name for path in place.glob("*.key")},
               {"gateway.key", *(f"user-{name}.key" for name in users)})
        tokens = dict(re.findall(r"^user = (\S+) (\S+)", (place / "users").read_text(), re.MULTILINE))
        expect(f"the users in {place}/users", set(tokens), set(users))
        for name, holder in users.items():
            self.identify(f"the token of {name} in {place}", directory.token(holder), tokens[name])
            self.check_holder(place / f"user-{name}", directory.latest[holder])
        self.check_holder(place / "gateway", directory.latest[f"gateway:{host}"])
        self.check_trust(place, directory)

    def check_host(self, place, node_place, directory, host):
        """Checks hosts/HOST, or /etc/lockd on that host."""
        node, _, root = model.holders_of(host)
        self.identify(node_place / "node.crt", directory.latest[node].number,
                      pem.certificates(node_place / "node.crt")[0])
        self.check_trust(node_place, directory)
        settings = (node_place / "lockd.conf").read_text()
        expect(f"the peers in {node_place}", sorted(re.findall(r"^peer = \d+ (\w+)", settings, re.MULTILINE)),
               directory.active_hosts())
        expect(f"metrics in {node_place}", "\nlisten-metrics" in settings,
               bool(directory.choice(model.CLUSTER, "metrics")))
        for gateway in "web", "redis":
            self.check_gateway(place / gateway, directory, host)
        expect(f"whether {place}/host has a key", (place / "host/host.key").exists(), directory.is_active(root))
        if directory.is_active(root):
            self.check_holder(place / "host/host", directory.latest[root])
            self.check_trust(place / "host", directory)

    def check_directory(self, path, directory, listing):
        """`listing` is the output of `cert ls --json`."""
        rows = {row["holder"]: row for row in listing["certificates"]}
        expect("the holders in cert ls", sorted(rows), sorted(directory.latest))
        for holder, expected in directory.latest.items():
            expect(f"the state of {holder} in cert ls", rows[holder]["state"], directory.state(holder))
            stem = path / PLACES[model.kind(holder)].format(holder.partition(":")[2])
            if not directory.is_active(holder):
                assert not stem.parent.exists(), f"{stem.parent} remains after the revocation"
                continue
            self.check_holder(stem, expected)
            actual, row = self.real[expected.number], rows[holder]
            expect(f"cert ls for {holder}",
                   (int(row["serial"], 16), row["until"], set(row["hosts"].split(",") if row["hosts"] else [])),
                   (actual.serial, time.strftime("%F", time.gmtime(actual.not_after)), actual.names))
            if model.kind(holder) == "user":
                token = stem.with_name("token")
                expect(f"whether {token} exists", token.exists(), bool(directory.token(holder)))
                if token.exists():
                    self.identify(token, directory.token(holder), token.read_text().strip())
            self.check_trust(stem.parent, directory)
        for host in directory.active_hosts():
            place = path / "hosts" / host
            self.check_holder(place / "node/node", directory.latest[model.holders_of(host)[0]])
            self.check_host(place, place / "node", directory, host)
        expect("whether prometheus.yml exists", (path / "prometheus.yml").exists(),
               bool(directory.choice(model.CLUSTER, "metrics")))

    @functools.cache
    def context(self, certificate):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(self.archive / f"{certificate.number}.pem")
        return context

    def handshake(self, address, certificate):
        """Returns whether the node admits the client, and the node's certificate; or None without a clear answer."""
        context = self.context(certificate)
        try:
            with context.wrap_socket(socket.create_connection((address, 7600), PATIENCE)) as connection:
                served = connection.getpeercert(binary_form=True)
                try:
                    connection.sendall(b"not a lockd frame")  # makes the node close the connection
                    connection.recv(1)
                except OSError as error:
                    if "ALERT" in str(error):
                        return False, served
                # A node sends a session ticket only after it has verified the client.
                return (True, served) if connection.session and connection.session.has_ticket else None
        except OSError:
            return None

    def check_admission(self, name, address, host, now, revoked_anywhere):
        """Tries every certificate that has existed. A node that has lost contact may have received more CRLs."""
        served = self.real[host.files.latest[model.holders_of(name)[0]].number].der
        for certificate in self.clients:
            admits = host.admits(certificate, now)
            if not (admits and certificate in revoked_anywhere):
                eventually(lambda: self.handshake(address, certificate) == (admits, served),
                           f"{name} does not {'admit' if admits else 'refuse'} {certificate}, or serves another "
                           "certificate than the installed one")
