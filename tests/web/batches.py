# SPDX-License-Identifier: Apache-2.0
"""batches.py BUILD DIRECTORY METRICS_PORT: the checks of batches.sh."""
import collections
import contextlib
import http.client
import json
import socket
import struct
import sys
from pathlib import Path

from harness import LONG_TTL_MS, Instance
from processes import PATIENCE, eventually, frozen, run_tests

build, directory, metrics_port = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3])
nodes = [int(path.read_text()) for path in directory.glob("node*.pid")]
LONG = {"ttl_ms": LONG_TTL_MS, "wait_ms": 600000}


def start(name, *options, **limits):
    return Instance(build, directory / f"web-{name}.log", "--timeout=20s", *options, **limits)


def line(action, **body):
    return json.dumps({"action": action, "body": body}).encode() + b"\n"


def send(instance, lines, *headers, query="", content_type="application/jsonl"):
    body = b"".join(lines)
    with instance.send(f"POST /v1/lease/batch{query} HTTP/1.1", f"Content-Type: {content_type}",
                       f"Content-Length: {len(body)}", *headers, body=body) as connection:
        response = http.client.HTTPResponse(connection)
    response.begin()
    return response


def begin(instance, lines, *headers, **options):
    response = send(instance, lines, *headers, **options)
    assert response.status == 200, response.read()
    assert json.loads(response.readline()) == {"accepted": len(lines)}
    return response


def answers(response):
    found = sorted(map(json.loads, response.read().splitlines()), key=lambda answer: answer["index"])
    return [(answer["status"], answer["body"]) for answer in found]


def statuses(response):
    return [status for status, _ in answers(response)]


def metrics():
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", metrics_port, PATIENCE)) as connection:
        connection.request("GET", "/metrics")
        rows = [row.rpartition(" ") for row in connection.getresponse().read().decode().splitlines() if row[0] != "#"]
    return collections.Counter({key.removeprefix("lockd_gateway_"): float(value) for key, _, value in rows})


def await_waiters(name, count):
    eventually(lambda: web.get(f"lock?name={name}").get("waiting") == count, f"{name}: not {count} waiters")


def is_free(name):
    return not web.get(f"lock?name={name}").get("holders")


def test_full_batch_and_its_metrics():
    before = metrics()
    grants = answers(begin(web, [line("acquire", name=f"full/{i}", **LONG) for i in range(1000)]))
    held = [{"name": f"full/{i}", "token": grant["token"]} for i, (_, grant) in enumerate(grants)]
    for action, status in ("renew", 200), ("release", 200), ("renew", 409):
        assert statuses(begin(web, [line(action, **each) for each in held])) == [status] * 1000
    added = metrics() - before
    for action, status, count in ("acquire", 200, 1000), ("renew", 409, 1000), ("batch", 200, 4):
        assert added[f'requests_total{{request="/v1/lease/{action}",code="{status}"}}'] == count, added


def test_lines_share_writes():
    before = web.segments_to_nodes()
    for _ in range(20):
        assert statuses(begin(web, [line("release", name=f"writes/{i}", token="1") for i in range(10)])) == [409] * 10
    assert 20 <= (segments := web.segments_to_nodes() - before) < 120, segments


def test_bad_line_fails_alone():
    bad = {b"{\n": "not valid JSON", b'"\xff"\n': "UTF-8", b"\0\n": "not valid JSON", b"[]\n": "action and body",
           b'{"action":"renew","body":{},"id":1}\n': "action and body", b'{"action":"renew","body":1}\n': "object",
           line("batch"): "unknown action", line("../break"): "unknown action", line("acquire"): "name is missing",
           line("acquire", name="a", ttl_ms=1): "ttl_ms must", line("acquire", name="a", shared=True): "request_id"}
    *refusals, grant = answers(begin(web, [*bad, line("acquire", name="after-bad")]))
    assert grant[1]["held"]
    for (status, body), words in zip(refusals, bad.values(), strict=True):
        assert status == 400 and words in body["error"]["message"], body


def test_file_from_an_editor():
    lines = [b"\xef\xbb\xbf" + line("acquire", name="edited/1").strip() + b"\r\n\r\n",
             line("acquire", name="edited/2").strip()]
    assert statuses(begin(web, lines, content_type="application/x-ndjson; charset=utf-8")) == [200, 200]
    assert statuses(begin(web, [])) == []


def test_refused_batch_runs_nothing():
    acquire = line("acquire", name="refused", **LONG)
    assert send(web, [acquire] * 1001).status == 413
    assert send(web, [acquire, b" " * (128 << 10)]).status == 413
    assert send(web, [acquire], content_type="text/plain").status == 415
    assert send(web, [acquire], query="?probe=true").status == 400
    assert send(web, [acquire], "Authorization: Bearer unknown").status == 401
    with start("read-only") as read_only:
        assert send(read_only, [acquire]).status == 403
    assert is_free("refused")


def test_waiter_delays_no_other_line():
    token = web.post("lease/acquire", name="busy", **LONG)["token"]
    response = begin(web, [line("acquire", name="busy", **LONG), line("renew", name="busy", token=token),
                           line("acquire", name="busy", request_id="withdrawn", **LONG)])
    assert json.loads(response.readline())["index"] == 1
    assert response.read(2) == b"  ", "no heartbeat"
    await_waiters("busy", 2)
    web.post("lease/release", name="busy", request_id="withdrawn")
    assert json.loads(response.readline())["body"]["error"]["status"] == "CANCELLED"
    web.post("lease/release", name="busy", token=token)
    assert statuses(response) == [200]


def test_closed_connection_cancels_only_unanswered_lines():
    response = begin(web, [line("acquire", name="closed", **LONG)] * 3)
    assert json.loads(response.readline())["status"] == 200
    await_waiters("closed", 2)
    response.close()
    await_waiters("closed", 0)
    assert not is_free("closed")


def test_unsent_grant_is_released():
    token = web.post("lease/acquire", name="unsent", **LONG)["token"]
    response = begin(web, [line("acquire", name="unsent", **LONG)])
    await_waiters("unsent", 1)
    with start("other", "--act") as other, frozen(web.process.pid):
        other.post("lease/release", name="unsent", token=token)
        response.close()
    eventually(lambda: is_free("unsent"), "the grant stays")


def test_received_grants_survive_an_unfinished_response():
    body, received = b"".join(line("acquire", name=f"cut/{i}", **LONG) for i in range(1000)), b""
    with socket.socket() as connection:
        # The socket then takes only a part of the answers. HTTP/1.0 has no chunks that could split them.
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
        connection.connect(("127.0.0.1", web.port))
        web.send("POST /v1/lease/batch HTTP/1.0", "Content-Type: application/jsonl", f"Content-Length: {len(body)}",
                 body=body, on=connection)
        eventually(lambda: not is_free("cut/999"), "the last lock is not granted")
        with frozen(web.process.pid):
            connection.settimeout(0.5)
            with contextlib.suppress(TimeoutError):
                while piece := connection.recv(65536):
                    received += piece
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.close()
    eventually(lambda: metrics()['limit_used{limit="batched_requests"}'] == 0, "the batch does not end")
    grants = [json.loads(text) for text in received.split(b"\n")[:-1] if b'"index"' in text]
    renewals = [line("renew", name=f"cut/{grant['index']}", token=grant["body"]["token"]) for grant in grants]
    lost = len(grants) - statuses(begin(web, renewals)).count(200)
    assert lost == 0, f"{lost} of {len(grants)} received grants were released"


def test_lines_count_as_waiters():
    token = web.post("lease/acquire", name="crowded", **LONG)["token"]
    with start("small", "--act", files=256) as small:
        response = begin(small, [line("acquire", name="crowded", **LONG)] * 200)
        assert json.loads(response.readline())["body"]["error"]["status"] == "BUSY"
        small.await_log("limit on waiters_per_lock")
        assert statuses(begin(small, [line("renew", name="crowded", token=token)])) == [200]


def test_shutdown_answers_every_line():
    token = web.post("lease/acquire", name="stopping", **LONG)["token"]
    with start("stopping", "--act") as stopping:
        waiter = begin(stopping, [line("acquire", name="stopping", **LONG)])
        await_waiters("stopping", 1)
        probe = begin(stopping, [], query="?probe=true")
        assert probe.read(2) == b"  "
        with frozen(*nodes):
            renewal = begin(stopping, [line("renew", name="stopping", token=token)])
            stopping.process.terminate()
            with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
                probe.read()
                raise AssertionError("the probe has ended early without an error")
        assert statuses(renewal) == [200]
        assert "shutting down" in answers(waiter)[0][1]["error"]["message"]
        stopping.process.wait(PATIENCE)


def test_nothing_stays_counted():
    begin(web, [], query="?probe=true").close()
    keys = [f'limit_used{{limit="{limit}"}}' for limit in ("batched_requests", "waiters", "requests")]
    eventually(lambda: [metrics().get(key) for key in keys] == [0, 0, 0], "a limit is still in use")


with start("main", "--act", f"--listen-metrics=127.0.0.1:{metrics_port}") as web:
    run_tests(globals())
