# SPDX-License-Identifier: Apache-2.0
"""Tests the kinds of locks of Client.lock(). tests/conformance has their scenarios, for threads and asyncio."""

import asyncio
import datetime
import unittest
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from processes import PATIENCE, eventually

HOUR = 3600


class Kinds(Cluster):
    def assert_cooldown(self) -> None:
        eventually(lambda: not self.client.holder(self.name))
        with self.assertRaisesRegex(lockd.Skipped, "skipped, because it is in cooldown") as raised:
            self.client.lock(self.name, once_per=HOUR)
        self.assertEqual(raised.exception.name, "RESTING")

    def test_shared_holders_and_permits_overlap(self) -> None:
        for mode in {"shared": True}, {"permits": (1, 2)}:
            with self.client.lock(self.name, **mode) as first, self.client.lock(self.name, wait=0, **mode) as second:
                self.assertEqual(first.token == second.token, "shared" in mode)
                self.assertRaises(lockd.Held, self.client.lock, self.name, wait=0, permits=(1, 2))

    def test_only_an_exclusive_holder_changes_its_value(self) -> None:
        for mode in {"shared": True}, {"permits": (1, 2)}:
            with self.client.lock(self.name, **mode) as guard:
                self.assertRaisesRegex(lockd.NotHolder, "only an exclusive lock", guard.set_value, "other")

    def test_guard_has_the_token_of_each_name(self) -> None:
        names = [f"{self.name}/b", f"{self.name}/a"]
        for _ in range(2):  # with a new session, and with an idle one
            with self.client.lock(names) as guard:
                self.assertEqual(guard.tokens, {name: self.client.holder(name).token for name in names})
                self.assertEqual((guard.name, guard.token), (names[0], guard.tokens[names[0]]))
            self.assertEqual(self.client.list_locks(self.name), [])

    def test_each_name_waits_for_a_release_that_did_not_wait(self) -> None:
        names = [f"{self.name}/a", f"{self.name}/b"]
        guard = self.client.lock(names, ttl=LONG_TTL, release_nowait=True)
        with frozen_node():
            with guard:
                pass
            self.assertIsNotNone(self.client._backend.pool.find_release((self.name, names[1]), self.session._lease))

    def test_job_is_skipped_while_it_runs_and_after_it_has_failed(self) -> None:
        with self.assertRaises(ZeroDivisionError), self.client.lock(self.name, once_per=30 * 24 * HOUR,
                                                                    lock_delay=30 * 24 * HOUR):
            self.assertRaisesRegex(lockd.Skipped, "in use", self.client.lock, self.name, once_per=HOUR)
            1 / 0
        self.assert_cooldown()

    def test_cooldown_cannot_be_declined_after_the_block(self) -> None:
        with self.client.lock(self.name, once_per=HOUR) as guard:
            pass
        self.assert_cooldown()
        self.assertRaisesRegex(lockd.Misuse, "inside it", guard.decline_cooldown)

    def test_options_of_a_hold(self) -> None:
        hold = self.session.acquire_with(self.name, lock_delay=1, max_hold=0.01)
        self.assertIs(hold.wait_recalled(PATIENCE), lockd.Recall.WANTED)
        self.assertRaises(lockd.Deadlock, self.session.acquire_with, self.name, unless_deadlock=True)
        hold.release(cooldown=HOUR)
        self.assertRaises(lockd.InCooldown, self.session.acquire_with, self.name, unless_cooldown=True)
        self.assertIs(lockd.InCooldown, lockd.Resting)
        self.assertRaises(lockd.Misuse, self.session.acquire_with, self.name, cache=True, shared=True)

    def test_nested_holds_warn_once(self) -> None:
        with lockd.Client() as client, client.session(LONG_TTL) as session:
            with mock.patch("lockd.core.log._log") as log:
                for _ in range(2):
                    with session.acquire_with(self.name, shared=True), client.lock(self.name, shared=True, wait=0):
                        log.warning.assert_not_called()
                for _ in range(2):
                    with session.acquire_with(self.name, shared=True), session.acquire_with(self.name, shared=True):
                        log.warning.assert_called_once()

    def test_refusals_name_both_sizes(self) -> None:
        def refusal(acquire, permits) -> str:
            with self.assertRaises(lockd.Held) as raised:
                acquire(self.name, permits=permits, wait=0)
            return str(raised.exception)

        with self.client.lock(self.name, ttl=LONG_TTL, permits=(1, 3)):
            for acquire in self.session.acquire_with, self.client.acquire_lease:
                eventually(lambda: "has size 3, not 5" in refusal(acquire, (1, 5)))
                self.assertNotIn("has size", refusal(acquire, (3, 3)))

    def test_job_runs_again_after_its_period(self) -> None:
        with self.client.lock(self.name, once_per=0.05):
            pass
        self.assert_released()

    def test_job_that_has_lost_one_name_starts_no_cooldown(self) -> None:
        with self.assertRaises(lockd.LockLost), self.client.lock([self.name, self.name + "/2"], once_per=HOUR) as guard:
            lockctl("revoke", "--now", self.name + "/2")
            guard.wait_stop()
        self.assert_released()

    def test_lock_delay_covers_a_crash(self) -> None:
        self.run_program("""
            import lockd, os
            with lockd.Client() as client, client.lock(name, ttl=3, once_per=3600, lock_delay=3600):
                os._exit(0)
        """)
        self.assert_cooldown()

    def test_outage_is_no_skip(self) -> None:
        with frozen_node():
            self.assertRaises(lockd.Deadline, self.client.lock, self.name, once_per=HOUR, timeout=0.1)
        self.assert_released()

    def test_unconfirmed_cooldown_is_logged_and_continues(self) -> None:
        guard = self.client.lock(self.name, ttl=LONG_TTL, once_per=HOUR)
        with mock.patch("lockd.core.lock_attempt._RELEASE_SECONDS", 0.1), self.assertLogs("lockd") as logs:
            with frozen_node(), guard:
                pass
        self.assertIn("not confirmed the cooldown", logs.output[0])
        self.assert_cooldown()

    def test_asyncio_job_is_skipped(self) -> None:
        async def main() -> None:
            async with lockd.aio.Client() as client:
                async with client.lock(self.name, once_per=HOUR):
                    pass
                with self.assertRaises(lockd.Skipped):
                    async with client.lock(self.name, once_per=HOUR):
                        self.fail()

        asyncio.run(main())

    def test_bad_input_is_named(self) -> None:
        for words, name, options in (
            ("at least one name", [], {}),
            ("must be a string, not None", ["a", None], {}),
            ("must be a string, not set", {"a"}, {}),
            ("listed twice", ["a", "a"], {}),
            ("1 to 64", [str(number) for number in range(65)], {}),
            ("permits must be", "a", {"permits": 3}),
            ("permits must be", "a", {"permits": (3, 2)}),
            ("permits must be", "a", {"permits": (1, 2.5)}),
            ("cannot be combined", "a", {"permits": (1, 2), "shared": True}),
            ("once_per must be .* above 0", "a", {"once_per": 0}),
            ("once_per must be .* 31 days", "a", {"once_per": 31 * 24 * HOUR}),
            ("once_per must be .* total_seconds", "a", {"once_per": datetime.timedelta(hours=1)}),
            ("needs an exclusive lock", "a", {"once_per": 1, "shared": True}),
            ("remove wait", "a", {"once_per": 1, "wait": 1}),
            ("remove release_nowait", "a", {"once_per": 1, "release_nowait": True}),
        ):
            with self.subTest(words), self.assertRaisesRegex((lockd.Misuse, ValueError, TypeError), words):
                self.client.lock(name, **options)


if __name__ == "__main__":
    unittest.main()
