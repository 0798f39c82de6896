# SPDX-License-Identifier: Apache-2.0
"""The clock of the leases, which counts system sleep."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from functools import partial

now: Callable[[], float]
if hasattr(time, "CLOCK_BOOTTIME"):
    now = partial(time.clock_gettime, time.CLOCK_BOOTTIME)
elif sys.platform == "darwin":
    now = partial(time.clock_gettime, time.CLOCK_MONOTONIC_RAW)  # time.monotonic() stops during sleep
else:
    now = time.monotonic  # on Windows, it continues during sleep
