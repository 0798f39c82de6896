# SPDX-License-Identifier: Apache-2.0
"""The conformance driver for the Python package: driver.py [--asyncio] ID ENDPOINTS FORM NAME [ARGUMENT...]"""

import asyncio
import concurrent.futures
import contextlib
import itertools
import logging
import os
import queue
import sys
import threading
from urllib.parse import unquote

import lockd
import lockd.aio

USES_ASYNCIO = sys.argv[1] == "--asyncio"
IDENTIFIER, ENDPOINTS, FORM, NAME, *ARGUMENTS = sys.argv[1 + USES_ASYNCIO:]
STAYS = "CONFORMANCE_STAY" in os.environ
OVER_HTTP = ENDPOINTS.startswith("http")
NEXT = queue.SimpleQueue()


def report(*words):
    os.write(1, (" ".join(map(str, (IDENTIFIER, *words))) + "\n").encode())


def report_event(event):
    if event.kind == lockd.EventKind.LEADER:
        report("leader", event.token, event.value)
    elif event.kind == lockd.EventKind.VACANT:
        report("none")


def read_commands(cancel, close, deliver):
    """Calls one of the functions on a new thread for each line of stdin."""

    def read():
        with open(0, "rb", buffering=0, closefd=False) as lines:
            for line in lines:
                command, _, text = line.decode().removesuffix("\n").partition(" ")
                if command == "next":
                    return NEXT.put([unquote(word) for word in text.split(" ")] if text else [])
                if command == "cancel":
                    cancel()
                elif command == "close":
                    close()
                else:
                    deliver((command, text))
        os._exit(0)

    threading.Thread(target=read, name="reader", daemon=True).start()


@contextlib.contextmanager
def reporting_result():
    try:
        yield
    except (lockd.Cancelled, lockd.Closed, asyncio.CancelledError):
        report("done cancelled")
    except lockd.Skipped:
        report("done skipped")
    except (lockd.Held, lockd.WaitExpired, lockd.Deadline):
        report("done timeout")
    except lockd.LockLost as error:
        report("done lost", error)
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


@contextlib.contextmanager
def reporting_release():
    try:
        yield
    except lockd.Deadline:
        report("unconfirmed")
    except (lockd.Error, ValueError) as error:
        report("refused", error)
    else:
        report("released")


def ttl():
    return int(ARGUMENTS[0]) / 1000


def burst_names():
    """Returns the name for each call, and the function that each call runs when it has its lock."""
    locks, calls, started = int(ARGUMENTS[1]), int(ARGUMENTS[2]), itertools.count(1)

    def count():
        if next(started) == locks:
            report("holding")

    return [f"{NAME}/{i % locks}" for i in range(calls)], count


def lock_options():
    ttl_ms, wait_ms, value, rounds = ARGUMENTS
    wait = None if wait_ms == "-1" else int(wait_ms) / 1000
    names = [NAME, *filter(None, os.environ.get("CONFORMANCE_MORE_NAMES", "").split(" "))]
    options = {"name": names, "value": value, "ttl": int(ttl_ms) / 1000, "wait": wait}
    if (mode := os.environ.get("CONFORMANCE_MODE")) == "shared":
        options["shared"] = True
    elif mode:
        options["permits"] = tuple(map(int, mode.split("/")))
    if period_ms := os.environ.get("CONFORMANCE_ONCE_PER_MS"):
        options["once_per"] = int(period_ms) / 1000
    return int(rounds), options


def lead_options():
    ttl_ms, value = ARGUMENTS
    return {"value": value, "ttl": int(ttl_ms) / 1000}


def hold_with_threads(client, commands):
    with client.session(ttl()) as session, session.acquire_with(NAME) as hold:
        report("started", hold.token)
        for command, argument in iter(commands.get, ("finish", "")):
            if command == "check":
                report("valid", "yes" if session.remaining > 0 and not hold.recall else "no")
            elif command == "release":
                with reporting_release():
                    hold.release(int(argument) / 1000, timeout=3)
        report("returned")


def lease_with_threads(client, commands):
    with client.acquire_lease(NAME, ttl=ttl()) as lease:
        report("started", lease.token)
        for command, argument in iter(commands.get, ("finish", "")):
            if command == "check":
                report("valid", "yes" if lease.remaining > 0 else "no")
            elif command == "value":
                with reporting_change():
                    lease.renew(value=argument)
            elif command == "release":
                with reporting_release():
                    lease.release(cooldown=int(argument) / 1000, timeout=3)
        report("returned")


def burst_with_threads(client, commands):
    (names, count), finished = burst_names(), threading.Event()

    def call(name):
        with client.lock(name, ttl=ttl()):
            count()
            finished.wait()

    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        results = pool.map(call, names)
        commands.get()
        finished.set()
        list(results)


async def hold_with_asyncio(client, commands):
    async with client.session(ttl()) as session, session.acquire_with(NAME) as hold:
        report("started", hold.token)
        while (line := await commands.get()) != ("finish", ""):
            if line[0] == "check":
                report("valid", "yes" if session.remaining > 0 and not hold.recall else "no")
            elif line[0] == "release":
                with reporting_release():
                    await hold.release(int(line[1]) / 1000, timeout=3)
        report("returned")


async def lease_with_asyncio(client, commands):
    async with client.acquire_lease(NAME, ttl=ttl()) as lease:
        report("started", lease.token)
        while (line := await commands.get()) != ("finish", ""):
            if line[0] == "check":
                report("valid", "yes" if lease.remaining > 0 else "no")
            elif line[0] == "value":
                with reporting_change():
                    await lease.renew(value=line[1])
            elif line[0] == "release":
                with reporting_release():
                    await lease.release(cooldown=int(line[1]) / 1000, timeout=3)
        report("returned")


async def burst_with_asyncio(client, commands):
    (names, count), finished = burst_names(), asyncio.ensure_future(commands.get())

    async def call(name):
        async with client.lock(name, ttl=ttl()):
            count()
            await asyncio.shield(finished)

    for failure in filter(None, await asyncio.gather(*map(call, names), return_exceptions=True)):
        raise failure


class JobFailed(Exception):
    pass


@contextlib.contextmanager
def reporting_call(text):
    """Yields the name, the ending and the arguments of lock()."""
    name, more_name, value, ending, *numbers = text.split(",")
    shared, permits, of, period_ms, max_hold_ms, lock_delay_ms, wait_ms = map(int, numbers)
    results = {JobFailed: "failed", lockd.Skipped: "skipped", (lockd.Held, lockd.WaitExpired): "timeout",
               lockd.LockLost: "lost", ValueError: "invalid", Exception: "error"}
    try:
        yield name, ending, dict(
            name=[name, more_name] if more_name else name, value=value, ttl=ttl(), shared=bool(shared),
            permits=(permits, of) if permits or of else None, once_per=period_ms / 1000 or None,
            max_hold=max_hold_ms / 1000, lock_delay=lock_delay_ms / 1000, wait=None if wait_ms < 0 else wait_ms / 1000)
    except Exception as error:
        report(name, "done", next(word for kind, word in results.items() if isinstance(error, kind)), error)
    else:
        report(name, "done ok")


def report_signal(guard):
    report(guard.name, "signal", "recalled" if guard.stop_reason is lockd.StopReason.RECALLED else "lost")


def end_job(guard, ending):
    if ending == "decline":
        guard.decline_cooldown()
    if ending in ("fail", "decline"):
        raise JobFailed


def calls_with_threads(client, commands):
    def call(text):
        with reporting_call(text) as (name, ending, options), client.lock(**options) as guard:
            report(name, "started", guard.token)
            if ending == "signal":
                guard.wait_stop()
                report_signal(guard)
            finished.result()
            if ending == "nest":
                with client.lock(**options):
                    pass
            end_job(guard, ending)

    with concurrent.futures.ThreadPoolExecutor(len(ARGUMENTS)) as pool:
        finished = pool.submit(commands.get)
        list(pool.map(call, ARGUMENTS[1:]))


async def calls_with_asyncio(client, commands):
    async def outlast(future):
        while not future.done():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.shield(future)

    async def nest(options):
        async with client.lock(**options):
            pass

    async def call(text):
        with reporting_call(text) as (name, ending, options):
            async with client.lock(**options) as guard:
                report(name, "started", guard.token)
                if ending == "signal":
                    await outlast(asyncio.create_task(guard.wait_stop()))
                    report_signal(guard)
                await outlast(finished)
                if ending == "nest":
                    await asyncio.create_task(nest(options))
                end_job(guard, ending)

    finished = asyncio.ensure_future(commands.get())
    await asyncio.gather(*map(call, ARGUMENTS[1:]))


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

    def close():
        client.close()
        report("closed")

    if FORM == "observe":
        with reporting_result(), client.observe(NAME) as events:
            read_commands(events.close, close, commands.put)
            for event in events:
                report_event(event)
            raise lockd.Cancelled("observing")
        return
    read_commands(cancellation.cancel, close, commands.put)
    if FORM in ("acquire", "burst"):
        hold = lease_with_threads if OVER_HTTP else hold_with_threads
        with reporting_result():
            (hold if FORM == "acquire" else burst_with_threads)(client, commands)
        return
    if FORM == "calls":
        calls_with_threads(client, commands)
        return
    if FORM == "lead":
        with reporting_result():
            if not client.lead(NAME, work, cancellation=cancellation, **lead_options()):
                raise lockd.Cancelled("leading")
        return
    rounds, options = lock_options()
    for _ in range(rounds):
        with reporting_result(), client.lock(cancellation=cancellation, **options) as guard:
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

    async def close():
        await client.close()
        report("closed")

    read_commands(lambda: loop.call_soon_threadsafe(cancel), lambda: asyncio.run_coroutine_threadsafe(close(), loop),
                  lambda line: loop.call_soon_threadsafe(commands.put_nowait, line))
    if FORM == "observe":
        with reporting_result():
            async with client.observe(NAME) as events:
                async for event in events:
                    report_event(event)
    elif FORM in ("acquire", "burst"):
        hold = lease_with_asyncio if OVER_HTTP else hold_with_asyncio
        with reporting_result():
            await (hold if FORM == "acquire" else burst_with_asyncio)(client, commands)
    elif FORM == "calls":
        await calls_with_asyncio(client, commands)
    elif FORM == "lead":
        with reporting_result():
            await client.lead(NAME, work, **lead_options())
    else:
        rounds, options = lock_options()
        for _ in range(rounds):
            with reporting_result():
                async with client.lock(**options) as guard:
                    await work(guard)
            if cancelled:
                break


def client_options() -> dict[str, object]:
    variables = {"bearer_token_file": "DRIVER_TOKEN_FILE", "ca_file": "DRIVER_CA_FILE", "cert_file": "DRIVER_CERT_FILE",
                 "key_file": "DRIVER_KEY_FILE"}
    files = {argument: os.environ[variable] for argument, variable in variables.items() if os.getenv(variable)}
    return {**files, "shuffle_gateways": "DRIVER_SHUFFLE" in os.environ}


async def main_with_asyncio():
    async with lockd.aio.Client(ENDPOINTS, **client_options()) as client:
        report("ready")
        await run_with_asyncio(client)
        if STAYS:
            await asyncio.Event().wait()


def connect_and_run():
    if OVER_HTTP:
        os.environ.update(LOCKD_BEARER_TOKEN=os.getenv("CONFORMANCE_TOKEN", ""),
                          LOCKD_TLS_CA=os.getenv("CONFORMANCE_CA", ""))
    if "CONFORMANCE_LOG" not in os.environ:
        logging.getLogger("lockd").setLevel(logging.ERROR)
    if USES_ASYNCIO:
        asyncio.run(main_with_asyncio())
        return
    with lockd.Client(ENDPOINTS, **client_options()) as client:
        report("ready")
        run_with_threads(client)
        if STAYS:
            threading.Event().wait()


def await_next():
    """Takes the settings from the command "next", and returns its arguments."""
    if not any(thread.name == "reader" for thread in threading.enumerate()):
        read_commands(None, None, None)
    os.write(1, f"idle {IDENTIFIER}\n".encode())
    words = NEXT.get()
    for variable in [variable for variable in os.environ if variable.startswith(("CONFORMANCE_", "DRIVER_"))]:
        del os.environ[variable]
    while words and words[0].startswith(("CONFORMANCE_", "DRIVER_")):
        os.environ.update([words.pop(0).split("=", 1)])
    return words


connect_and_run()
while "CONFORMANCE_REUSE" in os.environ and (arguments := await_next()):
    IDENTIFIER, ENDPOINTS, FORM, NAME, *ARGUMENTS = arguments
    connect_and_run()
