# SPDX-License-Identifier: Apache-2.0
"""A page for MkDocs: Markdown headings, which give it a table of contents and search sections, between HTML blocks."""
import html
import json
import re

import pygments  # type: ignore[import]
import pygments.formatters  # type: ignore[import]
import pygments.lexers  # type: ignore[import]
import pygments.util  # type: ignore[import]


class SiteError(Exception):
    """A fault in the manual's sources."""


def slug(text: str) -> str:
    """The anchor that GitHub gives a heading, so that one link works in the repository and on the site."""
    return re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")


def code_block(code: str, language: str = "") -> str:
    try:
        lexer = pygments.lexers.get_lexer_by_name(language)
        text = pygments.highlight(code, lexer, pygments.formatters.HtmlFormatter(nowrap=True))
    except pygments.util.ClassNotFound:
        text = html.escape(code)
    return f'<div class="highlight"><pre><code>{text}</code></pre></div>\n'


class Page:
    def __init__(self) -> None:
        self.title = ""
        self.anchors: set[str] = set()
        self._parts: list[str] = []

    def heading(self, level: int, text: str, anchor: str = "") -> None:
        first = anchor = anchor or slug(text)
        repeats = 0
        while anchor in self.anchors:
            repeats += 1
            anchor = f"{first}-{repeats}"
        self.anchors.add(anchor)
        self.title = self.title or text
        # MkDocs would show a backslash escape as control characters in the table of contents.
        escaped = re.sub(r"[\\`*\[]|\b_", lambda mark: f"&#{ord(mark[0])};", html.escape(text, quote=False))
        self._parts.append(f"{'#' * level} {escaped} {{#{anchor}}}")

    def block(self, markup: str) -> None:
        if markup.strip():
            self._parts.append(f"<div>\n{markup}</div>")

    def markdown(self) -> str:
        return f"---\ntitle: {json.dumps(self.title)}\n---\n\n" + "\n\n".join(self._parts) + "\n"
