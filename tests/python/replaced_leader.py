# SPDX-License-Identifier: Apache-2.0
"""replaced_leader.py NAME: a leader for tests/web/replaced_cluster.sh, which ends in its third term.

It uses asyncio if the name of the election ends in `.aio`.
"""

import asyncio
import itertools
import sys

import lockd
import lockd.aio
from processes import eventually

NAME = sys.argv[1]
terms = itertools.count(1)


def begin_term() -> bool:
    term = next(terms)
    print("term", term)
    return term < 3


async def work(_guard: lockd.aio.Guard) -> None:
    if begin_term():
        await asyncio.Event().wait()


async def main() -> None:
    async with lockd.aio.Client() as client:
        await client.lead(NAME, work, ttl=4)


if NAME.endswith(".aio"):
    asyncio.run(main())
else:
    with lockd.Client() as client:
        client.lead(NAME, lambda guard: begin_term() and guard.wait_stop(), ttl=4)
eventually(lambda: not lockd.core.engine.open_engines, "an engine stays open")  # its thread can outlast close()
