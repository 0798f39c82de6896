# SPDX-License-Identifier: Apache-2.0
"""One table of lock modes for every interface. A request is refused, or it admits the holders that it asks for.

Each interface makes ATTEMPTS try-locks for each request, and releases nothing in between. The result of an attempt is
`started`, `timeout` or `invalid MESSAGE`. The programs drivers/mode_calls.* take the fields of each Request, separated
by commas, and print one result per line.
"""
import contextlib
import json
import re
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.client import HTTPConnection
from typing import NamedTuple

from calls import Call, Calls
from driver import DRIVERS, PYTHON_OVER_HTTP
from processes import PATIENCE, eventually
from scenario import LONG_TTL_MS, Run, scenario

ATTEMPTS = UNLIMITED = 3
UINT32_MAX, INT32_MAX = 2**32 - 1, 2**31 - 1
HOLDERS_MAX = 4 << 20  # of one lock

# The families of interfaces: acquires in a session, the forms of the native libraries, and all others.
SESSION, FORM, OTHER = "session", "form", "other"
ALL, NONE = (SESSION, FORM, OTHER), ()

# shared, permits, of; the number of holders that the request asks for; the families that accept it
TABLE = [
    (0, 0, 0, 1, ALL),
    (0, 1, 1, 1, ALL),
    (0, 1, 2, 2, ALL),
    (0, 2, 2, 1, ALL),
    (0, 2, 5, 2, ALL),
    (0, 3, 2, None, NONE),
    (0, 0, 2, None, NONE),
    (0, 1, 0, None, NONE),
    (0, 1, UINT32_MAX, UNLIMITED, (SESSION, FORM)),
    (0, 2, UINT32_MAX, UNLIMITED, (SESSION, FORM)),
    (0, UINT32_MAX, UINT32_MAX, 1, (SESSION, FORM)),
    (1, 0, 0, UNLIMITED, ALL),
    (1, 1, 1, 1, NONE),
    (1, 1, 2, 2, NONE),
    (1, 2, 2, 1, NONE),
    (1, 3, 2, None, NONE),
    (1, 0, 2, None, NONE),
    (1, 1, 0, None, NONE),
    (1, UINT32_MAX, UINT32_MAX, 1, NONE),
    (1, 2, 2 * HOLDERS_MAX - 1, UNLIMITED, NONE),
    (1, 2, 2 * HOLDERS_MAX, UNLIMITED, (SESSION,)),  # from here on, no lock can reach the limit
    (1, 1, INT32_MAX, UNLIMITED, (SESSION,)),
    (1, 1, UINT32_MAX, UNLIMITED, (SESSION,)),
    (1, 2, UINT32_MAX, UNLIMITED, (SESSION,)),
]


class Request(NamedTuple):
    name: str
    more_name: str
    shared: int
    permits: int
    of: int
    cache: int


class Interface(NamedTuple):
    name: str
    family: str
    attempt: Callable[[list[Request]], list[str]]  # returns a result for each
    has_names: bool = False
    has_cache: bool = False
    has_messages: bool = True


def with_program(command: list, requests: list[Request]) -> list[str]:
    texts = [",".join(map(str, request)) for request in requests]
    return subprocess.check_output([*command, *texts], text=True, timeout=PATIENCE).splitlines()


def with_driver(run: Run, language: str, requests: list[Request]) -> list[str]:
    """The attempts are concurrent. Those for one request have the same name, so their results are in any order."""
    def results() -> list[str] | None:
        events = {request.name: [] for request in requests}
        for name, _, event in (line.partition(" ") for _, line in run.transcript.lines()):
            events.get(name, []).append(event.removeprefix("done "))
        is_complete = all(len(found) == ATTEMPTS for found in events.values())
        return [events[request.name].pop() for request in requests] if is_complete else None

    with Calls(run) as running:
        running.start([Call(language, request.name, request.more_name, shared=request.shared, permits=request.permits,
                            of=request.of, wait_ms=0) for request in requests])
        return eventually(results, f"{language} lacks results")


def with_lockctl(run: Run, verb: list[str], requests: list[Request]) -> list[str]:
    def attempt(number: int, request: Request) -> str:
        options = {"--shared": request.shared,
                   f"--permits={request.permits}/{request.of}": request.permits or request.of}
        rest = ["--", "sh", "-c", "echo; exec cat"] if verb == ["lock"] else [f"--request-id={number}"]
        command = run.cluster.command(*verb, *filter(None, request[:2]), "--try", f"--ttl={LONG_TTL_MS}ms",
                                      *(option for option, is_set in options.items() if is_set), *rest, user="app")
        process = jobs.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                      stderr=subprocess.PIPE, text=True))
        if process.stdout.readline():
            return "started"
        message = process.stderr.readline()
        return {64: f"invalid {message}", 75: "timeout"}.get(process.wait(), f"error {message}")

    with contextlib.ExitStack() as jobs:
        return [attempt(number, request) for number, request in enumerate(requests)]


def with_http(run: Run, route: str, requests: list[Request]) -> list[str]:
    def post(path: str, body: dict) -> tuple[int, str]:
        credentials = {"Authorization": f"Bearer {run.cluster.token}"} if run.cluster.token else {}
        connection.request("POST", f"/v1/{path}", json.dumps(body), {"Content-Type": "application/json", **credentials})
        response = connection.getresponse()
        return response.status, response.read().decode()

    def attempt(number: int, request: Request) -> str:
        mode = {"shared": bool(request.shared), "permits": request.permits, "of": request.of}
        body = {"wait_ms": 0, **{key: value for key, value in mode.items() if value}}
        if route == "acquire":
            body.update(names=list(filter(None, request[:2])),
                        session=json.loads(post("open", {"ttl_ms": LONG_TTL_MS})[1])["session"])
        else:
            body.update(name=request.name, request_id=str(number), ttl_ms=LONG_TTL_MS)
        status, text = post(route, body)
        return {200: "started", 409: "timeout", 400: f"invalid {text}"}.get(status, f"error {text}")

    with contextlib.closing(HTTPConnection("127.0.0.1", run.cluster.gateways[0].port, PATIENCE)) as connection:
        return [attempt(number, request) for number, request in enumerate(requests)]


def c_interfaces(run: Run) -> Iterator[Interface]:
    program = [*run.cluster.as_user("app"), run.cluster.build / "tests/conformance/mode-calls"]
    for function, family in {"lockd_acquire_with": SESSION, "lockd_acquire_with_async": SESSION,
                             "lockd_direct_acquire_with": SESSION, "lockd_lead": FORM, "lockd_lease_acquire": OTHER,
                             "lockd_lease_acquire_async": OTHER}.items():
        yield Interface(function, family, partial(with_program, [*program, function]), has_names=family != OTHER,
                        has_cache=True, has_messages=False)


def python_interfaces(run: Run, language: str) -> Iterator[Interface]:
    interpreter = run.commands[language][:run.commands[language].index(DRIVERS / "driver.py")]
    is_native = language not in PYTHON_OVER_HTTP
    token = [f"LOCKD_BEARER_TOKEN={run.cluster.token}"] if run.cluster.token and not is_native else []
    program = [*run.cluster.as_user("app"), "env", *token, *interpreter, DRIVERS / "mode_calls.py",
               run.cluster.endpoints if is_native else run.cluster.urls[0],
               "lockd.aio" if language.startswith("asyncio") else "lockd"]
    yield Interface(f"{language}.acquire_lease", OTHER, partial(with_program, [*program, "acquire_lease"]))
    if is_native:
        yield Interface(f"{language}.acquire_with", SESSION, partial(with_program, [*program, "acquire_with"]),
                        has_names=True, has_cache=True)


def interfaces(run: Run) -> Iterator[Interface]:
    for language in run.languages:
        yield Interface(language, FORM if language in ("c", "python", "asyncio") else OTHER,
                        partial(with_driver, run, language), has_names=True, has_messages=language != "c")
        if language == "c":
            yield from c_interfaces(run)
        elif language.startswith(("python", "asyncio")):
            yield from python_interfaces(run, language)
    yield Interface("lockctl.lock", OTHER, partial(with_lockctl, run, ["lock"]), has_names=True)
    yield Interface("lockctl.lease", OTHER, partial(with_lockctl, run, ["lease", "acquire"]))
    yield Interface("http.acquire", SESSION, partial(with_http, run, "acquire"), has_names=True)
    yield Interface("http.lease", OTHER, partial(with_http, run, "lease/acquire"))


def expectations(run: Run, interface: Interface) -> Iterator[tuple[Request, str]]:
    for shared, permits, of, holders, families in TABLE:
        if interface.name == "java" and of > INT32_MAX:
            continue
        for has_names in range(1 + interface.has_names):
            for cache in range(1 + interface.has_cache):
                stem = f"{run.name}/{interface.name}/{'shared+' * shared}{permits}of{of}{'+cache' * cache}"
                names = (f"{stem}+names/a", f"{stem}+names/b") if has_names else (stem, "")
                may_cache = interface.family == SESSION and not (shared or of > 1 or has_names)
                is_accepted = interface.family in families and (may_cache or not cache)
                yield Request(*names, shared, permits, of, cache), f"{holders} admitted" if is_accepted else "refused"


def summarize(interface: Interface, results: list[str]) -> str:
    words = [result.split()[0] for result in results]
    if set(words) <= {"started", "timeout"}:
        return f"{words.count('started')} admitted"
    # The drivers report some refusals as errors.
    names_cause = all(re.search(r"(?i)permits|\bof\b.* must", result) for result in results)
    if set(words) <= {"invalid", "error"} and names_cause or set(words) == {"invalid"} and not interface.has_messages:
        return "refused"
    return str(results)


def differences(run: Run, interface: Interface) -> list[str]:
    expected = dict(expectations(run, interface))
    results = interface.attempt([request for request in expected for _ in range(ATTEMPTS)])
    return [f"{request.name}: {seen} instead of {outcome}" for i, (request, outcome) in enumerate(expected.items())
            if (seen := summarize(interface, results[i * ATTEMPTS:(i + 1) * ATTEMPTS])) != outcome]


@scenario("modes")
def mode_table(run: Run) -> None:
    with ThreadPoolExecutor(3) as pool:
        wrong = [line for lines in pool.map(partial(differences, run), interfaces(run)) for line in lines]
    assert not wrong, "\n".join(["the table of modes", *wrong])
