# SPDX-License-Identifier: Apache-2.0
"""An action on the status page names its target, asks first, and affects nothing else."""
import re

from page_fixture import (await_shown, await_text, browser, centre, cluster, finish, go_to, history, labels, link,
                          lock, post, press, revoke_on_page, run, shown, signed_in)
from processes import eventually, frozen


def test_double_click():
    first, *_ = [lock("deploy", label) for label in ("first", "second", "third")]
    token = cluster.show("deploy")["token"]
    with signed_in(link("deploy")):
        position = centre("#lock", "Recall")
        browser.click_at(*position)
        await_text("#ask", f"(first, pid {first.pid}), token {token}")
        assert cluster.show("deploy")["host"] in shown("#ask")[0]
        for each in position, centre("#ask", "Recall"):  # on a small screen, these can be the same
            browser.click_at(*each, count=2)
        assert shown("#ask button") == ["Cancel", "Recall"] and "recalled" not in history("deploy")
        position = centre("#ask", "Recall")
        for count in 1, 2:
            browser.click_at(*position, count=count)
        await_text("#lock .said", f"(first, pid {first.pid}) with token {token} to release")
        await_text("#lock .people:not(.queue)", "second")
        assert history("deploy").count("recalled") == 1


def test_new_holder_during_dialog():
    holder = lock("handover", "job 0")
    with signed_in(link("handover")):
        for i, action in enumerate(("Recall", "Revoke", "Revoke now")):
            waiter = lock("handover", f"job {i + 1}")
            press("#lock", action)
            await_text("#ask", f"job {i}")
            finish(holder)
            await_text("#lock .people:not(.queue)", f"job {i + 1}")
            press("#ask", action)
            await_text("#lock .said", f"(job {i}, pid {holder.pid})")
            assert "changed nothing" in shown("#lock .said")[0]
            holder = waiter
        assert set(history("handover")) == {"granted", "released"}


def test_shared_lock():
    lock("shared", "reader 1", "--shared")
    with signed_in(link("shared")):
        press("#lock", "Revoke now")
        lock("shared", "reader 2", "--shared")
        press("#ask", "Revoke now")
        await_text("#lock .said", "further holders have joined")
        assert len(labels("shared")) == 2
        await_text("#lock .state", "Shared by 2")
        press("#lock", "Revoke now")
        await_text("#ask", "reader 1")
        await_text("#ask", "reader 2")
        press("#ask", "Revoke now")
        await_shown("#lock .state", ["Free"])


def test_cooldown():
    finish(lock("nightly", "monday", "--once-per=1h"))
    with signed_in(link("nightly")):
        press("#lock", "End cooldown")
        await_text("#ask", "(monday, pid ")
        cluster.lockctl("wake", "nightly")
        finish(lock("nightly", "tuesday", "--once-per=1h"))
        await_text("#lock .events", "tuesday")
        press("#ask", "End cooldown")
        await_text("#lock .said", "changed nothing")
        assert history("nightly").count("woken") == 1
        press("#lock", "End cooldown")
        await_text("#ask", "(tuesday, pid ")
        press("#ask", "End cooldown")
        await_shown("#lock .state", ["Free"])


def test_result_names_former_holder():
    first = lock("queue", "first")
    lock("queue", "second")
    with signed_in(link("queue")):
        press("#lock", "Revoke now")
        press("#ask", "Revoke now")
        await_text("#lock .people:not(.queue)", "second")
        await_text("#lock .said", f"(first, pid {first.pid})")


def test_history_tells_revocation_from_recall():
    jobs = {label: lock("audit", label) for label in ("Recall", "Revoke", "Revoke now")}
    with signed_in(link("audit")):
        for label in jobs:
            eventually(lambda: labels("audit") == [label])
            cluster.lockctl(label.split()[0].lower(), "audit", *["--now"] * label.endswith("now"))
        await_shown("#lock .state", ["Free"])
        await_text("#lock .events", "lost the lock")
        for label, job in jobs.items():
            entries = [each for each in shown("#lock .events span") if f"({label}, pid {job.pid})" in each]
            assert len(entries) >= 2, shown("#lock .events span")
            assert all(("revoked" in each) == (label != "Recall") for each in entries[:-1]), entries
        assert all(re.search(r"\d:\d\d:\d\d", each) for each in shown("#lock .events time"))


def test_frozen_gateway():
    lock("frozen", "job")
    with signed_in(link("frozen")) as gateway:
        press("#lock", "Revoke now")
        with frozen(gateway):
            press("#ask", "Revoke now")
            await_text("#ask", "Waiting for the cluster")
            await_text("#ask", "has not answered within")
            assert shown("#lock .actions button") == []
        press("#ask", "Close")
        revoke_on_page("frozen", "job")
        await_text("#lock .said", "Revoked")
        assert "not answered" not in shown("body")[0]


def test_permissions():
    """app may see and lock every name, and revoke under own/. It may end only its own sessions."""
    cluster.lockctl("rule", "set", "user:app", "see,lock,revoke", "own/")
    lock("other", "other job")
    lock("own/job", "own job")
    with signed_in(link("other"), "app"):
        await_text("#lock .actions", "do not give you the permission")
        assert shown("#lock .actions button") == []
        go_to(link("own/job"))
        await_shown("#lock .actions button", ["Recall", "Revoke", "Revoke now"])
        post("open", label="own session", ttl_ms=600000)
        go_to("#sessions")
        await_text("#session-rows tr:has(button)", "own session")
        assert len(shown("#session-rows tr")) == 3 and len(shown("#session-rows button")) == 1
        press("#session-rows", "End …")
        await_text("#ask", "(own session, ")
        press("#ask", "End now")
        await_text("#session-said", "has ended")


run(globals())
