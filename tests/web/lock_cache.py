# SPDX-License-Identifier: Apache-2.0
"""lock_cache.py BUILD NODE_PID LOCKS: the checks of lock_cache.sh, run in its directory."""
import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from harness import Instance
from processes import eventually, run_tests

build, node_pid, n_locks = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])


def lockctl(words: str) -> None:
    subprocess.run([f"{build}/cli/lockctl", *words.split()], check=True, stdout=subprocess.DEVNULL)


def page(user: str, query: str) -> Any:
    return web.get(f"locks?{query}", f"Authorization: Bearer 0123456789abcdef-{user}")


def names(user: str, query: str = "order=name") -> list[str] | None:
    """Returns None after an error response."""
    document = page(user, query)
    return [lock["name"] for lock in document["locks"]] if "locks" in document else None


def hold(*locks: str) -> None:
    session = web.post("open", ttl_ms=3600000)["session"]
    for name in locks:
        web.post("acquire", session=session, name=name, value=f"of {name}")
        time.sleep(0.05)  # gives the locks distinct ages


def test_each_user_sees_its_partitions() -> None:
    hold("z", "pay/june", "a", "pay/open/rates", "payday")
    assert names("bob") == ["a", "pay/june", "pay/open/rates", "payday", "z"]
    for rule in ("anybody all", "user:web all", "anybody see", "user:ann see pay/", "user:b* see pay/open/",
                 "user:cyd lock pay/open/"):
        lockctl(f"rule set {rule}")
    expected = {"ann": ["a", "pay/june", "payday", "z"], "bob": ["a", "pay/open/rates", "payday", "z"],
                "cyd": ["a", "payday", "z"]}
    eventually(lambda: names("bob") == expected["bob"], "bob's list does not follow the rules")
    for user in [*expected] * 2:
        assert names(user) == expected[user], (user, page(user, "order=name"))
    assert page("cyd", "limit=0")["held"] == 3 and page("cyd", "find=june")["total"] == 0
    assert names("ann", "order=name&offset=1&limit=2") == ["pay/june", "payday"]
    assert page("ann", "prefix=pay&limit=1")["total"] == 2
    assert names("ann", "find=OF+pay/") == ["pay/june"]


def test_lists_follow_the_rules() -> None:
    assert names("cyd") == ["a", "payday", "z"]
    lockctl("rule set user:ann see z")  # cyd cannot read this rule
    eventually(lambda: names("cyd") == ["a", "payday"], "cyd still sees z")
    lockctl("rule remove user:ann pay/")
    eventually(lambda: names("cyd") == ["a", "pay/june", "payday"], "the removed rule still hides a lock")
    lockctl("rule remove anybody")
    eventually(lambda: page("cyd", "limit=0")["held"] == 0, "cyd still sees locks")
    eventually(lambda: names("bob") == ["pay/open/rates"], "bob still sees all locks")
    lockctl("rule set anybody see")


def test_recursive_rule_shows_more_only_to_its_user() -> None:
    everything = ["a", "pay/june", "pay/open/rates", "payday", "z"]
    others = ["a", "pay/june", "payday"]
    for prefix, own in ("", everything), ("pay", everything[:-1]):
        lockctl(f"rule set user:cyd see {prefix} --recursive")
        eventually(lambda: names("cyd") == own, "cyd does not see the longer prefixes")
        until = time.monotonic() + 1.5  # includes a refresh by each user
        while time.monotonic() < until:
            assert names("cyd") == own
            assert names("ann") == ([*others, "z"] if not prefix else ["a", "z"])
            time.sleep(0.1)
        lockctl(f"rule remove user:cyd {prefix}")
        eventually(lambda: names("cyd") == others, "cyd still sees the longer prefixes")


def test_revoked_user_gets_no_list() -> None:
    eventually(lambda: names("bob") == ["a", "pay/june", "pay/open/rates", "payday"], "bob sees no locks")
    lockctl("cert revoke user:bob")
    os.kill(node_pid, signal.SIGHUP)
    eventually(lambda: names("cyd") and names("bob") is None, "bob still gets the list")
    eventually(lambda: names("cyd") == ["a", "pay/june", "payday"], "cyd's list is affected")


def measure_memory() -> None:
    """Every user has a partition of its own, and all users share the one with the locks of web-workload."""
    users = re.findall(r"= (\w+)", Path("users").read_text())
    for rule in ["anybody all", "user:web all", *(f"user:{user} see {user}/" for user in users)]:
        lockctl(f"rule set {rule}")

    def browse(user: str) -> None:
        eventually(lambda: page(user, "limit=0").get("held", 0) >= n_locks, f"{user} sees too few locks")
        end = time.monotonic() + 40
        while time.monotonic() < end:
            assert len(names(user, "order=hot") or []) == 50, user
            time.sleep(1)

    with subprocess.Popen([f"{build}/tests/web/web-workload", str(n_locks)], stdout=subprocess.DEVNULL) as workload:
        try:
            last = f"orders/{10000000 + (n_locks - 1) * 37}"
            eventually(lambda: "token" in web.get(f"lock?name={last}"), "the locks are not acquired", 400)
            with ThreadPoolExecutor(len(users)) as pool:
                list(pool.map(browse, users))
        finally:
            workload.kill()
    peak_mb = int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{web.process.pid}/status").read_text())[0]) * 1024 / 1e6
    print(f"{len(users)} users, {n_locks} locks: peak resident memory {peak_mb:.0f} MB")
    assert peak_mb < 200 or n_locks > 200000


with Instance(build, Path("web.log"), "--act", "--visitors", "users") as web:
    if n_locks:
        measure_memory()
    else:
        run_tests(globals())
