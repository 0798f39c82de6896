# SPDX-License-Identifier: Apache-2.0
"""mode_calls.py ADDRESSES MODULE METHOD REQUEST...: like mode_calls.c, for acquire_with() and acquire_lease()."""
import asyncio
import importlib
import inspect
import os
import sys

import lockd

ADDRESSES, MODULE, METHOD, *REQUESTS = sys.argv[1:]
TTL = 600


async def result_of(value):
    return await value if inspect.isawaitable(value) else value


async def acquire(client, number, request):
    name, more_name, *numbers = request.split(",")
    shared, permits, of, cache = map(int, numbers)
    options = {"wait": 0, "shared": bool(shared), "permits": (permits, of) if permits or of else None}
    if METHOD == "acquire_lease":
        return await result_of(client.acquire_lease(name, ttl=TTL, request_id=str(number), **options))
    session = await result_of(client.session(TTL))
    return await result_of(session.acquire_with(*filter(None, (name, more_name)), cache=bool(cache), **options))


async def main():
    client, holds = importlib.import_module(MODULE).Client(ADDRESSES), []
    for number, request in enumerate(REQUESTS):
        try:
            holds.append(await acquire(client, number, request))
            print("started")
        except lockd.Held:
            print("timeout")
        except (ValueError, lockd.Misuse) as error:
            print("invalid", error)
    sys.stdout.flush()
    os._exit(0)


asyncio.run(main())
