# SPDX-License-Identifier: Apache-2.0
"""The calls and rules over HTTP that the conformance suite does not reach."""
import asyncio
import logging
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import lockd
import lockd.aio
from gateway_fixture import LONG_TTL, GatewayTest, cluster
from processes import PATIENCE, eventually


class LeasesByName(GatewayTest):
    def test_another_client_changes_and_releases_a_lease(self):
        first = self.client.acquire_lease(self.name, "one", ttl=LONG_TTL, label="job")
        self.assertTrue(LONG_TTL / 2 < first.remaining < first.ttl == LONG_TTL)
        with lockd.Client() as other, other.lease(self.name, first.token) as lease:
            lease.renew(ttl=200, value="two")
            self.assertTrue(100 < lease.remaining < lease.ttl == 200)
            first.renew(value="")
            holder = self.holder()
            self.assertEqual((holder.token, holder.value, holder.label, first.ttl), (first.token, "", "job", 200))
        self.assertIsNone(self.holder())
        self.assertRaises(lockd.NotHolder, first.renew)
        self.assertEqual(first.remaining, 0)

    def test_a_failed_shortening_shortens_the_remaining_time(self):
        client = self.enter(lockd.Client(self.proxy(renew=lambda x: x.hang()).url))
        lease = client.acquire_lease(self.name, ttl=LONG_TTL)
        self.assertRaises(lockd.Deadline, lease.renew, ttl=10, timeout=0.1)
        self.assertLessEqual(lease.remaining, 5)

    def test_only_a_request_with_an_id_stays_queued(self):
        with self.client.lock(self.name, ttl=LONG_TTL):
            self.assertRaises(lockd.WaitExpired, self.client.acquire_lease, self.name, wait=0.05, timeout=PATIENCE)
            self.await_waiters(0)
            for request_id in "a", "b", "a":
                with self.assertRaises(lockd.Queued):
                    self.client.acquire_lease(self.name, wait=0.05, request_id=request_id, shared=True, ttl=LONG_TTL)
            self.assertEqual(self.holder().waiting, 2)
            self.client.withdraw_lease(self.name, "b")
        self.assertRaises(lockd.Cancelled, self.client.acquire_lease, self.name, request_id="b")
        token = self.client.acquire_lease(self.name, request_id="a", shared=True, ttl=LONG_TTL).token
        self.client.lease(self.name, token, "a").release()
        self.assertIsNone(self.holder())

    def test_a_release_does_not_withdraw_the_callers_id(self):
        """The caller may use the ID again, and a late withdrawal would end that lease."""
        proxy = self.proxy(acquire=lambda x: x.relay() if x.number else x.drop())
        with lockd.Client(proxy.url) as client:
            client.acquire_lease(self.name, request_id="a", ttl=LONG_TTL).release()
        self.client.acquire_lease(self.name, request_id="a", ttl=LONG_TTL).release()

    def test_a_repeated_release_awaits_the_first(self):
        healed = threading.Event()
        proxy = self.proxy(release=lambda x: x.relay() if healed.is_set() else x.drop())
        lease = self.enter(lockd.Client(proxy.url)).acquire_lease(self.name, ttl=LONG_TTL)
        self.assertRaises(lockd.Deadline, lease.release, cooldown=LONG_TTL, timeout=0.1)
        healed.set()
        self.await_release()
        lease.release(cooldown=LONG_TTL)
        self.assertRaises(lockd.InCooldown, self.client.acquire_lease, self.name, unless_cooldown=True)

    def test_a_release_does_not_confirm_the_cooldown_of_a_later_call(self):
        healed = threading.Event()
        proxy = self.proxy(release=lambda x: x.relay() if healed.is_set() else x.drop())
        lease = self.enter(lockd.Client(proxy.url)).acquire_lease(self.name, ttl=LONG_TTL)
        self.assertRaises(lockd.Deadline, lease.release, timeout=0.1)
        healed.set()
        self.await_release()
        self.assertRaisesRegex(lockd.NotHolder, "another cooldown", lease.release, cooldown=LONG_TTL)


class Locks(GatewayTest):
    def test_bad_arguments_raise_as_with_the_library(self):
        self.assertRaises(lockd.Invalid, self.client.lock, self.name, ttl=1)
        for name in "", "a\n", [str(i) for i in range(65)]:
            self.assertRaises(lockd.Misuse, self.client.lock, name)
        self.assertRaises(lockd.Misuse, self.client.holder, None)
        with self.client.lock(self.name, shared=True, ttl=LONG_TTL) as guard:
            self.assertRaisesRegex(lockd.NotHolder, "exclusive", guard.set_value, "other")

    def test_later_calls_follow_a_release_that_did_not_wait(self):
        healed = threading.Event()
        client = self.enter(lockd.Client(self.proxy(release=lambda x: healed.wait() and x.relay()).url))
        with mock.patch("lockd.web.lock._RELEASE_SECONDS", LONG_TTL):
            with client.lock(self.name, ttl=LONG_TTL, release_nowait=True) as first:
                pass
        self.assertEqual((first.valid, self.holder().token), (False, first.token))
        threading.Timer(0.2, healed.set).start()
        with client.lock(self.name, wait=0, timeout=PATIENCE) as second:
            self.assertGreater(second.token, first.token)

    def test_values_change_in_order_and_an_observation_resumes(self):
        with self.client.observe(self.name) as events:
            vacant = events.next_event()
        with self.client.lock(self.name, "a", ttl=LONG_TTL) as guard:
            with self.client.observe(self.name, vacant.revision) as events:
                self.assertEqual(events.next_event().value, "a")
                for value in "bcd":
                    try:
                        guard.set_value(value, timeout=0)
                    except lockd.Deadline:
                        pass
                self.assertEqual([events.next_event().value for _ in range(3)], list("bcd"))
        self.assertRaises(lockd.NotHolder, guard.set_value, "late")

    def test_a_hidden_election_is_denied(self):
        cluster.lockctl("rule", "set", "user:admin", "all", self.name)
        self.assertRaises(lockd.Denied, self.client.observe(self.name).next_event)

    def test_closing_ends_a_leader_and_later_calls(self):
        def work(guard):
            self.client.close(timeout=0)
            reasons.append(guard.wait_stop())

        reasons, events = [], self.client.observe(self.name)
        self.assertRaises(lockd.Closed, self.client.lead, self.name, work, ttl=LONG_TTL)
        self.assertEqual(reasons, [lockd.StopReason.CANCELLED])
        list(events)
        for call in self.client.lock, self.client.holder, self.client.observe, self.client.acquire_lease:
            self.assertRaises(lockd.Closed, call, self.name)

    def test_renewals_outlast_a_blocked_logging_handler_and_event_loop(self):
        async def hold():
            async with lockd.aio.Client(proxy.url) as client, client.lock(self.name), client.lock("warning"):
                pass

        def block(_record):
            count = len(proxy.received(self.name, "renew"))
            blocked.append(eventually(lambda: len(proxy.received(self.name, "renew")) > count + 1))

        proxy = self.proxy(acquire=lambda x: x.reply(202, {"held": False, "warning": "slow"})
                           if (x.name, x.number) == ("warning", 0) else x.relay())
        blocked, handler = [], mock.Mock(level=0, handle=lambda record: "slow" in record.getMessage() and block(record))
        with mock.patch.object(logging.getLogger("lockd"), "handlers", [handler]):
            asyncio.run(hold(), debug=False)
        self.assertEqual(blocked, [True])

    def test_threads_exclude_each_other(self):
        def increment(_):
            with self.client.lock(self.name, ttl=LONG_TTL) as guard:
                before = list(tokens)
                time.sleep(0.001)
                tokens[:] = [*before, guard.token]

        tokens = []
        with ThreadPoolExecutor(20) as pool:
            list(pool.map(increment, range(100)))
        self.assertEqual((len(tokens), tokens), (100, sorted(set(tokens))))


class Asyncio(GatewayTest):
    def test_a_grant_that_ends_while_the_loop_is_blocked_is_not_used(self):
        async def use(client):
            async with client.lock(self.name) as guard:
                return guard.token, guard.stop_reason

        async def main(order):
            async with lockd.aio.Client(proxy.url) as client:
                task = asyncio.ensure_future(use(client))
                await asyncio.sleep(0)
                token = eventually(self.holder).token
                eventually(lambda: proxy.received(self.name, "renew"))
                cluster.lockctl(order, self.name)
                # The client has processed one renewal when it sends the next, or has stopped renewing.
                count = len(proxy.received(self.name, "renew"))
                eventually(lambda: len(proxy.received(self.name, "renew")) > count + 1 or not self.holder())
                used, stop_reason = await task
                self.assertEqual((used > token, stop_reason), (True, None))

        for order in "recall", "revoke":
            proxy = self.proxy()
            asyncio.run(main(order), debug=False)

    def test_closing_cancels_the_block(self):
        async def main():
            async with lockd.aio.Client() as client, client.lock(self.name, ttl=LONG_TTL):
                await client.close(timeout=0)
                await asyncio.sleep(PATIENCE)

        self.assertRaises(lockd.Closed, asyncio.run, main())

    def test_a_cancellation_at_any_time_leaves_nothing_held(self):
        async def use(acquire):
            async with acquire(self.name, ttl=LONG_TTL):
                pass

        async def cancel_all(acquire):
            for step in range(60):
                task = asyncio.ensure_future(use(acquire))
                await asyncio.sleep(0)
                time.sleep(step / 10_000)
                task.cancel()
                await asyncio.wait([task])
                self.await_release(step)

        client = lockd.aio.Client()
        for work in cancel_all(client.lock), cancel_all(client.acquire_lease), client.close():
            asyncio.run(work, debug=False)  # a client can move to another loop
