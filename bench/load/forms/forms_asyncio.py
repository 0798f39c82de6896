# SPDX-License-Identifier: Apache-2.0
"""forms_asyncio.py ENDPOINTS [LOCKS]: the generator of the workloads `forms` and `held` for asyncio."""

import asyncio
import importlib
import sys
import time
from typing import Any

from sampling import Sample, report


async def call(client: Any, name: str, sample: Sample) -> int:
    done = 0
    while done == 0 or time.monotonic() < sample.end:
        async with client.lock(name):
            if sample.work_s:
                await asyncio.sleep(sample.work_s)
            done += 1
    return done


async def serve(client: Any) -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        sample = Sample(line, "bench/asyncio")
        sample.begin()
        sample.finish(sum(await asyncio.gather(*(call(client, name, sample) for name in sample.names))))


async def hold_one(client: Any, name: str, granted: asyncio.Future[Any]) -> None:
    """Sets `granted` to the guard, or to None if the acquire fails."""
    try:
        async with client.lock(name) as guard:
            granted.set_result(guard)
            await asyncio.Future()
    except Exception as error:
        print(repr(error), file=sys.stderr)
        if not granted.done():
            granted.set_result(None)


async def hold(client: Any, locks: int) -> None:
    grants: list[asyncio.Future[Any]] = [asyncio.Future() for _ in range(locks)]
    tasks = [asyncio.create_task(hold_one(client, f"bench/asyncio/{i}", grants[i])) for i in range(locks)]
    guards = [guard for guard in await asyncio.gather(*grants) if guard is not None]
    report(acquired=len(guards))
    await asyncio.to_thread(sys.stdin.read)
    report(lost=sum(guard.stop_reason is not None for guard in guards))
    for task in tasks:
        task.cancel()


async def main() -> None:
    async with importlib.import_module("lockd.aio").Client(sys.argv[1]) as client:
        await (hold(client, int(sys.argv[2])) if sys.argv[2:] else serve(client))


if __name__ == "__main__":
    asyncio.run(main())
