# SPDX-License-Identifier: Apache-2.0
"""Finalizers on the thread of the jobs, and on the thread of the C library's callbacks."""
import contextlib
from functools import partial
from unittest import mock

import lockd
from finalizers import FinalizerTests
from fixtures import Cluster
from lockd.core.callbacks import receivers
from processes import PATIENCE


class JobThread(FinalizerTests, Cluster):
    def releases(self):
        yield from super().releases()
        for acquire in self.session.acquire, self.session.acquire_with:
            yield acquire(self.name).release
            yield partial(acquire(self.name).__exit__, None, None, None)
        self.session.acquire(self.name)
        yield partial(self.session.close, None)


class CallbackThread(JobThread):
    def on_internal_thread(self, client, job):
        jobs = [job]

        def find_receiver(number):
            receiver = receivers.get(number)
            if jobs and receiver and receiver.engine is client._engine:
                jobs.pop()()
            return receiver

        with mock.patch("lockd.core.callbacks.receivers", mock.Mock(get=find_receiver)):
            with contextlib.suppress(lockd.Closed):
                client.withdraw_lease(self.name, "causes a callback", timeout=PATIENCE)
