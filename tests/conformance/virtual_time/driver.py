# SPDX-License-Identifier: Apache-2.0
"""The HTTP back end of the Python package in virtual time. See simulation.py."""
import asyncio
import contextlib
import logging
import os
import selectors
import ssl
import sys
import threading
import time
from pathlib import Path

EPOCH = 1000  # seconds
HANDSHAKE_MS = int(os.environ.get("HANDSHAKE_MS", 0))  # if set, the client uses two HTTPS gateways
elapsed = 0.0
started = threading.Event()


def ask(*event):
    print(round(elapsed * 1000), *event, flush=True)
    return sys.stdin.readline().rstrip("\n")


async def sleep_until(ms):
    await asyncio.sleep(int(ms) / 1000 - elapsed)


class Selector(selectors.SelectSelector):
    def select(self, timeout=None):
        global elapsed
        if timeout:
            started.wait()
        if not (ready := super().select(0)):
            elapsed += timeout
        return ready


class Transport:
    def __init__(self, protocol, host):
        self.protocol, self.host = protocol, host
        protocol.connection_made(self)

    def write(self, request):
        head, _, body = request.decode().partition("\r\n\r\n")
        steps = ask("request", self.host + head.split()[1].partition("?")[0], body).split("\t")
        self.response = asyncio.ensure_future(self.respond(*(step.split(" ", 1) for step in steps)))

    def abort(self):
        if hasattr(self, "response"):
            self.response.cancel()

    async def respond(self, start, *lines):
        await sleep_until(start[0])
        if error := {"reset": ConnectionResetError, "certificate": ssl.SSLCertVerificationError}.get(start[1]):
            return self.protocol.connection_lost(error())
        self.protocol.data_received(f"HTTP/1.1 {start[1]} \r\nTransfer-Encoding: chunked\r\n\r\n".encode())
        for due, line in lines:
            await sleep_until(due)
            self.protocol.data_received(f"{len(line) + 1:x}\r\n{line}\n\r\n".encode())
        self.protocol.data_received(b"0\r\n\r\n")


def main(end, *jobs):
    time.clock_gettime = lambda _clock: EPOCH + elapsed
    sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "sdk/python"))
    import lockd.aio
    import lockd.web.engine

    class Loop(lockd.web.engine.Loop):
        def __init__(self):
            asyncio.SelectorEventLoop.__init__(self, Selector())

        async def create_connection(self, new_protocol, host, *_, **__):
            global elapsed
            if HANDSHAKE_MS:
                await asyncio.sleep(0.001)
                elapsed += HANDSHAKE_MS / 1000  # CPU time, in which the loop does nothing else
            transport = Transport(new_protocol(), host)
            return transport, transport.protocol

    async def run(number, start, finish, name=None):
        await sleep_until(start)
        try:
            if name == "observe":
                async for _ in await client.observe(name):
                    pass
            async with client.lock(name or str(number)):
                work = asyncio.ensure_future(sleep_until(finish))
                while not work.done():
                    with contextlib.suppress(asyncio.CancelledError):  # the code ignores its signal
                        await asyncio.shield(work)
            ask("done", number, "ok")
        except lockd.Error as error:
            ask("done", number, "lost" if isinstance(error, lockd.LockLost) else "error")

    async def run_all():
        asyncio.gather(*(run(number, *job.split(":")) for number, job in enumerate(jobs)))
        await sleep_until(end)
        os._exit(0)

    logging.getLogger("lockd").setLevel(logging.ERROR)
    lockd.web.engine.Loop = Loop
    urls = "https://127.0.0.1,https://127.0.0.2" if HANDSHAKE_MS else "http://127.0.0.1"
    client = lockd.aio.Client(os.environ.get("URLS") or urls)
    jobs_done = asyncio.run_coroutine_threadsafe(run_all(), client._engine.loop)  # the only loop in virtual time
    started.set()
    jobs_done.result()


main(*sys.argv[1:])
