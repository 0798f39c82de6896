# SPDX-License-Identifier: Apache-2.0
"""The status page shows old and hidden data as such, follows the keyboard, and is readable on a phone."""
import re

from page_fixture import (Gateway, await_no_trace, await_shown, await_text, browser, cluster, go_to, link, lock, post,
                          press, run, shown, signed_in)
from processes import eventually, frozen
from webdriver import ENTER


def has_focus(selector):
    return browser.run("return document.activeElement.matches(arguments[0])", selector)


def test_old_data():
    def expect_old():
        await_text("#nodes-age", "Out of date: last updated")
        await_text("#lock .age", "Out of date")  # on a phone, the lock covers the first notice
        await_shown(".node .near", ["no current data"])
        await_shown("#lock .actions button", [])

    lock("apple", "job")
    with signed_in(link("apple")) as gateway:
        await_text("#lock .actions", "Recall")
        with frozen(gateway):
            expect_old()
            assert int(re.search(r"(\d+) s ago", shown("#nodes-age")[0])[1]) >= 4
        await_text(".node .near", "leader")
        await_text("#lock .actions", "Recall")
        await_shown(".age", [])
    expect_old()
    assert len(shown(".row")) == 1
    browser.type("#find", "pear")
    await_shown(".row", [])
    await_text("#empty", "lockd-web is unreachable")


def test_hidden_locks():
    """The text is the same whether or not a hidden lock exists. A lock that a new rule hides disappears."""
    with signed_in(user="app"):
        await_shown("#empty", ["No locks that you may see."])
        lock("payroll/june", "accountant")
        go_to(link("payroll/june"))
        await_text("#lock", "accountant")
        cluster.lockctl("rule", "set", "user:operator", "see", "payroll/")
        await_text("#lock .state", "Cannot read the lock")
        await_shown("#empty", ["No locks that you may see."])
        await_no_trace("accountant")


def test_enter_twice():
    for name in "apple", "pear":
        lock(name, "job")
    with signed_in():
        eventually(lambda: len(shown(".row")) == 2)
        browser.devtools("Network.enable")
        browser.devtools("Network.emulateNetworkConditions", offline=False, latency=300, downloadThroughput=-1,
                         uploadThroughput=-1)
        for word, name in ("pea", "pear"), ("app", "apple"), ("none", None), ("ear", "pear"):
            browser.run("document.querySelector('#find').value = ''")
            browser.type("#find", word + ENTER + ENTER)
            if name:
                await_shown("#lock h2", [name])
            else:
                await_text("#empty", "matches")
        browser.devtools("Network.disable")


def test_focus():
    lock("apple", "job")
    with signed_in(link("apple")):
        await_text(".row", "apple")
        browser.click("#lock .close")
        assert has_focus("#list")
        for _ in range(100):
            post("open", ttl_ms=600000)
        go_to("#sessions")
        for label, other in ("Next", "Previous"), ("Previous", "Next"):
            press("#sessions", label)
            await_shown("#sessions .bar button", [other])
            assert has_focus(f"#{other.lower()}")


def test_odd_names():
    name, value = "step  1\ufe0f\u20e3", "word " * 150 + "end"
    with signed_in(link(name)):
        post("lease/acquire", name=name, value=value, ttl_ms=600000)
        await_shown("#lock h2", [name])
        browser.size(360, 740, 2, phone=True)
        await_text("#lock .carries", value)
        assert browser.run("const at = document.querySelector('#lock .carries'), range = new Range();"
                           "range.selectNodeContents(at);"
                           "return range.getBoundingClientRect().bottom <= at.getBoundingClientRect().bottom + 1")
        go_to(link("a\ufe0fb"))
        await_shown("#lock h2", [r"a\xef\xb8\x8fb"])


def test_phone():
    browser.size(360, 740, 2, phone=True)
    with signed_in():
        assert browser.run("return document.querySelector('#find').offsetWidth") > 300


def test_cancel_sign_in():
    with Gateway() as gateway:
        browser.open(gateway.url)
        press("#ask", "Cancel")
        await_shown("#ask", [])
        press("header", "Sign in")
        await_text("#ask", "Enter your bearer token")


run(globals())
