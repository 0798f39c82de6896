# SPDX-License-Identifier: Apache-2.0
"""Runs an HTTP package with a virtual clock, and takes the place of its transport. Times are in milliseconds.

A driver gets the arguments `END START:FINISH[:LOCK]...`. For each job, it acquires a lock with the default options at
START, and releases it at FINISH. The jobs are numbered from 0, and LOCK defaults to that number. If LOCK is
`observe`, the job observes an election instead. The variable `URLS` can list the gateways, separated by commas. The
driver prints these events, and reads one line after each:

    TIME done JOB ok|lost|error     the line is empty
    TIME request HOST/PATH BODY     the line is `TIME STATUS`, followed by `TIME TEXT` for each line of the response

Tabs separate the lines of a body. The statuses `reset` and `certificate` are failures of the connection.
"""
import collections
import dataclasses
import json
import subprocess

HANG_MS = 20_000  # longer than any attempt
GRANT = 200, {"held": True, "token": "1", "ttl_ms": 10_000, "lease_ms": 9900}
LIST_PATIENCE_MS = 200  # the gateway replies to a partly answered list after this time without progress
NO_LISTS = 400, {"error": {"status": "MISUSE", "field": "leases",
                           "message": "unknown field leases for /v1/lease/renew; valid fields: name"}}


def failure(http_status, status):
    return http_status, {"error": {"status": status, "message": "injected failure"}}


def combine(answers):
    """Returns the answer to a list, from those to its entries in the order of their delays."""
    results, latest = [-1] * len(answers), None
    for ms, status, body, index in answers:
        if latest is not None and ms > latest + LIST_PATIENCE_MS:
            break
        if status < 500:
            results[index], latest = body["lease_ms"] if status == 200 and not body.get("recalled") else 0, ms
    if latest is None:
        return answers[-1]
    return latest + LIST_PATIENCE_MS * (-1 in results), 200, {"leases_ms": results}, 0


@dataclasses.dataclass
class Attempt:
    """`number` counts the earlier attempts with the same lock and action, and `index` the earlier lines or entries."""
    time: int
    action: str
    lock: int
    number: int
    index: int
    batched: bool
    body: dict


@dataclasses.dataclass
class Request:
    """Its methods return responses. The kind is `single`, `list`, `batch`, `probe` or `spare`. An observation has
    no attempts."""
    time: int
    kind: str
    attempts: list[Attempt]
    host: str

    def serve(self, answer=lambda attempt: (2, *GRANT), delay=1):
        """The gateway gets the request after the delay. `answer` returns a further delay, a status and a body."""
        begin = self.time + delay
        if self.kind == "spare":
            return [(begin, 200), (begin, "{}")]
        answers = sorted(((*answer(attempt), attempt.index) for attempt in self.attempts), key=lambda each: each[0])
        if self.kind == "list":
            answers = [combine(answers)]
        if self.kind in ("single", "list"):
            ms, status, body, _ = answers[0]
            return [(begin + ms, status), (begin + ms, json.dumps(body))]
        return [(begin, 200), (begin, json.dumps({"accepted": len(answers)})),
                *((begin + ms, json.dumps({"index": i, "status": status, "body": body}))
                  for ms, status, body, i in answers)]

    def stream(self, *events):
        """Each event of an observation is a delay and a line. The response ends after the last."""
        return [(self.time + 1, 200), *((self.time + ms, text) for ms, line in events for text in (line, ""))]

    def reject(self, status):
        return [(self.time + 1, status)]

    def hang(self):
        return [(self.time + HANG_MS, "reset")]


class Simulation:
    """One complete run. `respond` maps each Request to its response, and `jobs` has the fields of each job.

    Without `has_lists`, the gateway refuses each list at once, and `refusals` has their times.
    """

    def __init__(self, command, jobs, respond=Request.serve, end=None, has_lists=True):
        self.refusals, self._has_lists = [], has_lists
        self.requests, self.results, self.ends = [], collections.Counter(), {}
        self._numbers = collections.Counter()
        end = end or max(job[1] for job in jobs) + 20_000
        with subprocess.Popen([*command, str(end), *(":".join(map(str, job)) for job in jobs)],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1) as driver:
            for line in driver.stdout:
                time, event, subject, rest = line.rstrip("\n").split(" ", 3)
                if event == "done":
                    self.results[rest] += 1
                    self.ends[int(subject)] = int(time)
                steps = self._answer(int(time), subject, rest, respond) if event == "request" else []
                driver.stdin.write("\t".join(f"{at} {text}" for at, text in steps) + "\n")
        assert driver.returncode == 0, f"the driver has ended with {driver.returncode}"

    def _answer(self, time, path, body, respond):
        action, lines = path.rpartition("/")[2], [json.loads(text) for text in body.split("\t") if text]
        kind = {"batch": "batch" if lines else "probe", "readyz": "spare"}.get(action, "single")
        request = Request(time, kind, [], path.partition("/")[0])
        assert not any("leases" in line.get("body", ()) for line in lines), "a list is a line of a batch"
        if action == "renew" and "leases" in lines[0]:
            assert len(lines[0]) == 1 and 1 < len(lines[0]["leases"]) <= 1000 and len(body) <= 128 << 10, body[:200]
            request.kind, lines = "list", lines[0]["leases"]
            if not self._has_lists:
                self.refusals.append(time)
                return [(time + 1, 400), (time + 1, json.dumps(NO_LISTS[1]))]
        for index, line in enumerate(lines if action == "batch" else [{"action": action, "body": x} for x in lines]):
            key = line["action"], int(line["body"]["name"])
            request.attempts.append(Attempt(time, *key, self._numbers[key], index, action == "batch",
                                            line["body"]))
            self._numbers[key] += 1
        self.requests.append(request)
        return respond(request)

    def times(self, kind=None, begin=0, end=float("inf")):
        return [x.time for x in self.requests if kind in (None, x.kind) and begin <= x.time < end]

    def attempts(self, action, begin=0, end=float("inf")):
        return [x for request in self.requests for x in request.attempts
                if x.action == action and begin <= x.time < end]
