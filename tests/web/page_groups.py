# SPDX-License-Identifier: Apache-2.0
"""page_groups.py URL FOLDER PIDS PICTURES: tests the page with three groups, then kills the nodes in PIDS."""
import json
import os
import signal
import subprocess
import sys
import urllib.request
from pathlib import Path
from typing import Any

from processes import PATIENCE, eventually, run_tests
from webdriver import Browser

url, folder, pictures = sys.argv[1].rstrip("/"), Path(sys.argv[2]), Path(sys.argv[4])
pids = [int(pid) for pid in sys.argv[3].split()]


def ask(path: str) -> Any:
    with urllib.request.urlopen(f"{url}/v1/{path}", timeout=PATIENCE) as answer:
        return json.load(answer)


def post(path: str, **fields: Any) -> Any:
    request = urllib.request.Request(f"{url}/v1/{path}", json.dumps(fields).encode(),
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
        return json.load(answer)


def await_text(selector: str, text: str) -> None:
    eventually(lambda: text in browser.text(selector), lambda: f"no '{text}' in: {browser.text(selector)}")


def await_count(selector: str, count: int) -> None:
    script = "return document.querySelectorAll(arguments[0]).length"
    eventually(lambda: browser.run(script, selector) == count, lambda: f"not {count} of {selector}")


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
    eventually(lambda: ask(f"terms?name={lock['name']}")["terms"][0]["leader"] == ask("nodes")["groups"][2]["leader"],
               "the timeline does not show the leader of group 3")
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
    post("lease/acquire", name="named", ttl_ms=600000)
    browser.run("location.hash = '#lock=named'")
    await_text("#lock", "lease · session")
    await_text("#state", "6 sessions")
    browser.click("#locks .tab")
    await_text("#session-rows", "lease")
    browser.click("#sessions .tab")


def test_semaphore() -> None:
    sessions = [post("open", ttl_ms=600000) for _ in range(3)]
    for session in sessions:
        post("acquire", session=session["session"], name="pool", permits=1, of=5)
    post("lease/acquire", name="primary", ttl_ms=600000, value="10.0.0.7:5432")
    post("lease/release", name="nightly", token=post("lease/acquire", name="nightly", ttl_ms=600000)["token"],
         rest_ms=3600000)
    await_text("#count", "12 held (14 grants) · 1\u00a0in\u00a0cooldown")
    await_text("#rows", "3 of 5 permits")
    await_text("#rows", "10.0.0.7:5432")
    await_text("#rows", f"next: {ask('sessions?find=monthly')['sessions'][0]['owner']} on ")
    browser.run("location.hash = '#lock=pool'")
    await_count("#lock .people .actions", 3)
    await_text("#lock .timeline", ask("lock?name=pool")["host"])
    browser.screenshot(pictures / "semaphore.png")
    first, _, third = [each["session"] for each in ask("lock?name=pool")["holders"]]
    browser.click("#lock .people li:nth-child(2) .danger")
    await_text("#ask", "The other 2 holders are not affected")
    browser.screenshot(pictures / "revoke.png")
    browser.click("#ask .danger")
    await_text("#lock .said", "The other 2 holders are not affected")
    assert [each["session"] for each in ask("lock?name=pool")["holders"]] == [first, third]


def test_session_links_and_ends() -> None:
    last = ask("lock?name=pool")["holders"][-1]["session"]
    link = f"#session-rows a[href='#session={last}']"
    browser.run("location.hash = '#sessions'")
    await_count(link, 1)
    browser.click(link)
    await_text("#count", "1 of 13")
    await_count(".row", 1)
    browser.click(".row")
    await_text("#lock h2", "pool")
    await_text("#filter", last)
    browser.screenshot(pictures / "session-locks.png")
    browser.run("location.hash = '#sessions'")
    await_count("#sessions:not([hidden])", 1)
    await_count(f"tr:has(a[href='#session={last}']) button", 1)
    browser.click(f"tr:has(a[href='#session={last}']) button")
    await_text("#ask", f"Session {last} of ")
    browser.screenshot(pictures / "end-session.png")
    browser.click("#ask button[value='End now']")
    await_text("#session-said", f"Session {last} of ")
    await_text("#session-said", "has ended")
    await_count(link, 0)


def test_possible_deadlock() -> None:
    requests = [("<b>left</b>", 41), ("right", 42), ("right", 41), ("<b>left</b>", 42)]

    def is_shown() -> bool:
        for name, pid in requests:
            post("lease/acquire", name=name, request_id=f"of {pid}", ttl_ms=600000, wait_ms=1,
                 label=f"worker.js (pid {pid} on build1)")
        text = browser.text("#lock")
        return "possible deadlock" in text and "right waits for <b>left</b>: worker.js on build1, pid 42, wait" in text

    browser.run("location.hash = '#lock=right'")
    eventually(is_shown, "the page shows no deadlock")
    browser.screenshot(pictures / "deadlock.png")
    for name, pid in reversed(requests):
        post("lease/release", name=name, request_id=f"of {pid}")
    await_count("#lock .cycle", 0)


def test_killed_holder() -> None:
    def lockctl(*arguments: str) -> str:
        return subprocess.run([os.environ["LOCKCTL"], *arguments], capture_output=True, text=True).stdout

    def is_shown() -> bool:
        if "connection closed" not in lockctl("why", "killed"):  # at first, and after the groups change their leaders
            lockctl("revoke", "--now", "killed")
            lockctl("lock", "killed", "--ttl", "10m", "--", "sh", "-c", "kill -KILL $PPID")
        return "connection closed" in browser.text("#lock") and browser.text("#list").count("connection closed") == 1

    browser.run("location.hash = '#lock=killed'")
    eventually(is_shown, lambda: browser.text("#lock") + browser.text("#list"))
    browser.screenshot(pictures / "killed-holder.png")
    lockctl("revoke", "--now", "killed")


def test_no_quorum() -> None:
    browser.run("location.hash = '#lock=primary'")
    await_text("#lock", "10.0.0.7:5432")
    await_text("#count", "12 held")
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    await_text("#state", "No quorum: 1 of 3 voters is up")
    await_count("#outage:not([hidden])", 1)
    await_text("#outage", "holders lose their locks")
    await_text("#outage", "Start or reconnect nodes 2, 3")
    browser.screenshot(pictures / "no-quorum.png")
    browser.run("location.hash = '#lock=pool'")
    await_text("#lock h2", "pool")
    await_text("#lock .state", "Cannot read the lock")
    assert "10.0.0.7" not in browser.text("#lock"), browser.text("#lock")
    browser.screenshot(pictures / "no-quorum-lock.png")


browser = Browser(folder)
try:
    browser.size(1360, 860)
    browser.scheme("light")
    browser.open(url)
    run_tests(globals())
    assert not (faults := browser.faults()), faults
finally:
    browser.close()
