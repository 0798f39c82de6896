# SPDX-License-Identifier: Apache-2.0
"""unpolled_acquires.py BUILD DIRECTORY: the checks of unpolled_acquires.sh."""
import sys
from pathlib import Path
from typing import Any

from harness import Instance
from processes import eventually, run_tests

build, directory = sys.argv[1], Path(sys.argv[2])
TTL_MS = 20000  # also the time after which an unpolled acquire ends, so the test waits this long


def take(name: str) -> str:
    token: str = web.post("lease/acquire", name=name, ttl_ms=600000)["token"]
    return token


def queue(session: str, name: str) -> None:
    web.post("acquire", 202, session=session, name=name, hold=name)


def keep_alive(session: str) -> None:
    """Renews the session with a request that lists no holds."""
    web.post("release", 409, session=session, hold="unknown")


def test_grants_are_kept_and_waits_end() -> None:
    """The last acquire is never granted. When it has left the queue, the earlier ones are unpolled for a TTL too."""
    renewing, reading = (web.post("open", ttl_ms=TTL_MS)["session"] for _ in range(2))
    tokens = {name: take(name) for name in ("renewed", "read", "never")}
    for session, name in (renewing, "renewed"), (reading, "read"):
        queue(session, name)
        web.post("lease/release", name=name, token=tokens[name])
        keep_alive(renewing)
        keep_alive(reading)
    eventually(lambda: web.post("renew", session=renewing)["holds"], "the renewal does not list the grant")
    listed = web.post("renew", session=renewing)["holds"][0]["locks"][0]["token"]
    read = web.get("election?name=read")["leader"]["token"]
    queue(reading, "never")

    def has_left() -> Any:
        keep_alive(renewing)
        keep_alive(reading)
        return web.get("lock?name=never")["waiting"] == 0

    eventually(has_left, "an acquire that is not repeated stays in the queue")
    assert web.get("lock?name=renewed").get("token") == listed, "the lock that a renewal listed was released"
    assert web.get("lock?name=read").get("token") == read, "the lock that a read showed was released"

    web.post("release", session=reading, hold="read")
    web.post("lease/acquire", name="read", wait_ms=0)
    queue(reading, "never")  # the key can be used again


with Instance(build, directory / "web.log", "--act", "--timeout", "20s") as web:
    run_tests(globals())
