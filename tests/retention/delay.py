# SPDX-License-Identifier: Apache-2.0
"""delay.py TAP TAP MS: forwards frames between two TAP devices with this round-trip time. Some kernels lack netem."""

import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000


def attach(name):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return device


near, far = attach(sys.argv[1]), attach(sys.argv[2])
delay_s = int(sys.argv[3]) / 2000
frames = collections.deque()
while True:
    timeout = max(0, frames[0][0] - time.monotonic()) if frames else None
    for source in select.select([near, far], [], [], timeout)[0]:
        frames.append((time.monotonic() + delay_s, far if source == near else near, os.read(source, 65536)))
    while frames and frames[0][0] <= time.monotonic():
        os.write(*frames.popleft()[1:])
