# SPDX-License-Identifier: Apache-2.0
"""An intermediary that disturbs whole HTTP requests at random, as a load balancer with unhealthy gateways does."""
import collections
import contextlib
import http.client
import json
import random
import threading
import time

from processes import PATIENCE
from proxy import Handler, Proxy

FAULTS = ("delay", "hang", "hang after delivery", "repeat", "repeat later", "cut", "cut after delivery",
          404, 429, 502, 503)
IN_A_ROW_MAX = 3
STREAM_S = 1  # an idle stream is cut after this time


class _Handler(Handler):
    def serve(self, action, body):
        requests = [json.loads(line) for line in body.splitlines()]
        if action != "batch":
            requests = [{"action": action, "body": x} for fields in requests for x in fields.get("leases", [fields])]
        fault, seconds = self.server.draw([(x["action"], x["body"]["name"]) for x in requests] or [(action, "")])
        if isinstance(fault, int):
            return self.send_error(fault)
        if fault == "delay":
            time.sleep(seconds)
        if fault in ("repeat", "hang after delivery", "cut after delivery"):
            self.deliver(body, forwards=False)
        if fault.startswith("hang"):
            self.rfile.read()
        if fault.startswith(("hang", "cut")):
            self.close_connection = True
            return
        self.deliver(body)
        self.server.answers.update(x["body"]["name"] for x in requests)
        if fault == "repeat later":
            self.server.after(seconds, lambda path=self.path: self.deliver(body, False, path))

    def deliver(self, body, forwards=True, path=None):
        """Sends the request to the gateway, and passes each part of the response on as it arrives."""
        path = path or self.path
        headers = {"Authorization": self.headers["Authorization"],
                   "Content-Type": "application/jsonl" if "batch" in path else "application/json"}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.gateway, PATIENCE)) as gateway:
            gateway.request("GET" if "observe" in path else "POST", path, body, headers)
            if body:
                self.server.last_delivery = time.monotonic()
            connection, response = gateway.sock, gateway.getresponse()
            if not forwards:
                return body and response.read()
            self.send_response(response.status)
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            with contextlib.suppress(TimeoutError):
                while data := response.read1():
                    self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))
                    if not body and not response.isclosed():
                        connection.settimeout(STREAM_S)
            self.wfile.write(b"0\r\n\r\n")


class FaultyProxy(Proxy):
    """Once `is_active` is set, it disturbs half of the requests, but at most IN_A_ROW_MAX attempts of an operation."""

    handler = _Handler

    def __init__(self, gateway, seed):
        self.is_active, self.last_delivery, self.answers = False, 0, collections.Counter()
        self.faults, self.repeated_releases, self.timers = collections.Counter(), set(), []
        self._random, self._in_a_row, self._upcoming = random.Random(seed), collections.Counter(), []
        super().__init__(gateway, {})

    def draw(self, operations):
        """Returns a fault or "", and a delay in seconds. Every fault occurs before any occurs again."""
        with self._mutex:
            fault = ""
            if self.is_active and self._random.random() < 0.5 and \
                    all(self._in_a_row[operation] < IN_A_ROW_MAX for operation in operations):
                self._upcoming = self._upcoming or self._random.sample(FAULTS, len(FAULTS))
                fault = self._upcoming.pop()
                self.faults[fault] += 1
            for action, name in operations:
                self._in_a_row[action, name] = self._in_a_row[action, name] + 1 if fault else 0
                if (fault, action) == ("repeat", "release"):
                    self.repeated_releases.add(name)
            return fault, self._random.uniform(0.1, 3)

    def after(self, seconds, action):
        timer = threading.Timer(seconds, action)
        timer.daemon = True
        timer.start()
        self.timers.append(timer)
