# SPDX-License-Identifier: Apache-2.0
"""http.client parses a response correctly, however the network divides or truncates it."""
import asyncio
import http.client
import random
import unittest
from unittest import mock

from lockd.web.connection import Connection

BODY = b'{"a": "b\xc3\xa9"}'
WITH_LENGTH = b"HTTP/1.1 200 OK\r\ncontent-length: 12\r\n\r\n" + BODY
CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x=y\r\n%b\r\nA\r\n%b\r\n" % (BODY[:2], BODY[2:])
IS_REUSABLE = {
    WITH_LENGTH: True,
    b"HTTP/1.1 100 Continue\r\n\r\n" + WITH_LENGTH: True,
    CHUNKED + b"0\r\nTrailer: 1\r\n\r\n": True,
    WITH_LENGTH.replace(b"OK", b"OK\r\nConnection: close"): False,
    WITH_LENGTH + b"HTTP/1.1 408 ": False,
}


async def exchange(connection, data, sizes, closes=False):
    async def feed(rest):
        while rest:
            size = sizes()
            connection.data_received(rest[:size])
            rest = rest[size:]
            await asyncio.sleep(0)
        if closes:
            connection.connection_lost(None)

    connection.connection_made(mock.Mock())
    feeding = asyncio.ensure_future(feed(data))
    try:
        return await connection.send(b""), await connection.read_document()
    finally:
        await feeding


class Parsing(unittest.IsolatedAsyncioTestCase):
    async def test_any_division(self):
        chance, expected = random.Random(1), (200, {"a": "bé"})
        for sizes in [lambda: 1, lambda: 1000] + [lambda: chance.randint(1, 20)] * 10:
            for response, is_reusable in IS_REUSABLE.items():
                connection = Connection()
                for _ in range(1 + is_reusable):
                    self.assertEqual(await exchange(connection, response, sizes), expected, response)
                    self.assertEqual(connection.is_reusable(), is_reusable, response)
            self.assertEqual(await exchange(Connection(), b"HTTP/1.0 200 OK\n\n" + BODY, sizes, True), expected)

    async def test_a_connection_with_different_responses(self):
        connection, other = Connection(), b"HTTP/1.1 409 Conflict\r\ncontent-length: 2\r\n\r\n{}"
        for response in WITH_LENGTH, WITH_LENGTH, other, other, WITH_LENGTH:
            expected = (409, {}) if response is other else (200, {"a": "bé"})
            self.assertEqual(await exchange(connection, response, lambda: 1000), expected)

    async def test_any_truncation(self):
        for response in WITH_LENGTH, CHUNKED:
            for length in range(response.index(b"\r\n\r\n"), len(response)):
                with self.subTest(response[:length]), self.assertRaises((EOFError, http.client.HTTPException)):
                    await exchange(Connection(), response[:length], lambda: 7, True)
