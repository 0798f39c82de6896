# SPDX-License-Identifier: Apache-2.0
"""Finds the broken links of a built site, and the resources that it would load from other hosts."""
import os
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Document(HTMLParser):
    def __init__(self, file: Path) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: set[str] = set()
        self.resources: set[str] = set()
        self.feed(file.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                (self.links if tag == "a" else self.resources).add(value)


def faults(site: Path) -> list[str]:
    documents = {str(file): Document(file) for file in sorted(site.rglob("*.html"))}
    found = []
    for file, document in documents.items():
        name = os.path.relpath(file, site)
        for link in sorted(document.links | document.resources):
            url = urlsplit(link)
            if url.scheme or url.netloc:
                if link in document.resources:
                    found.append(f"{name}: {link} is loaded from another host")
                continue
            target = os.path.normpath(os.path.join(os.path.dirname(file), unquote(url.path))) if url.path else file
            if not os.path.isfile(target) or not target.startswith(f"{site}/"):
                found.append(f"{name}: the link to {link} leads to no file")
            elif target in documents and unquote(url.fragment) not in documents[target].anchors:
                found.append(f"{name}: the link to {link} leads to no heading")
    return found
