#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""installed_links.py BUILD: installs the documentation, and follows every relative link in it to its heading."""
import re
import subprocess
import sys
import tempfile
from pathlib import Path


def prose(page):
    return re.sub(r"(?ms)^ *```.*?^ *```$", "", page.read_text(encoding="utf-8"))


def links(page):
    return [link for link in re.findall(r"\]\(([^)]+)\)", prose(page)) if not re.match(r"https?://", link)]


def anchors(page):
    headings = re.findall(r"(?m)^#+ (.*)", prose(page))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def works(page, link):
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    return target.exists() and (not anchor or anchor in anchors(target))


def main():
    with tempfile.TemporaryDirectory() as prefix:
        subprocess.run(["cmake", "--install", Path(sys.argv[1]) / "docs", "--prefix", prefix],
                       check=True, stdout=subprocess.DEVNULL)
        root = Path(prefix) / "share/doc/lockd"
        faults = [f"{page.relative_to(root)}: the link to {link} is broken"
                  for page in sorted(root.rglob("*.md")) for link in links(page) if not works(page, link)]
        # Links between installed files must stay links.
        for page, link in [("CONCEPTS.md", "fencing/README.md"), ("OPERATIONS.md", "monitoring"),
                           ("LANGUAGES.md", "sdk/go/README.md"), ("election/README.md", "../HTTP.md#hold-a-lease"),
                           ("OPERATIONS.md", "CHANGELOG.md"), ("CHANGELOG.md", "COMPATIBILITY.md")]:
            if link not in links(root / page):
                faults.append(f"{page}: the link to {link} is missing")
        if (root / "adr").exists():
            faults.append("the decision records are installed, although only developers need them")
    sys.exit("\n".join(faults) or None)


if __name__ == "__main__":
    main()
