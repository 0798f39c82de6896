# SPDX-License-Identifier: Apache-2.0
"""An HTTP/1.1 connection on the event loop.

http.client parses the responses. It expects a blocking file, so a step that runs out of input is undone, and repeated
when more has arrived.
"""

from __future__ import annotations

import asyncio
import http.client
import json
import math
import ssl
from collections.abc import Callable
from typing import Any, TypeVar, cast

Document = dict[str, Any]
_Result = TypeVar("_Result")

BYTES_MAX = 64 << 20  # a lock lists all of its waiters


class _Incomplete(Exception):
    pass


class _Input:
    """The received bytes, with the methods of a socket and of its file that HTTPResponse calls."""

    def __init__(self) -> None:
        self.data, self.position, self.has_ended = bytearray(), 0, False

    def read(self, size: int) -> bytes:
        if self.position + size > len(self.data) and not self.has_ended:
            raise _Incomplete
        part = bytes(self.data[self.position:self.position + size])
        self.position += len(part)
        return part

    def read1(self, size: int) -> bytes:
        return self.read(min(size, len(self.data) - self.position or 1))

    def readline(self, limit: int) -> bytes:
        end = self.data.find(b"\n", self.position, self.position + limit)
        return self.read(limit if end < 0 else end + 1 - self.position)

    def makefile(self, _mode: str) -> _Input:
        return self

    def close(self) -> None:
        pass

    flush = close


class Connection(asyncio.Protocol):
    _transport: asyncio.Transport
    _response: http.client.HTTPResponse

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        self.tls = tls  # the client's context when it opened the connection
        self.retire_at = math.inf  # is set once the client has another context
        self.on_lost: Callable[[Connection], None] | None = None
        self._input = _Input()
        self._error: Exception | None = None
        self._changed = asyncio.Event()
        self._head = bytearray()  # of the previous response
        self._state_after_head: dict[str, object] = {}

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._input.data += data
        self._changed.set()
        if len(self._input.data) > BYTES_MAX:
            self.close()

    def connection_lost(self, error: Exception | None) -> None:
        self._error, self._input.has_ended = self._error or error, True
        self._changed.set()
        if self.on_lost:
            self.on_lost(self)

    def close(self) -> None:
        if not self._input.has_ended:
            self._input.has_ended = True
            self._transport.abort()

    def is_reusable(self) -> bool:
        """Applies once the response has been read."""
        return not ((self._head and self._response.will_close) or self._input.data or self._input.has_ended)

    async def send(self, request: bytes) -> int:
        """Return the HTTP status of the response."""
        self._response = http.client.HTTPResponse(cast(Any, self._input))
        self._transport.write(request)
        await self._parse(self._read_head)
        return self._response.status

    def _read_head(self) -> None:
        """Parsing the headers is the most expensive part of a renewal, and they change only once per second."""
        if self._head and self._input.data.startswith(self._head):
            self._input.position = len(self._head)
            vars(self._response).update(self._state_after_head)
        else:
            self._response.begin()
            self._head, self._state_after_head = self._input.data[:self._input.position], dict(vars(self._response))

    async def read(self) -> bytes:
        """Return the next part of the body, which is empty at its end."""
        part = await self._parse(lambda: self._response.read1(1 << 16))
        if not part and self._response.length:
            raise EOFError("the response is incomplete")
        return part

    async def read_document(self) -> Document | None:
        """Return None unless the body is a JSON object."""
        body = bytearray()
        while part := await self.read():
            body += part
            if len(body) > BYTES_MAX:
                raise EOFError("the response is too large")
        try:
            document = json.loads(body)
        except ValueError:
            return None
        return document if isinstance(document, dict) else None

    async def _parse(self, step: Callable[[], _Result]) -> _Result:
        state = dict(vars(self._response))
        while self._input.data or not self._error:
            try:
                result = step()
                del self._input.data[:self._input.position]
                return result
            except _Incomplete:
                vars(self._response).update(state)
            finally:
                self._input.position = 0
            self._changed.clear()
            await self._changed.wait()
        raise self._error
