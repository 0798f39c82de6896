# SPDX-License-Identifier: Apache-2.0
"""A client that writes to the primary all the time, and knows which of its writes must survive."""
import collections
import contextlib
import itertools
import os
import threading
import time

import redis

POSITION = "lockd:position"


def connect(address, timeout=60):
    return redis.Redis(address, password=os.environ["REDISCLI_AUTH"], socket_timeout=timeout, decode_responses=True)


class Writer:
    def __init__(self, addresses):
        self.acknowledged = []  # (number, token, counter): each write, with the position before it
        self.stored = {address: collections.Counter() for address in addresses}  # token: the last counter on disk
        self.required = set()
        self.checked = 0  # the length of `acknowledged` at the last check
        threading.Thread(target=self._write, daemon=True).start()
        for address in addresses:
            threading.Thread(target=self._observe, args=[address], daemon=True).start()

    def _write(self):
        numbers = itertools.count()
        for address in itertools.cycle(self.stored):
            with contextlib.suppress(redis.RedisError), connect(address) as server:
                for number in map(str, numbers):
                    time.sleep(0.005)
                    position, _ = server.pipeline().get(POSITION).sadd("writes", number).execute()
                    self.acknowledged.append((number, *map(int, (position or "0 0").split())))

    def _observe(self, address):
        """The test kills processes but not the kernel, so a write to the file counts as synced."""
        while True:
            time.sleep(0.1)
            with contextlib.suppress(redis.RedisError), connect(address) as server:
                position, info = server.get(POSITION), server.info("persistence")
                pending = "aof_buffer_length", "aof_rewrite_in_progress", "aof_rewrite_scheduled"
                if position and info["aof_enabled"] and not any(info[field] for field in pending):
                    token, counter = map(int, position.split())
                    self.stored[address][token] = max(self.stored[address][token], counter)

    def is_stored(self, write, copies):
        _, token, counter = write
        return sum(stored[token] > counter for stored in self.stored.values()) >= copies

    def check(self, primary, lossless):
        """Returns the number of writes that were lost, as allowed, since the last check."""
        writes = self.acknowledged[self.checked:]
        self.checked += len(writes)
        self.required |= {write[0] for write in writes if lossless or self.is_stored(write, 2)}
        present = connect(primary).smembers("writes")
        assert self.required <= present, f"{len(self.required - present)} of {len(self.required)} writes are lost"
        self.required = present  # The caller waits for a later counter on all hosts.
        return sum(write[0] not in present for write in writes)
