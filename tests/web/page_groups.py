# SPDX-License-Identifier: Apache-2.0
"""page_groups.py URL FOLDER PIDS PICTURES: tests the page with three groups, then kills the nodes in PIDS."""
import json
import os
import signal
import sys
import urllib.request
from pathlib import Path
from typing import Any

from webdriver import Browser, wait

url, folder, pictures = sys.argv[1].rstrip("/"), Path(sys.argv[2]), Path(sys.argv[4])
pids = [int(pid) for pid in sys.argv[3].split()]


def ask(path: str) -> Any:
    with urllib.request.urlopen(f"{url}/v1/{path}", timeout=10) as answer:
        return json.load(answer)


def await_text(selector: str, text: str) -> None:
    wait(30, lambda: text in browser.text(selector), lambda: f"no '{text}' in: {browser.text(selector)}")


def await_count(selector: str, count: int) -> None:
    script = "return document.querySelectorAll(arguments[0]).length"
    wait(30, lambda: browser.run(script, selector) == count, lambda: f"not {count} of {selector}")


def test_totals_and_leases() -> None:
    await_text("#state", "All 3 groups have a leader · 5 sessions · 4 waiting · 1 more node can fail")
    await_count("#groups li", 3)
    await_count(".row .meter:not(.unknown)", 9)
    assert ask("nodes")["locks"] == 9


def test_lock_details() -> None:
    locks = ask("locks")["locks"]
    terms = [ask(f"terms?name={lock['name']}") for lock in locks]
    assert {each["group"] for each in terms} == {1, 2, 3}
    lock = next(lock for lock, each in zip(locks, terms) if each["group"] == 3)
    wait(30, lambda: ask(f"terms?name={lock['name']}")["terms"][0]["leader"] == ask("nodes")["groups"][2]["leader"],
         lambda: "the timeline does not show the leader of group 3")
    browser.run("location.hash = arguments[0]", f"#lock={lock['name']}")
    await_text("#lock .token", f"Fencing token {lock['token']}")
    await_text("#lock .spans h3", "leaders of group 3")
    assert browser.run("""
        const name = document.querySelector('.row .name'), [head, tail] = name.children;
        return head.scrollWidth > head.clientWidth && tail.scrollWidth <= tail.clientWidth
            && tail.getBoundingClientRect().right <= name.getBoundingClientRect().right + 1;
    """), "the end of a long name is not visible"
    browser.screenshot(pictures / "groups.png")


def test_sessions() -> None:
    browser.click("#locks .tab")
    await_count("#session-rows tr", 5)
    browser.screenshot(pictures / "sessions.png")
    browser.type("#find", "monthly")
    await_text("#session-count", "1 matching")
    browser.run("document.querySelector('#find').value = ''")
    browser.click("#sessions .tab")


def test_lease_by_name() -> None:
    request = urllib.request.Request(f"{url}/v1/lease/acquire", b'{"name": "named", "ttl_ms": 60000}',
                                     {"Content-Type": "application/json"})
    urllib.request.urlopen(request, timeout=10).close()
    browser.run("location.hash = '#lock=named'")
    await_text("#lock", "lease · session")
    await_text("#state", "6 sessions")
    browser.click("#locks .tab")
    await_text("#session-rows", "lease")
    browser.click("#sessions .tab")


def test_no_quorum() -> None:
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    await_text("#state", "No quorum: 1 of 3 voters is up")
    await_count("#outage:not([hidden])", 1)
    await_text("#outage", "holders lose their locks")
    await_text("#outage", "Start or reconnect nodes 2, 3")
    browser.screenshot(pictures / "no-quorum.png")


browser = Browser(folder)
try:
    browser.size(1360, 860)
    browser.scheme("light")
    browser.open(url)
    for test in (test_totals_and_leases, test_lock_details, test_sessions, test_lease_by_name, test_no_quorum):
        test()
    faults = [each for each in browser.complaints()
              if "Failed to load resource" not in each and not each.startswith("chrome://")]
    assert not faults, faults
finally:
    browser.close()
