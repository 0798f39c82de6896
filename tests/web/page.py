# SPDX-License-Identifier: Apache-2.0
"""page.py ACTING LOOKING CLOSED FOLDER LOCKS PIDS: tests the page of a writable and a read-only lockd-web,
and of one that serves only its users."""
import json
import os
import signal
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any
from urllib.parse import quote

from processes import PATIENCE, eventually, expect_fast
from webdriver import DOWN, ENTER, ESCAPE, Browser

acting, looking, closed = sys.argv[1:4]
folder, locks = Path(sys.argv[4]), int(sys.argv[5])
pids = [int(pid) for pid in sys.argv[6].split()]
SCRIPT = "mail/<script>alert('lockd')</script>"
TURNED = "turned\u202eback"  # U+202E makes a browser render the rest from right to left


def ask(path: str) -> Any:
    with urllib.request.urlopen(f"{acting}/v1/{path}", timeout=PATIENCE) as answer:
        return json.load(answer)


def shown(browser: Browser) -> list[str]:
    return browser.run("return [...document.querySelectorAll('.row strong')].map((each) => each.textContent)")


def test_list(browser: Browser) -> None:
    """The page renders only about one screen of locks, however many there are."""
    eventually(lambda: len(shown(browser)) > 5, "no locks are shown")
    count = browser.text("#count")
    assert int(count.replace(",", "").split()[0]) >= locks, count
    assert browser.run("return document.querySelectorAll('*').length") < 700
    first = shown(browser)[0]
    assert ask(f"lock?name={quote(first, safe='')}")["waiting"] > 0, f"the hottest is {first}"
    browser.run("const list = document.querySelector('#list'); list.scrollTop = list.scrollHeight")
    began = time.monotonic()
    eventually(lambda: any(f"{10000000 + (locks - 1) * 37}" in name for name in shown(browser)),
               lambda: f"the end shows {shown(browser)}")
    print(f"the last of {count} is shown after {(time.monotonic() - began) * 1000:.0f} ms")
    assert len(shown(browser)) < 60


def test_search_and_keys(browser: Browser) -> None:
    browser.press("/")
    browser.type("#find", "alert(")
    eventually(lambda: shown(browser) == [SCRIPT], lambda: f"found: {shown(browser)}")
    browser.run("document.querySelector('#find').value = ''")
    browser.type("#find", "Checkout")
    eventually(lambda: shown(browser) and all("orders/" in name for name in shown(browser)),
               lambda: f"found: {shown(browser)}")
    browser.press(ENTER)
    browser.press(DOWN)
    browser.press(ENTER)
    eventually(lambda: browser.text("#lock h2") == shown(browser)[1], lambda: f"opened: {browser.text('#lock h2')}")
    eventually(lambda: "orders on app-03" in browser.text("#lock .people"), lambda: browser.text("#lock"))
    browser.press(ESCAPE)
    eventually(lambda: browser.run("return location.hash") == "", "Escape leaves the lock open")
    browser.run("const find = document.querySelector('#find'); find.value = ''; find.dispatchEvent(new Event('input'))")


def test_text_stays_text(browser: Browser) -> None:
    browser.open(f"{acting}/#lock={quote(SCRIPT, safe='')}")
    eventually(lambda: browser.text("#lock h2") == SCRIPT, lambda: browser.text("#lock"))
    assert browser.run("return document.title") == f"{SCRIPT} – lockd"
    shown_as = r"turned\xe2\x80\xaeback"
    browser.open(f"{acting}/#lock={quote(TURNED, safe='')}")
    eventually(lambda: browser.text("#lock h2") == shown_as, lambda: browser.text("#lock"))
    assert browser.run("return document.title") == f"{shown_as} – lockd"
    browser.type("#find", "turned")
    eventually(lambda: shown(browser) == [shown_as], lambda: f"found: {shown(browser)}")
    assert browser.run("return document.querySelector('.row strong').title") == shown_as
    browser.open(f"{acting}/#lock=deploy%2Fproduction")
    eventually(lambda: "<b>bob</b>" in browser.text("#lock"), lambda: browser.text("#lock"))
    assert browser.run("return document.querySelectorAll('#locks b, #lock b, body script').length") == 0


CONTRAST = """
const light = (colour) => {
    const [r, g, b] = colour.match(/[\\d.]+/g).map((part) => part / 255)
        .map((c) => (c <= .04045 ? c / 12.92 : ((c + .055) / 1.055) ** 2.4));
    return .2126 * r + .7152 * g + .0722 * b;
};
const behind = (at) => {
    const colour = getComputedStyle(at).backgroundColor;
    return /, 0\\)$/.test(colour) ? behind(at.parentElement) : colour;
};
return [...document.querySelectorAll('p, h1, h2, h3, strong, span, small, button, time, a')]
    .filter((at) => at.checkVisibility() && [...at.childNodes].some((node) => node.nodeType === 3 && node.data.trim()))
    .map((at) => [light(getComputedStyle(at).color), light(behind(at)), at.className + ' ' + at.textContent])
    .map(([a, b, text]) => [(Math.max(a, b) + .05) / (Math.min(a, b) + .05), text])
    .filter(([contrast]) => contrast < 4.5);
"""


def test_looks(browser: Browser) -> None:
    """The page is readable in the light and dark themes, and on a phone without horizontal scrolling."""
    backs = []
    for scheme in ("light", "dark"):
        browser.scheme(scheme)
        assert browser.run(CONTRAST) == [], f"{scheme}: too pale"
        backs.append(browser.run("return getComputedStyle(document.body).backgroundColor"))
    assert backs[0] != backs[1]
    browser.scheme("light")
    browser.size(360, 740, 2, phone=True)
    for where in ("", "#lock=deploy%2Fproduction"):
        browser.run("location.hash = arguments[0]", where)
        time.sleep(0.3)
        width = browser.run("return Math.max("
                            "...[...document.querySelectorAll('body, header, main, .node, .row, #lock')]"
                            ".filter((at) => at.checkVisibility())"
                            ".map((at) => at.getBoundingClientRect().right))")
        assert width <= 360, f"{where}: {width} pixels wide"
    eventually(lambda: browser.run("return document.elementFromPoint(180, 700).closest('#lock') !== null"),
               "the lock does not fill the phone")
    browser.size(1360, 860)


def test_leader_killed(browser: Browser) -> None:
    """The page shows that the leader was killed with SIGKILL; on an idle machine, within a second."""
    leader = ask("nodes")["leader"]
    browser.run("""
        const card = [...document.querySelectorAll('.node')]
            .find((node) => node.querySelector('h2').textContent === arguments[0]);
        window.goneAt = 0;
        new MutationObserver(() => {
            if (!window.goneAt && card.classList.contains('gone')) window.goneAt = Date.now();
        }).observe(card, { attributes: true });
    """, f"Node {leader}")
    killed = time.time() * 1000
    os.kill(pids[leader - 1], signal.SIGKILL)
    gone = eventually(lambda: browser.run("return window.goneAt"), lambda: browser.text("#nodes"))
    expect_fast("showing that the leader is gone", gone - killed, 1000)
    eventually(lambda: browser.run("return document.querySelector('.node.leads h2')?.textContent")
               not in (None, f"Node {leader}"), lambda: browser.text("#state"))
    print(f"the next leader is shown {time.time() * 1000 - gone:.0f} ms later")
    eventually(lambda: browser.run("return document.querySelectorAll('.timeline .change').length") == 1,
               "the change of leader is not in the history")
    assert "2 of 3 nodes reachable" in browser.text("#state")


def test_orders(browser: Browser) -> None:
    """Revoking a lock takes two clicks, and Cancel leaves it held. A read-only page has no actions before sign-in."""
    name = f"orders/{10000000 + 37}"
    browser.open(f"{acting}/#lock={quote(name, safe='')}")
    eventually(lambda: "Revoke now" in browser.text("#lock .actions"), lambda: browser.text("#lock"))
    token = ask(f"lock?name={name}")["token"]
    browser.click("#lock .actions .danger")
    assert "may still be running" in browser.text("#ask")
    browser.click("#ask button:not(.danger)")
    time.sleep(0.3)  # gives a wrongly sent request time to take effect
    assert ask(f"lock?name={name}")["token"] == token
    browser.click("#lock .actions .danger")
    browser.click("#ask button.danger")
    eventually(lambda: [each["event"] for each in ask(f"history?name={name}")["events"][:1]] == ["broken"],
               lambda: str(ask(f"history?name={name}")))
    eventually(lambda: browser.text("#lock .state") == "Free", lambda: browser.text("#lock"))

    browser.open(f"{looking}/#lock=orders%2F10000074")
    eventually(lambda: "Read-only" in browser.text("#lock .actions"), lambda: browser.text("#lock"))
    assert browser.run("return document.querySelectorAll('#lock .actions button').length") == 0

    # After sign-in, the user can perform admin operations.
    for token, sign in (("0123456789abcdeX", "Sign in"), ("0123456789abcdef", "maria · sign out")):
        browser.click("#visitor")
        browser.type("#ask input", token + ENTER)
        if token.endswith("X"):
            eventually(lambda: "unknown bearer token" in browser.text("#ask"), lambda: browser.text("#ask"))
            browser.press(ESCAPE)
            browser.open(f"{looking}/?again#lock=orders%2F10000074")
        eventually(lambda: browser.text("#visitor") == sign, lambda: browser.text("header"))
    eventually(lambda: "Recall" in browser.text("#lock .actions"), lambda: browser.text("#lock"))
    browser.click("#lock .actions button")
    browser.click("#ask button.danger")
    eventually(lambda: "recalled" in browser.text("#lock .state"), lambda: browser.text("#lock"))
    browser.click("#visitor")
    eventually(lambda: browser.text("#visitor") == "Sign in", lambda: browser.text("header"))


def test_required_sign_in(browser: Browser) -> None:
    """The page asks for a bearer token at once, and the button asks again after Escape."""
    browser.open(f"{closed}/#lock=orders%2F10000074")
    eventually(lambda: "authentication required" in browser.text("#ask"), lambda: browser.text("body"))
    browser.press(ESCAPE)
    browser.click("#visitor")
    browser.type("#ask input", "0123456789abcdef" + ENTER)
    eventually(lambda: browser.text("#visitor") == "maria · sign out", lambda: browser.text("header"))
    eventually(lambda: "nodes reachable" in browser.text("#state"), lambda: browser.text("#state"))


browser = Browser(folder)
try:
    browser.size(1360, 860)
    browser.scheme("light")
    browser.open(acting)
    for test in (test_list, test_search_and_keys, test_text_stays_text, test_looks, test_leader_killed):
        test(browser)
    test_orders(browser)
    test_required_sign_in(browser)
    assert not (faults := browser.faults()), faults
except AssertionError:  # set KEEP_FOLDER=1 to keep the screenshot
    browser.screenshot(folder / "failed.png")
    raise
finally:
    browser.close()
