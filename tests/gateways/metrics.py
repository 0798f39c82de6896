# SPDX-License-Identifier: Apache-2.0
"""The metrics of requests and limits, and the log lines about limits and pauses."""
import re
import shutil
import signal
import socket
import subprocess
import time
from pathlib import Path

from fixture import SELECTED, await_metric, fetch, scrape, start_cluster, start_redis, start_web
from harness import LONG_TTL_MS, read_until, receive
from processes import GatewayProcess, run_tests
from resp import Connection

RULES = Path(__file__).parents[2] / "examples/monitoring/lockd-alerts.yml"


def check_exposition(gateway: GatewayProcess) -> None:
    text = fetch(gateway)[1]
    # Only an issuer gives the age of keys a series; see key_discovery.py.
    for name in set(re.findall(r"lockd_gateway_\w+", RULES.read_text())) - {"lockd_gateway_keys_age_seconds"}:
        assert re.search(f"^{name}[ {{]", text, re.M), f"the alerts use {name}"
    assert (fetch(gateway, "/")[0], fetch(gateway, method="POST")[0]) == (404, 405)
    if shutil.which("promtool"):
        subprocess.run(["promtool", "check", "metrics"], input=text, text=True, check=True)
    else:
        print("skipped: promtool is missing")


def requests(gateway: GatewayProcess) -> dict[tuple[str, ...], float]:
    return {tuple(re.findall('"(.*?)"', name)): value for name, value in scrape(gateway).items()
            if name.startswith("requests_total")}


def expect_limit(gateway: GatewayProcess, name: str) -> None:
    gateway.await_log(f"warning .*reached the limit on {name}")
    assert scrape(gateway)[f'limit_reached_total{{limit="{name}"}}'] > 0


def test_web_requests() -> None:
    with start_web() as web:
        web.post("lease/acquire", name="counted", ttl_ms=LONG_TTL_MS)
        web.post("lease/acquire", 409, name="counted", wait_ms=300)
        web.get("invented")
        web.get("nodes", "Authorization: Bearer wrong")
        assert requests(web) == {("/v1/lease/acquire", "200"): 1, ("/v1/lease/acquire", "409"): 1,
                                 ("other", "404"): 1, ("/v1/nodes", "401"): 1}
        assert scrape(web)["sign_ins_failed_total"] == 1
        assert scrape(web)['request_seconds_count{request="/v1/lease/acquire"}'] == 2
        assert scrape(web)['request_seconds_sum{request="/v1/lease/acquire"}'] > 0.2
        session = web.post("open", ttl_ms=LONG_TTL_MS)["session"]
        await_metric(web, 'limit_used{limit="sessions"}', 1)
        web.post("close", session=session)
        for name in "sessions", "connections", "waiters", "requests":
            await_metric(web, f'limit_used{{limit="{name}"}}', 0)
        check_exposition(web)


def test_a_caller_that_gives_up_is_no_failure() -> None:
    with start_web() as web:
        web.post("lease/acquire", name="awaited", ttl_ms=LONG_TTL_MS)
        with web.begin("lease/acquire", name="awaited", wait_ms=LONG_TTL_MS) as caller:
            await_metric(web, 'limit_used{limit="waiters"}', 1)
            caller.shutdown(socket.SHUT_WR)
            assert receive(caller)[0] == 504
        assert requests(web) == {("/v1/lease/acquire", "200"): 1, ("/v1/lease/acquire", "499"): 1}


def test_redis_requests() -> None:
    with start_redis() as gateway, Connection(gateway.port) as redis:
        redis.pipeline(("SET", "k", "v", "PX", LONG_TTL_MS), ("set", "no-ttl", "v"), ("INVENTED",), ("EVALSHA", "a", 0),
                       ("EVAL", "return redis.error_reply('INVENTED code')", 0))
        assert requests(gateway) == {("set", "OK"): 1, ("set", "REFUSED"): 1, ("other", "ERR"): 1,
                                     ("evalsha", "NOSCRIPT"): 1, ("eval", "ERR"): 1}
        assert scrape(gateway)['limit_used{limit="connections"}'] == 1
        check_exposition(gateway)


def test_web_limits() -> None:
    with start_web(files=256) as web:
        streams = [web.send("GET /v1/observe?name=a HTTP/1.1") for _ in range(16)]
        for stream in streams:
            read_until(stream, b"event: vacant")
        for _ in range(3):
            with web.send("GET /v1/watch HTTP/1.1") as refused:
                assert receive(refused)[0] == 503
        assert len(web.await_log(r"limit on streams \(16\)")) < 3
        assert scrape(web)['limit_reached_total{limit="streams"}'] == 3
        streams += [web.connect() for _ in range(128)]
        expect_limit(web, "connections")


def test_limit_on_waiters() -> None:
    with start_web(files=256) as web:
        for i in range(65):
            web.post("lease/acquire", name=f"held/{i}", ttl_ms=LONG_TTL_MS)
        waiting = [web.begin("lease/acquire", name=f"held/{i}", wait_ms=LONG_TTL_MS) for i in range(65)]
        expect_limit(web, "waiters")
        assert scrape(web)['limit_used{limit="waiters"}'] == len(waiting) - 1


def test_limits_on_watches_and_holds() -> None:
    with start_web() as web:
        watches = [web.send("GET /v1/watch?prefix=none HTTP/1.1") for _ in range(257)]
        expect_limit(web, "watches")
        for watch in watches:
            watch.close()
        session = web.post("open", ttl_ms=LONG_TTL_MS)["session"]
        for i in range(1025):
            web.post("acquire", 200 if i < 1024 else 503, session=session, name=f"many/{i}")
        expect_limit(web, "holds_per_session")


def test_redis_limits() -> None:
    with start_redis(files=256) as gateway:
        connections = [Connection(gateway.port) for _ in range(129)]
        expect_limit(gateway, "connections")
        connections[0].pipeline(*(("EVAL", f"return {i}", 0) for i in range(1025)))
        expect_limit(gateway, "script_cache")


def test_pause_is_logged_with_its_duration() -> None:
    with start_web() as web, start_redis() as redis:
        time.sleep(0.7)  # the main loops start after the line that announces the port
        for number in signal.SIGSTOP, signal.SIGCONT:
            web.process.send_signal(number)
            redis.process.send_signal(number)
            time.sleep(2 * (number == signal.SIGSTOP))
        for gateway in web, redis:
            gateway.await_log(r"this process was paused or starved: paused_ms=\d{4}")


def test_renewal_names_a_release_by_another_process() -> None:
    with start_web() as web:
        token = web.post("lease/acquire", name="released", ttl_ms=LONG_TTL_MS)["token"]
        web.post("lease/release", name="released", token=token)
        refusal = web.post("lease/renew", 409, name="released", token=token)
        assert re.search("by another process.*lockctl history", str(refusal)), refusal


start_cluster()
run_tests(globals(), SELECTED)
