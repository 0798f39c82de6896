# SPDX-License-Identifier: Apache-2.0
"""Servers that stand between a package and a real gateway, and inject faults."""
import asyncio
import contextlib
import http.client
import http.server
import json
import queue
import socket
import socketserver
import threading
import time
import urllib.parse

from processes import PATIENCE


class Exchange:
    """One request, and the ways to answer it. `number` counts the earlier ones with the same lock name and action."""

    batched = listed = False

    def __init__(self, handler, action, fields):
        self._handler, self._proxy = handler, handler.server
        self.connection, self.path, self.headers = handler, handler.path, handler.headers
        self.action, self.fields, self.name = action, fields, fields["name"]
        self.time = time.monotonic()
        self.status = None  # of the response, once it has been sent
        self._proxy.record(self)

    def serve(self):
        self._proxy.rules.get(self.action, Exchange.relay)(self)

    def post(self, action, fields):
        """Sends a request to the gateway as the same user. Returns the status and the body of the response."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._proxy.gateway, PATIENCE)) as gateway:
            headers = {"Authorization": self.headers["Authorization"], "Content-Type": "application/json"}
            gateway.request("POST", f"/v1/lease/{action}", json.dumps(fields, separators=",:"), headers)
            response = gateway.getresponse()
            return response.status, json.load(response)

    def forward(self):
        return self.post(self.action, self.fields)

    def relay(self):
        self.reply(*self.forward())

    def reply(self, status, body, length=None, **headers):
        data = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.status = status
        self._handler.send_response(status)
        for key, value in {"Content-Length": length or len(data), **headers}.items():
            self._handler.send_header(key, value)
        self._handler.end_headers()
        self._handler.wfile.write(data)

    def fail(self, http_status, status):
        self.reply(http_status, {"error": {"status": status, "field": None, "message": "injected failure"}})

    def drop(self):
        self._handler.close_connection = True

    def hang(self):
        """Returns when the client has closed the connection."""
        self._handler.rfile.read()
        self.drop()


class Entry(Exchange):
    """One lease of a list. The rule for "renew" answers it like a single renewal."""

    listed = True

    def __init__(self, handler, fields, index, answers):
        self.index, self._answers = index, answers
        super().__init__(handler, "renew", fields)

    def reply(self, status, body, **headers):
        self.status = status
        self._answers.put((self.index, status, body, headers))

    def drop(self):
        """Closes the connection of the whole list."""
        self._answers.put(None)

    def hang(self):
        """Leaves the entry unanswered."""


class LeaseList(Exchange):
    """A list of renewals. Unless the rule for "list" answers it, it combines its entries' answers as a gateway does."""

    def __init__(self, handler, fields):
        self.entries, self.renewed = fields["leases"], set()
        super().__init__(handler, "list", {**fields, "name": self.entries[0]["name"]})

    def serve(self):
        self._proxy.rules.get("list", LeaseList.combine)(self)

    def forward(self):
        return self.post("renew", {"leases": self.entries})

    def refuse(self):
        """Answers like a gateway without lists."""
        message = "unknown field leases for /v1/lease/renew; valid fields: name"
        self.reply(400, {"error": {"status": "MISUSE", "field": "leases", "message": message}})

    def combine(self):
        answers, results = queue.SimpleQueue(), [-1] * len(self.entries)
        for entry in [Entry(self._handler, fields, i, answers) for i, fields in enumerate(self.entries)]:
            threading.Thread(target=entry.serve, daemon=True).start()
        with contextlib.suppress(queue.Empty):
            for _ in results:
                if not (answer := answers.get(timeout=0.2 if max(results) >= 0 else PATIENCE)):
                    return self.drop()
                index, status, body, headers = answer
                if status == 401 or not isinstance(body, dict):  # such a response is not about one lease
                    return self.reply(status, body, **headers)
                if status < 500:
                    results[index] = body["lease_ms"] if status == 200 and not body.get("recalled") else 0
        if max(results) >= 0:
            return self.reply(200, {"leases_ms": results}, **headers)
        self.fail(504, "DEADLINE")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):  # clients abandon their attempts
            super().handle()

    def do_POST(self):
        length = int(self.headers["Content-Length"] or 0)
        body = self.rfile.read(length)
        if len(body) < length:
            self.close_connection = True
        else:
            self.serve(urllib.parse.urlsplit(self.path).path.rpartition("/")[2], body)

    do_GET = do_POST

    def serve(self, action, body):
        if action == "batch":
            self.server.serve_batch(self, body)
        else:
            fields = json.loads(body) if body else dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
            (LeaseList(self, fields) if "leases" in fields else Exchange(self, action, fields)).serve()

    def log_message(self, *_):
        pass


class Proxy(http.server.ThreadingHTTPServer):
    """Relays the requests for leases. `rules` maps an action, such as "renew", to a function that answers instead.
    It refuses batches, as a gateway of 0.4.0 does."""

    handler = Handler
    request_queue_size = 1024

    def __init__(self, gateway, rules, address=("127.0.0.1", 0)):
        super().__init__(address, self.handler)
        self.gateway, self.rules, self.exchanges = gateway, rules, []
        self._mutex, self._by_request = threading.Lock(), {}
        self.url = f"http://{address[0]}:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def server_bind(self) -> None:
        socketserver.TCPServer.server_bind(self)  # HTTPServer would look up the address in DNS
        self.server_port = self.server_address[1]

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def received(self, name, action):
        return list(self._by_request.get((name, action), []))

    def record(self, exchange):
        """Numbers the exchange before a scenario's thread can see it."""
        with self._mutex:
            same = self._by_request.setdefault((exchange.name, exchange.action), [])
            exchange.number = len(same)
            same.append(exchange)
            self.exchanges.append(exchange)

    def serve_batch(self, handler, _body):
        handler.send_error(404)


class Relay:
    """Relays TCP connections to a gateway. New ones wait for their turn, and open ones are not delayed. `arrivals` has
    the times of the connections, and `requests` those of the clients' data. Each new one waits `latency` s more."""

    def __init__(self, gateway, per_second=1000, scheme="https", latency=0):
        self._gateway, self._interval, self._next_turn = gateway, 1 / per_second, 0
        self.arrivals, self.requests, self.refuses, self._latency = [], [], False, latency
        self._generation = self._hangs = self._delay = 0
        self._clients = []
        listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"{scheme}://127.0.0.1:{listener.getsockname()[1]}"
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=asyncio.run, args=[self._serve(listener)], daemon=True)
        self._thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._stopping.set()
        self._thread.join()

    def freeze(self, hangs):
        """The open connections relay nothing more, and neither do the next `hangs` ones."""
        self._hangs = hangs
        self._generation += 1

    def restart(self, delay):
        """Closes the open connections. New ones wait for the delay in seconds, which counts from the first of them."""
        self._delay = delay
        for client in list(self._clients):
            self._loop.call_soon_threadsafe(client.close)

    async def _serve(self, listener):
        self._loop = asyncio.get_running_loop()
        server = await asyncio.start_server(self._relay, sock=listener, backlog=4096)
        while not self._stopping.is_set():
            await asyncio.sleep(0.1)
        server.close()

    async def _relay(self, from_client, to_client):
        now = asyncio.get_running_loop().time()
        self.arrivals.append(time.monotonic())
        self._clients.append(to_client)
        self._hangs -= 1
        with contextlib.suppress(asyncio.CancelledError, ConnectionError), contextlib.closing(to_client):
            if self.refuses:
                return
            if self._hangs >= 0:
                await asyncio.Event().wait()
            self._next_turn, self._delay = max(self._next_turn + self._interval, now + self._delay), 0
            await asyncio.sleep(self._next_turn - now + self._latency)
            from_gateway, to_gateway = await asyncio.open_connection("127.0.0.1", self._gateway)
            await asyncio.gather(self._copy(from_client, to_gateway, self.requests),
                                 self._copy(from_gateway, to_client, []))

    async def _copy(self, source, destination, times):
        generation = self._generation
        with contextlib.suppress(ConnectionError), contextlib.closing(destination):
            while data := await source.read(65536):
                if generation == self._generation:
                    times.append(time.monotonic())
                    destination.write(data)
