# SPDX-License-Identifier: Apache-2.0
"""A gateway's DNS name changes its address, or cannot be resolved."""
import os
import socket
import threading
from unittest import mock

import lockd
from gateway_fixture import DIRECTORY, LONG_TTL, GatewayTest, cluster
from lockd.core.clock import now
from processes import PATIENCE, eventually


class Names(GatewayTest):
    def setUp(self):
        super().setUp()
        self.server = self.proxy()
        self.url = f"http://gateway.invalid:{self.server.server_port}"
        self.enter(mock.patch.dict(os.environ, LOCKD_ALLOW_PLAINTEXT="1"))
        self.idle_seconds, self.answer = 0, lambda: ["127.0.0.1"]
        self.enter(mock.patch("lockd.web.resolver.now", lambda: now() + self.idle_seconds))
        self.enter(mock.patch("lockd.web.gateways._IDLE_SECONDS", 0))  # each request needs a new connection
        dns = self.enter(mock.patch("lockd.web.resolver._socket"))
        dns.getaddrinfo = lambda _host, port, *_: [(0, 0, 0, "", (address, port)) for address in self.answer()]

    def idle(self, client, answer):
        """A minute passes without a request or a lookup, and then DNS has another answer."""
        eventually(lambda: not client._engine._tasks and client._engine.gateways.all[0].resolver._lookup.done())
        self.idle_seconds, self.answer = self.idle_seconds + 60, answer

    def acquire(self, client):
        return client.acquire_lease(self.name, ttl=LONG_TTL, timeout=PATIENCE)

    def test_the_first_request_after_an_idle_time_goes_to_the_new_address(self):
        successor = self.enter(socket.create_server(("127.0.0.2", self.server.server_port)))
        successor.settimeout(PATIENCE)
        for addresses in ["127.0.0.1"], ["127.0.0.2", "127.0.0.1"]:  # the second makes the client prefer an address
            self.answer = lambda: addresses
            with lockd.Client(self.url) as client:
                self.acquire(client).release(timeout=PATIENCE)
                self.idle(client, lambda: ["127.0.0.2"])
                with client.observe(name := f"later{len(addresses)}"):
                    while name.encode() not in self.enter(successor.accept()[0]).recv(4096):
                        pass
                self.assertFalse(self.server.received(name, "observe"))

    def test_only_holders_use_an_old_address_in_a_dns_outage(self):
        recovery = threading.Event()
        self.addCleanup(recovery.set)
        for outage in mock.Mock(side_effect=socket.gaierror("outage")), lambda: recovery.wait() and []:
            self.answer = lambda: ["127.0.0.1"]
            with lockd.Client(self.url) as client:
                lease = self.acquire(client)
                self.idle(client, outage)
                self.assertRaises(lockd.Deadline, client.acquire_lease, self.name + "/other", timeout=0.5)
                self.assertFalse(self.server.received(self.name + "/other", "acquire"))
                lease.renew(timeout=PATIENCE)
                lease.release(timeout=PATIENCE)
                self.acquire(client).release(timeout=PATIENCE)  # the responses have confirmed the address

    def test_each_client_has_its_own_stable_order_within_the_first_family(self):
        def addresses(client):
            return client._engine.gateways.all[0].resolver.addresses

        firsts, known = set(), ["127.0.0.1", "::1", "127.0.0.2", "127.0.0.3"]
        for _ in range(20):
            self.answer = lambda: known
            with lockd.Client(self.url) as client:
                self.acquire(client).release(timeout=PATIENCE)
                before = addresses(client)
                firsts.add(before[0])
                self.idle(client, lambda: ["127.0.0.4", *reversed(known)])
                self.acquire(client).release(timeout=PATIENCE)
                self.assertEqual([x for x in addresses(client) if x in known], [*before[:3], "::1"])
        self.assertGreater(len(firsts), 1)

    def test_lookups_and_file_reads_need_no_new_thread(self):
        """Python 3.12.2 starts none in an exit handler."""
        token = DIRECTORY / "token-at-exit"
        token.write_text("outdated")
        with lockd.Client(self.url, bearer_token_file=token) as client:
            token.write_text(cluster.bearer_token())
            with mock.patch("lockd.core.green_threads._start_new_thread", side_effect=RuntimeError):
                self.acquire(client).release(timeout=PATIENCE)
