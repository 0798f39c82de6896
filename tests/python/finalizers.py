# SPDX-License-Identifier: Apache-2.0
"""Tests for both back ends: a finalizer calls the client on one of the client's own threads."""
import weakref
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial

import lockd
from processes import PATIENCE, eventually

TTL = 600


class FinalizerTests:
    def on_internal_thread(self, client, job):
        client._engine.post(job)

    def finalize(self, call, client=None):
        """Return the result of `call`, which runs when the internal thread frees an object."""
        result = Future()

        def finalizer():
            try:
                result.set_result(call())
            except Exception as error:
                result.set_exception(error)

        self.on_internal_thread(client or self.client, lambda: weakref.finalize(set(), finalizer))
        return result.result(PATIENCE)

    def releases(self):
        """Acquire the lock in each way, and yield the call that releases it."""
        acquire = partial(self.client.acquire_lease, self.name, ttl=TTL)
        yield partial(acquire().release, timeout=None)
        yield partial(acquire().__exit__, None, None, None)
        yield partial(self.client.lock(self.name, ttl=TTL).__exit__, None, None, None)
        acquire(request_id="finalizer")
        yield partial(self.client.withdraw_lease, self.name, "finalizer", timeout=None)

    def test_a_release_continues_in_the_background(self):
        for release in self.releases():
            self.finalize(release)
            eventually(lambda: not self.client.holder(self.name, timeout=PATIENCE), f"{release} has no effect")

    def test_closing_continues_in_the_background(self):
        client = lockd.Client()
        first, second = client.observe(self.name), client.observe(self.name)
        for close, events in (first.close, first), (partial(client.close, None), second):
            self.finalize(close, client)
            list(events)  # ends when the stream is closed

    def test_other_calls_need_another_thread(self):
        for call in self.client.holder, self.client.lock, self.client.acquire_lease:
            with self.assertRaisesRegex(lockd.Misuse, "finalizer.*another thread"):
                self.finalize(partial(call, self.name, timeout=1))
        with ThreadPoolExecutor() as pool:
            read = self.finalize(partial(pool.submit, self.client.holder, self.name, timeout=PATIENCE))
            self.assertIsNone(read.result())
