# SPDX-License-Identifier: Apache-2.0
"""The conformance driver for the Python package: driver.py [--asyncio] ID ENDPOINTS FORM NAME [ARGUMENT...]"""

import asyncio
import contextlib
import logging
import os
import queue
import sys
import threading

import lockd
import lockd.aio

USES_ASYNCIO = sys.argv[1] == "--asyncio"
IDENTIFIER, ENDPOINTS, FORM, NAME, *ARGUMENTS = sys.argv[1 + USES_ASYNCIO:]


def report(*words):
    os.write(1, (" ".join(map(str, (IDENTIFIER, *words))) + "\n").encode())


def report_event(event):
    if event.kind == lockd.EventKind.LEADER:
        report("leader", event.token, event.value)
    elif event.kind == lockd.EventKind.VACANT:
        report("none")


def read_commands(cancel, deliver):
    """Calls `cancel` or `deliver` on a new thread for each line of stdin."""

    def read():
        with open(0, "rb", buffering=0, closefd=False) as lines:
            for line in lines:
                command, _, text = line.decode().removesuffix("\n").partition(" ")
                if command == "cancel":
                    cancel()
                else:
                    deliver((command, text))
        os._exit(0)

    threading.Thread(target=read, daemon=True).start()


@contextlib.contextmanager
def reporting_result():
    try:
        yield
    except (lockd.Cancelled, asyncio.CancelledError):
        report("done cancelled")
    except (lockd.Held, lockd.WaitExpired, lockd.Deadline):
        report("done timeout")
    except lockd.LockLost:
        report("done lost")
    except (lockd.Error, ValueError) as error:
        report("done error", error)
    else:
        report("done ok")


@contextlib.contextmanager
def reporting_change():
    try:
        yield
    except lockd.Error as error:
        report("unchanged", error)
    else:
        report("changed")


def lock_options():
    ttl_ms, wait_ms, value, rounds = ARGUMENTS
    wait = None if wait_ms == "-1" else int(wait_ms) / 1000
    return int(rounds), {"value": value, "ttl": int(ttl_ms) / 1000, "wait": wait}


def lead_options():
    ttl_ms, value = ARGUMENTS
    return {"value": value, "ttl": int(ttl_ms) / 1000}


def run_with_threads(client):
    commands, cancellation = queue.SimpleQueue(), lockd.Cancellation()

    def work(guard):
        report("started", guard.token)
        threading.Thread(target=lambda: commands.put((guard, guard.wait_stop()))).start()
        for command, argument in iter(commands.get, ("finish", "")):
            if command is guard:
                report("signal", argument.value)
            elif command == "check":
                report("valid", "yes" if guard.valid else "no")
            elif command == "value":
                with reporting_change():
                    guard.set_value(argument)
        report("returned")
        return True

    if FORM == "observe":
        with client.observe(NAME) as events:
            read_commands(events.close, commands.put)
            for event in events:
                report_event(event)
        report("done cancelled")
        return
    read_commands(cancellation.cancel, commands.put)
    if FORM == "lead":
        with reporting_result():
            if not client.lead(NAME, work, cancellation=cancellation, **lead_options()):
                raise lockd.Cancelled("leading")
        return
    rounds, options = lock_options()
    for _ in range(rounds):
        with reporting_result(), client.lock(NAME, cancellation=cancellation, **options) as guard:
            work(guard)
        if cancellation.cancelled:
            break


async def run_with_asyncio(client):
    commands, loop, task = asyncio.Queue(), asyncio.get_running_loop(), asyncio.current_task()
    cancelled = False

    def cancel():
        nonlocal cancelled
        cancelled = True
        task.cancel()

    async def serve(guard):
        while (line := await commands.get()) != ("finish", ""):
            if line[0] == "check":
                report("valid", "yes" if guard.valid else "no")
            else:
                with reporting_change():
                    await guard.set_value(line[1])

    async def work(guard):
        report("started", guard.token)
        serving, has_signalled = asyncio.create_task(serve(guard)), False
        while not serving.done():
            try:
                await asyncio.shield(serving)
            except asyncio.CancelledError:
                if not has_signalled:
                    report("signal", (guard.stop_reason or lockd.StopReason.CANCELLED).value)
                has_signalled = True
        report("returned")

    read_commands(lambda: loop.call_soon_threadsafe(cancel),
                  lambda line: loop.call_soon_threadsafe(commands.put_nowait, line))
    if FORM == "observe":
        with reporting_result():
            async with client.observe(NAME) as events:
                async for event in events:
                    report_event(event)
    elif FORM == "lead":
        with reporting_result():
            await client.lead(NAME, work, **lead_options())
    else:
        rounds, options = lock_options()
        for _ in range(rounds):
            with reporting_result():
                async with client.lock(NAME, **options) as guard:
                    await work(guard)
            if cancelled:
                break


async def main_with_asyncio():
    async with lockd.aio.Client(ENDPOINTS) as client:
        report("ready")
        await run_with_asyncio(client)


def main():
    logging.getLogger("lockd").setLevel(logging.ERROR)  # a long outage causes a warning
    if USES_ASYNCIO:
        asyncio.run(main_with_asyncio())
        return
    with lockd.Client(ENDPOINTS) as client:
        report("ready")
        run_with_threads(client)


main()
