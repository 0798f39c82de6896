# SPDX-License-Identifier: Apache-2.0
"""Drives the locks of redis-py and tooz. ../driver.py describes the protocol."""
import sys
import uuid

import redis
import redis.sentinel

library, password, ports = sys.argv[1], sys.argv[2], [int(port) for port in sys.argv[3:]]


class RedisPy:
    def __init__(self):
        if len(ports) == 1:
            self.client = redis.Redis("127.0.0.1", ports[0], password=password)
        else:
            sentinel = redis.sentinel.Sentinel([("127.0.0.1", port) for port in ports])
            self.client = sentinel.master_for("mymaster", password=password)

    def acquire(self, name, ttl, wait):
        lock = self.client.lock(name, timeout=ttl)
        return lock.acquire(blocking=wait > 0, blocking_timeout=wait) and lock

    def extend(self, lock):
        return lock.extend(lock.timeout)

    def release(self, lock):
        lock.release()
        return True


class Tooz:
    def __init__(self):
        self.url = f"redis://:{password}@127.0.0.1:{ports[0]}?"
        if len(ports) > 1:
            self.url += "sentinel=mymaster&" + "".join(f"sentinel_fallback=127.0.0.1:{port}&" for port in ports[1:])
        self.coordinators = {}

    def acquire(self, name, ttl, wait):
        from tooz import coordination

        if ttl not in self.coordinators:
            coordinator = coordination.get_coordinator(f"{self.url}lock_timeout={ttl}", uuid.uuid4().bytes)
            coordinator.start()
            self.coordinators[ttl] = coordinator
        lock = self.coordinators[ttl].get_lock(name)
        return lock.acquire(blocking=wait or False) and lock

    def extend(self, lock):
        return lock.heartbeat()

    def release(self, lock):
        return lock.release()


adapter, locks = {"redis-py": RedisPy, "tooz": Tooz}[library](), {}
for line in sys.stdin:
    verb, holder, *arguments = line.split()
    try:
        if verb == "acquire":
            result = locks[holder] = adapter.acquire(arguments[0], int(arguments[1]), int(arguments[2]))
        else:
            result = getattr(adapter, verb)(locks[holder])
        print("yes" if result else "no", flush=True)
    except Exception as error:
        lost = isinstance(error.__cause__ or error, redis.exceptions.LockNotOwnedError)
        print("no" if lost else f"error {error!r}", flush=True)
