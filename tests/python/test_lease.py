# SPDX-License-Identifier: Apache-2.0
"""Leases by name, in the blocking and the asyncio API."""

import asyncio
import threading

import lockd
import lockd.aio
from fixtures import Cluster, frozen_node, lockctl
from processes import PATIENCE, eventually

HOUR = 3600


class Blocking(Cluster):
    def test_another_client_renews_changes_and_releases(self):
        first = self.client.acquire_lease(self.name, "one", ttl=HOUR)
        self.assertGreater(first.remaining, HOUR / 2)
        with lockd.Client() as client, client.lease(self.name, first.token) as lease:
            self.assertEqual(lease.remaining, 0)
            lease.renew(ttl=2 * HOUR, value="two")
            self.assertEqual(lease.ttl, 2 * HOUR)
            self.assertGreater(lease.remaining, HOUR)
            lease.renew()
            holder = self.client.holder(self.name)
            self.assertEqual((holder.token, holder.value), (first.token, "two"))
        self.assertEqual(lease.remaining, 0)
        self.assertRaisesRegex(lockd.NotHolder, "by another process.*lockctl history", first.renew)
        self.assertEqual(first.remaining, 0)

    def test_shared_leases(self):
        self.assertRaisesRegex(ValueError, "request_id", self.client.acquire_lease, self.name, shared=True)
        first, second = (self.client.acquire_lease(self.name, ttl=HOUR, shared=True, request_id=id) for id in "ab")
        self.assertRaises(lockd.Held, self.session.acquire, self.name, wait=0)
        self.assertRaisesRegex(lockd.Invalid, "request ID", self.client.lease(self.name, first.token).renew)
        self.assertRaisesRegex(lockd.Mismatch, "mode", self.client.acquire_lease, self.name, request_id="a")
        self.client.lease(self.name, first.token, first.request_id).release()
        self.assertRaises(lockd.NotHolder, first.renew)
        with second:
            second.renew(ttl=2 * HOUR)
        self.assert_released()

    def test_permits(self):
        for options in {"permits": (0, 2)}, {"permits": (3, 2)}, {"permits": (1, 2), "shared": True}:
            with self.assertRaisesRegex(ValueError, "permits"):
                self.client.acquire_lease(self.name, request_id="a", **options)
        with self.client.acquire_lease(self.name, ttl=HOUR, permits=(1, 3)):
            with self.client.acquire_lease(self.name, ttl=HOUR, permits=(2, 3)) as second:
                second.renew()
                self.assertRaises(lockd.Held, self.client.acquire_lease, self.name, permits=(1, 3), wait=0)
        self.assert_released()

    def test_a_shortened_lease_expires(self):
        self.client.acquire_lease(self.name, ttl=HOUR).renew(ttl=3)
        self.session.acquire(self.name, wait=PATIENCE).release()

    def test_a_failed_shortening_shortens_the_remaining_time(self):
        lease = self.client.acquire_lease(self.name, ttl=HOUR)
        with frozen_node():
            self.assertRaises((lockd.Deadline, lockd.Unreachable), lease.renew, ttl=60, timeout=0.1)
        self.assertLessEqual(lease.remaining, 30)
        lease.release()

    def test_a_wait_ends_in_an_outage_and_leaves_no_lease(self):
        with frozen_node():
            self.assertRaises(lockd.WaitExpired, self.client.acquire_lease, self.name, ttl=HOUR, wait=0.1)
        self.assert_released()

    def test_a_request_with_an_id_stays_queued_until_it_is_withdrawn(self):
        with self.session.acquire(self.name):
            self.assertRaises(lockd.Held, self.client.acquire_lease, self.name, wait=0)
            self.assertRaises(lockd.WaitExpired, self.client.acquire_lease, self.name, wait=0.1, timeout=PATIENCE)
            self.assertRaises(lockd.Queued, self.client.acquire_lease, self.name, ttl=HOUR, wait=0.1, timeout=PATIENCE,
                              request_id="a")
            self.assertEqual(self.waiting(), 1)
            for _ in range(2):
                self.client.withdraw_lease(self.name, "a")
                self.assertEqual(self.waiting(), 0)

    def test_a_repeated_acquire_finds_the_grant_and_sets_its_value(self):
        with self.client.acquire_lease(self.name, "one", ttl=HOUR, request_id="a") as lease:
            self.assertEqual(self.client.acquire_lease(self.name, request_id="a").token, lease.token)
            self.assertEqual(self.client.holder(self.name).value, "one")
            self.assertEqual(self.client.acquire_lease(self.name, "two", request_id="a").token, lease.token)
            self.assertEqual(self.client.holder(self.name).value, "two")

    def test_an_interrupted_acquire_leaves_the_queue(self):
        with self.session.acquire(self.name):
            self.interrupt(lambda: self.client.acquire_lease(self.name, ttl=HOUR))
            eventually(lambda: self.waiting() == 0)
        self.assert_released()

    def test_a_withdrawal_ends_a_waiting_call(self):
        def withdraw():
            eventually(lambda: self.waiting() == 1)
            self.client.withdraw_lease(self.name, "a")

        thread = threading.Thread(target=withdraw)
        with self.session.acquire(self.name):
            thread.start()
            self.assertRaises(lockd.Cancelled, self.client.acquire_lease, self.name, request_id="a")
            thread.join()
        self.assertRaises(lockd.Cancelled, self.client.acquire_lease, self.name, request_id="a")

    def test_a_repeated_acquire_does_not_undo_an_update(self):
        with self.client.acquire_lease(self.name, "one", ttl=HOUR, request_id="a") as lease:
            lease.renew(ttl=600, value="two")
            self.assertEqual(self.client.acquire_lease(self.name, "one", ttl=HOUR, request_id="a").ttl, 600)
            self.assertEqual(self.client.holder(self.name).value, "two")

    def test_recall_revocation_and_cooldown(self):
        lease = self.client.acquire_lease(self.name, ttl=HOUR)
        lockctl("recall", self.name)
        lease.renew()
        self.assertTrue(lease.recalled)
        lockctl("revoke", self.name)
        self.assertRaises(lockd.Recalled, lease.renew, ttl=2 * HOUR)
        self.assertEqual(lease.remaining, 0)
        self.assertRaisesRegex(ValueError, "under 31 days", lease.release, cooldown=31 * 24 * HOUR)
        lease.release(cooldown=30 * 24 * HOUR)
        self.assertRaises(lockd.Resting, self.client.acquire_lease, self.name, unless_cooldown=True)

    def test_bad_arguments_name_the_cause(self):
        self.assertRaisesRegex(ValueError, "ttl must be positive", self.client.acquire_lease, self.name, ttl=0)
        self.assertRaisesRegex(lockd.Invalid, "minimum TTL", self.client.acquire_lease, self.name, ttl=1)
        self.assertRaisesRegex(lockd.Misuse, "request ID", self.client.withdraw_lease, self.name, "")
        self.assertRaisesRegex(ValueError, "token", self.client.lease, self.name, "7")


class Asynchronous(Cluster):
    def test_acquire_change_and_release(self):
        async def main():
            async with lockd.aio.Client() as client, client.acquire_lease(self.name, ttl=HOUR) as lease:
                await lease.renew(value="new")
                self.assertEqual((await client.holder(self.name)).value, "new")
                with self.assertRaises(lockd.Queued):
                    await client.acquire_lease(self.name, wait=0.1, timeout=PATIENCE, request_id="a")
                await client.withdraw_lease(self.name, "a")

        asyncio.run(main())
        self.assertIsNone(self.client.holder(self.name))

    def test_a_task_that_is_cancelled_at_any_point_keeps_no_lease(self):
        async def hold(client, request_id):
            async with client.acquire_lease(self.name, ttl=HOUR, request_id=request_id):
                await asyncio.sleep(HOUR)

        async def main():
            async with lockd.aio.Client() as client:
                await client.holder(self.name)
                for step in range(12):
                    task = asyncio.create_task(hold(client, f"id{step}" if step % 4 == 1 else None))
                    await asyncio.sleep(0.0002 * 1.5**step)
                    task.cancel()
                    await asyncio.wait([task])
                    await (await client.acquire_lease(self.name, wait=PATIENCE)).release()

        asyncio.run(main())
