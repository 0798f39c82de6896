# SPDX-License-Identifier: Apache-2.0
"""A secured cluster, gateways and a browser for the tests of the status page that run.sh runs."""
import contextlib
import json
import re
import shutil
import subprocess
import sys
from urllib.parse import quote

from fixture import BUILD, FOLDER, PORTS, SELECTED
from harness import Instance
from identities import replace
from processes import PATIENCE, eventually, run_tests
from secured import SecuredCluster
from webdriver import ENTER, Browser

for program in "chromium", "chromedriver", "pk12util":
    if not shutil.which(program):
        print(f"skipped: {program} is missing; run scripts/packages.sh")
        sys.exit(77)

cluster = SecuredCluster(BUILD, FOLDER, PORTS, 1)
(FOLDER / ".pki/nssdb").mkdir(parents=True)
browser = Browser(FOLDER)
_jobs = []


def write_users(*lines, users=("app", "operator")):
    files = cluster.files / "users"
    listed = [f"user = {name} {cluster.bearer_token(name)} {files}/{name}/user.crt {files}/{name}/user.key"
              for name in users]
    replace("users", "".join(f"{line}\n" for line in (*listed, *lines)))


class Gateway(Instance):
    """Its user file has the users app and operator, and `lines`. With a new port, the browser has no token for it."""

    def __init__(self, *lines, options=()):
        write_users(*lines)
        own = [each for each in cluster.gateway_options("web") if not each.startswith(("--users", "--drain"))]
        super().__init__(BUILD, FOLDER / "web.log", *own, "--users=users", *options)
        self.url = f"https://127.0.0.1:{self.port}"


def link(name):
    return f"#lock={quote(name, safe='')}"


def go_to(fragment):
    browser.run("location.hash = arguments[0]", fragment)


def shown(selector):
    """Returns the rendered text of the visible elements."""
    return browser.run("return [...document.querySelectorAll(arguments[0])]"
                       ".filter((at) => at.checkVisibility({visibilityProperty: true})).map((at) => at.innerText)",
                       selector)


def await_text(selector, text):
    eventually(lambda: any(text in each for each in shown(selector)), lambda: f"no '{text}' in {shown(selector)}")


def await_shown(selector, texts):
    eventually(lambda: shown(selector) == texts, lambda: f"{selector} shows {shown(selector)}, not {texts}")


def centre(selector, label):
    """Waits for a button, and returns its position."""
    return eventually(lambda: browser.run("""
        const found = [...document.querySelectorAll(arguments[0] + ' button')].find((at) =>
            at.textContent === arguments[1] && !at.disabled && at.checkVisibility({visibilityProperty: true}));
        const box = found?.getBoundingClientRect();
        return box && [box.x + box.width / 2, box.y + box.height / 2];
    """, selector, label), lambda: f"no button '{label}' in {shown(selector)}")


def press(selector, label):
    browser.click_at(*centre(selector, label))


def enter_token(token):
    await_text("#ask", "Sign in")
    browser.run("document.querySelector('#ask input').value = ''")
    browser.type("#ask input", token + ENTER)


@contextlib.contextmanager
def signed_in(fragment="", user="operator"):
    with Gateway() as gateway:
        browser.open(f"{gateway.url}/{fragment}")
        enter_token(cluster.bearer_token(user))
        await_shown("#visitor", [f"{user} · sign out"])
        yield gateway


def post(path, **fields):
    """Sends a request as the user app to the gateway of the page."""
    headers = {"Authorization": f"Bearer {cluster.bearer_token()}", "Content-Type": "application/json"}
    assert browser.run("return fetch(arguments[0], arguments[1]).then((response) => response.ok)", f"v1/{path}",
                       {"method": "POST", "headers": headers, "body": json.dumps(fields)})


def lock(name, label, *options):
    """Starts a job, and waits until it holds the lock or is in the queue. It runs until finish() or a recall."""
    job = subprocess.Popen(cluster.command("lock", name, f"--label={label}", "--ttl=10m", "--wait=forever",
                                           *options, "--", "cat"), stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
    _jobs.append(job)
    eventually(lambda: label in labels(name) + labels(name, "waiters"), f"{label} does not start")
    return job


def finish(job):
    job.stdin.close()
    job.wait(PATIENCE)


def labels(name, role="holders"):
    return [each["label"] for each in cluster.show(name).get(role, [])]


def history(name):
    return re.findall(r'"event": ?"(\w+)"', cluster.lockctl("history", "--json", name))


def revoke_on_page(name, label):
    """The page must show the lock, which the job with this label holds."""
    press("#lock", "Revoke now")
    await_text("#ask", label)
    press("#ask", "Revoke now")
    eventually(lambda: label not in labels(name), lambda: shown("#ask"))


def await_no_trace(*secrets):
    def traces():
        everything = browser.run("return [document.documentElement.outerHTML, document.title, location.href, "
                                 "JSON.stringify([sessionStorage, localStorage])].join()")
        return [each for each in secrets if each in everything]

    eventually(lambda: not traces(), lambda: f"the page still has {traces()}")


def run(names):
    """Each test begins without locks, and must cause no script error."""
    try:
        for name in SELECTED or [name[5:] for name in names if name.startswith("test_")]:
            browser.size(1360, 860)
            run_tests(names, [name])
            assert not (faults := browser.faults()), faults
            browser.open("about:blank")
            while _jobs:
                finish(_jobs.pop(0))
    except AssertionError:  # set KEEP_FOLDER=1 to keep the screenshot
        browser.screenshot(FOLDER / "failed.png")
        raise
    finally:
        browser.close()
