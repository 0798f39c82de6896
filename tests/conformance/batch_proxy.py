# SPDX-License-Identifier: Apache-2.0
"""A proxy that serves batches, and applies its rules to each line as it does to a single request."""
import json
import queue
import threading

from proxy import Exchange, Proxy


class Line(Exchange):
    batched = True

    def __init__(self, handler, request, index, answers):
        self.index, self._answers = index, answers
        super().__init__(handler, request["action"], request["body"])

    def reply(self, status, body):
        self.status = status
        self._answers.put({"index": self.index, "status": status, "body": body})

    def drop(self):
        """Ends the whole response early."""
        self._answers.put(None)

    def hang(self):
        """Leaves the line unanswered."""


class BatchProxy(Proxy):
    """With `buffers`, it holds back the response to a probe."""

    def __init__(self, gateway, rules, buffers=False):
        self.buffers = buffers
        self.probes, self.batches = 0, 0
        super().__init__(gateway, rules)

    def serve_batch(self, handler, body):
        def write(text):
            handler.wfile.write(b"%x\r\n%s\r\n" % (len(text), text.encode()))

        probe = handler.path.endswith("?probe=true")
        self.probes += probe
        self.batches += not probe
        answers = queue.SimpleQueue()
        lines = [Line(handler, json.loads(text), i, answers) for i, text in enumerate(body.splitlines())]
        handler.send_response(200)
        handler.send_header("Content-Type", "application/jsonl")
        handler.send_header("Transfer-Encoding", "chunked")
        handler.end_headers()
        if not self.buffers:
            write(f'{{"accepted":{len(lines)}}}\n')
        if probe:
            return handler.rfile.read()
        for line in lines:
            threading.Thread(target=line.serve, daemon=True).start()
        unanswered = len(lines)
        while unanswered:
            try:
                answer = answers.get(timeout=0.2)
            except queue.Empty:
                write(" ")
                continue
            if answer is None:
                break
            text = json.dumps(answer)
            write(text[:20])  # a line can arrive in pieces
            write(text[20:] + "\n")
            unanswered -= 1
        write("")
