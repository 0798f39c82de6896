# SPDX-License-Identifier: Apache-2.0
"""The drain of lockd-web, on raw connections. The conformance suite has the scenarios with the packages."""
import os
import signal
import subprocess
import time
from unittest import mock

from fixture import SELECTED, WEB, start_cluster, start_web
from harness import LONG_TTL_MS, read_to_end, read_until, receive
from processes import PATIENCE, eventually, run_tests


def acquire(web, name):
    return {"name": name, "token": web.post("lease/acquire", name=name, ttl_ms=LONG_TTL_MS)["token"]}


def begin_drain(web):
    web.process.terminate()
    # Without a pause, the next connection is often opened in the millisecond in which the drain begins.
    eventually(lambda: "moving the clients" in web.log.read_text(), interval=0)


def test_each_connection_fails_once_at_its_own_time():
    with start_web("--drain=12s") as web:
        lease, session = acquire(web, "moved"), web.post("open", ttl_ms=LONG_TTL_MS)["session"]
        old, of_session, stream = [web.connect() for _ in range(20)], web.connect(), web.connect()
        read_until(web.send("GET /v1/observe?name=moved HTTP/1.1", on=stream), b"event: leader")
        begin_drain(web)
        began, moved_after = time.monotonic(), []
        new, new_stream = web.connect(), web.send("GET /v1/observe?name=moved HTTP/1.1")
        while old:
            for connection in list(old):
                status, body, _ = receive(web.begin("lease/renew", on=connection, **lease))
                if status != 200:
                    assert (status, body["error"]["status"], read_to_end(connection)) == (503, "UNREACHABLE", b"")
                    old.remove(connection)
                    moved_after.append(time.monotonic() - began)
            assert receive(web.begin("lease/renew", on=new, **lease))[0] == 200
            assert receive(web.begin("renew", on=of_session, session=session))[0] == 200
            time.sleep(0.1)
        assert moved_after[-1] - moved_after[0] > 4, moved_after
        assert not read_to_end(stream).endswith(b"0\r\n\r\n"), "the stream has lasted until the shutdown"
        assert read_until(new_stream, b"0\r\n\r\n")
        assert web.process.wait(PATIENCE) == 0


def test_connection_misses_its_turn():
    with start_web("--drain=10s") as web:
        lease = acquire(web, "rotating")
        unused = [web.connect() for _ in range(20)]
        web.post("lease/renew", **lease)  # the gateway has now accepted them
        begin_drain(web)
        for _ in range(14):
            web.post("lease/renew", **lease)
            time.sleep(0.5)
        # At most 4 s of the 7.5 s with turns are recent enough.
        assert sum(receive(web.begin("lease/renew", on=each, **lease))[0] == 503 for each in unused) <= 13


def test_drain_ends_early():
    with mock.patch.dict(os.environ, LOCKD_WEB_DRAIN="1h"):
        for ending in "no clients", signal.SIGTERM, signal.SIGINT:
            with start_web() as web, web.send("GET /v1/watch HTTP/1.1") as stream:
                read_until(stream, b"id:")
                begin_drain(web)
                if ending == "no clients":
                    stream.close()
                else:
                    web.process.send_signal(ending)
                assert web.process.wait(PATIENCE) == 0


def test_gateway_stays_ready():
    with start_web("--drain=1h") as web, web.send("GET /v1/watch HTTP/1.1") as stream:
        read_until(stream, b"id:")
        begin_drain(web)
        eventually(lambda: receive(web.send("GET /readyz HTTP/1.1"))[:2] == (200, {"draining": True}))


def test_option_overrides_the_variable():
    with mock.patch.dict(os.environ, LOCKD_WEB_DRAIN="1h"), start_web("--drain=0") as web:
        acquire(web, "immediate")
    assert "moving the clients" not in web.log.read_text()
    refusal = subprocess.run([WEB, "--check-config"], env={"LOCKD_WEB_DRAIN": "soon"}, capture_output=True, text=True)
    assert refusal.returncode == 64 and "LOCKD_WEB_DRAIN: invalid duration" in refusal.stderr, refusal


start_cluster()
run_tests(globals(), SELECTED)
