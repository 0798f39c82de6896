# SPDX-License-Identifier: Apache-2.0
"""Holders that use redis-py's Lock with the Sentinel settings of docs/REDIS.md; see ../ways.bash.

The option is the TTL in seconds. A holder must stop one TTL after the start of its last successful extension.
"""

import os
import sys
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

TLS = {"ssl": True, "ssl_ca_certs": os.environ["GATEWAY_CA_FILE"], "ssl_check_hostname": True}


def extend(ended, lock):
    """Repeats the extension until it succeeds, and returns the start of that attempt."""
    while not ended.is_set():
        began = time.monotonic()
        try:
            lock.reacquire()
            return began
        except redis.RedisError as error:
            print(lock.name, repr(error), file=sys.stderr)
            time.sleep(0.1)
    return 0


def hold(ended, name, hosts, ttl):
    ttl_s = int(ttl)
    gateways = redis.Sentinel([(host, 7379) for host in hosts.split(",")],
                              sentinel_kwargs={"socket_timeout": 1, "retry": Retry(NoBackoff(), 0), **TLS})
    client = gateways.master_for("mymaster", password=os.environ["LOCKD_BEARER_TOKEN"], socket_timeout=10, **TLS)
    lock = client.lock(name, timeout=ttl_s)
    lock.acquire()
    began = extend(ended, lock)
    os.write(1, f"held {name}\n".encode())
    while not ended.is_set():
        expiry = threading.Timer(began + ttl_s - time.monotonic(), os.write, (1, f"stopped {name}\n".encode()))
        expiry.start()
        ended.wait(began + ttl_s / 5 - time.monotonic())
        began = extend(ended, lock)
        expiry.cancel()


round_ended = threading.Event()
for line in sys.stdin:
    if line.split():
        threading.Thread(target=hold, args=(round_ended, *line.split())).start()
    else:
        round_ended.set()
        round_ended = threading.Event()
