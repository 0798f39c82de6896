# SPDX-License-Identifier: Apache-2.0
"""The pauses between the attempts of Client.lock() and Client.lead(), in virtual time."""

import unittest
from unittest import mock

from lockd.core import lock_request


class Backoff(unittest.TestCase):
    def test_starts_again_after_a_long_wait_in_the_queue(self):
        def fail(may_block):
            now.return_value += next(durations)
            yield from ()
            return False

        durations, expected = iter([0, 0, 1, 0, 60, 0]), [0, 0.02, 0.04, 0.08, 0, 0.02]
        request, now = mock.Mock(_try_once=fail, _limit=float), mock.Mock(return_value=0)
        with mock.patch.object(lock_request, "now", now), mock.patch("random.uniform", max):
            steps = lock_request.LockRequest.steps(request)
            self.assertEqual([next(steps).seconds for _ in expected], expected)
