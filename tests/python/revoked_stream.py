# SPDX-License-Identifier: Apache-2.0
"""revoked_stream.py [aio_]watch|observe: a client for tests/integration/security/tls_revoked_client.sh.

Iterates until the stream raises Unreachable, prints the error, and then waits for the next event on the same stream.
"""

import asyncio
import contextlib
import sys
import time

import lockd
import lockd.aio

NAME = "later"


def follow(method: str) -> None:
    with lockd.Client() as client, getattr(client, method)(NAME) as events:
        print("started")
        try:
            for _ in events:
                pass
        except lockd.Unreachable as error:
            print(error)
        while True:
            with contextlib.suppress(lockd.Unreachable):
                assert events.next_event() is not None
                return
            time.sleep(0.05)


async def follow_async(method: str) -> None:
    async with lockd.aio.Client() as client, getattr(client, method)(NAME) as events:
        print("started")
        try:
            async for _ in events:
                pass
        except lockd.Unreachable as error:
            print(error)
        while True:
            with contextlib.suppress(lockd.Unreachable):
                assert await events.next_event() is not None
                return
            await asyncio.sleep(0.05)


if sys.argv[1].startswith("aio_"):
    asyncio.run(follow_async(sys.argv[1][len("aio_"):]))
else:
    follow(sys.argv[1])
