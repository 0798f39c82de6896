# SPDX-License-Identifier: Apache-2.0
"""site_browser.py FOLDER [SCREENSHOTS]: browses and searches FOLDER/site, from a web server and as files."""
import functools
import http.server
import sys
import threading
from pathlib import Path

from processes import eventually
from webdriver import Browser

folder, screenshots = Path(sys.argv[1]), sys.argv[2]
PAGES = ["index", "docs/index", "docs/TUTORIAL", "docs/LANGUAGES", "docs/OPERATIONS", "docs/man/lockctl.1",
         "docs/man/lockd_run.3", "sdk/python/api", "sdk/go/api", "sdk/node/api"]
SEARCHES = {
    "fencing token": "docs/CONCEPTS.html#fencing-token",
    "forced recovery": "docs/man/lockd.8.html#forced-recovery",
    "lockctl revoke": "docs/man/lockctl-cluster.1.html#revoke",
    "lost lock": "docs/TROUBLESHOOTING.html#a-job-lost-its-lock",
    "try lock": "docs/LANGUAGES.html#try-lock",
    "force unlock": "docs/TROUBLESHOOTING.html#force-unlock",
    "firewall ports": "docs/OPERATIONS.html#firewall-ports",
    "NTP": "docs/OPERATIONS.html#clocks-and-ntp",
    "firew": "docs/OPERATIONS.html#firewall-ports",
    "lockd_run_cancel": "docs/man/lockd_run.3.html",
    "ReleaseWithCooldown": "sdk/go/api.html#leasereleasewithcooldown",
    "Guard.decline_cooldown()": "sdk/python/api.html#guarddecline_cooldown",
    "--allow-writes": "docs/man/lockd-web.1.html",
    "--once-per": "docs/recipes/nightly.html",
    "/v1/revoke": "docs/HTTP.html#recall-or-revoke-a-lock",
    "degraded: 2 of 3 voters are up": "docs/OPERATIONS.html#monitor",
}


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def save(browser, name):
    if screenshots:
        browser.screenshot(Path(screenshots, f"{name.replace('/', '-')}.png"))


def test_search(browser, root, searches):
    def results():
        """The links of the first five pages. The theme's versions rank them differently."""
        return browser.run("""return [...document.querySelectorAll('.md-search-result__item:nth-child(-n+5) a')]
            .map(link => link.href.replace(/\\?h=[^#]*/, ''))""")

    for query, expected in searches.items():
        browser.open(f"{root}/docs/TUTORIAL.html")
        browser.type(".md-search__input", query)
        eventually(lambda: any(link.startswith(f"{root}/{expected}") for link in results()),
                   lambda: f"{query}: {results()}")
        save(browser, f"search-{query}")
    browser.click(".md-search-result__link")
    eventually(lambda: "TUTORIAL" not in browser.run("return location.href"), "a result leads nowhere")


def test_section_link(browser, root):
    browser.open(f"{root}/docs/RECOVERY.html")
    browser.click('article a[href="man/lockd.8.html#forced-recovery"]')
    eventually(lambda: browser.text(":target").startswith("FORCED RECOVERY"), "the section was not opened")


def test_pages(browser, root, name, width):
    for page in PAGES:
        browser.open(f"{root}/{page}.html")
        assert browser.run("return document.documentElement.scrollWidth") <= width, f"{page} is too wide"
        assert "".join(browser.text(".md-main").split()).isprintable(), f"{page} shows control characters"
        resources = browser.run("return performance.getEntriesByType('resource').map(entry => entry.name)")
        assert resources and all(each.startswith(f"{root}/") for each in resources), resources
        save(browser, f"{name}-{page}")


def main():
    # A site is often served below a path.
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(QuietHandler, directory=folder))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    root = f"http://127.0.0.1:{server.server_port}/site"
    browser = Browser(folder)
    try:
        browser.size(1400, 900)
        test_pages(browser, root, "desktop", 1400)
        sections = browser.run("""return [...document.querySelectorAll('.md-nav--primary > ul > li > label')]
            .map(label => label.textContent.trim())""")
        assert sections == ["Start", "Concepts", "Languages", "Operations", "Reference", "Internals"], sections
        test_section_link(browser, root)
        test_search(browser, root, SEARCHES)
        test_search(browser, (folder / "site").as_uri(), {"fencing token": SEARCHES["fencing token"]})
        browser.size(390, 800, phone=True)
        test_pages(browser, root, "phone", 390)
        assert not (complaints := browser.complaints()), complaints
    finally:
        browser.close()


main()
