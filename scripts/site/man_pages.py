# SPDX-License-Identifier: Apache-2.0
"""Converts the man pages with scdoc and mandoc, and links references such as "LOGGING in lockd(8)" to them."""
import html
import re
import subprocess
from pathlib import Path
from typing import Callable

from page import Page, SiteError, slug

REFERENCE = re.compile(
    r"(?P<sections>(?:\b(?:[A-Z][A-Z+]+,?|and|A)\s+)+)?(?(sections)in\s+)"
    r'(?P<open><a href="[^"#]*">)?(?P<text>(?:<b>|<code>)?(?<![\w./-])(?P<name>lock[\w.-]+)(?:</b>)?\((?P<number>\d)\)'
    r"(?:</code>)?)(?(open)</a>)")
CODE_OR_LINK = re.compile(r"(<pre.*?</pre>|<a (?![^>]*>lock[\w.-]+\(\d\)</a>).*?</a>)", re.S)
HEADING = re.compile(r'<h([12]) class="S[hs]".*?>(?:<a .*?>)?(.*?)(?:</a>)?</h\1>', re.S)
SUBCOMMAND = re.compile(r'<p class="Pp">(<b>[a-z][a-z -]*</b>(?:(?!</p>).)*)</p>\s*(?=<div class="Bd-indent">)', re.S)


def _plain(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())


class ManPages:
    def __init__(self, directory: Path) -> None:
        self._files: dict[str, Path] = {}
        self._sections: dict[Path, list[str]] = {}
        for file in sorted(directory.glob("*.scd")):
            source = file.read_text(encoding="utf-8")
            self._sections[file] = re.findall(r"(?m)^# (.*)", re.sub(r"(?ms)^\s*```.*?```", "", source))
            for name in re.findall(r"# NAME\s+(.*?) - ", source)[0].split(", "):
                self._files[f"{name}({file.suffixes[-2][1:]})"] = file

    def link_references(self, markup: str, url: Callable[[Path], str]) -> str:
        """Raises SiteError for a reference to a section that the page does not have."""
        def link(match: re.Match[str]) -> str:
            file = self._files.get(f"{match['name']}({match['number']})")
            if not file:
                return match[0]
            target = url(file)
            before = match.string[match.start():match.start("open" if match["open"] else "text")]
            names = "|".join(re.escape(name).replace(r"\ ", r"\s+")
                             for name in sorted(self._sections[file], key=len, reverse=True))
            linked = re.sub(rf"\b(?:{names})(?!\w)",
                            lambda name: f'<a href="{target}#{slug(_plain(name[0]))}">{name[0]}</a>', before)
            if re.search(r"[A-Z]{5}\s+in\s+$", linked):
                raise SiteError(f"'{_plain(match[0])}' names no section of {file.name}")
            return f'{linked}<a href="{target}">{match["text"]}</a>'

        parts = CODE_OR_LINK.split(markup)
        parts[::2] = [REFERENCE.sub(link, part) for part in parts[::2]]
        return "".join(parts)

    def convert(self, file: Path, link_references: Callable[[str], str]) -> Page:
        page = Page()
        page.heading(1, re.sub(r"\.(\d)$", r"(\1)", file.stem))
        parts = HEADING.split(_render(file))
        program = re.split(r"[-.]", file.name)[0]  # lockctl-lock(1) describes subcommands of lockctl.
        section = ""
        for level, title, body in zip(parts[1::3], parts[2::3], parts[3::3]):
            page.heading(int(level) + 1, _plain(title))
            section = _plain(title) if level == "1" else section
            # A heading for each subcommand gives it an anchor and its own search result.
            text, *subcommands = SUBCOMMAND.split(body) if section == "SUBCOMMANDS" else [body]
            page.block(link_references(text))
            for synopsis, description in zip(subcommands[::2], subcommands[1::2]):
                name = _plain(synopsis.partition("</b>")[0])
                page.heading(4, f"{program} {name}", slug(name))
                page.block(f"<p>{synopsis}</p>\n{link_references(description)}")
        return page


def _render(file: Path) -> str:
    roff = subprocess.check_output(["scdoc"], input=file.read_text(encoding="utf-8"), encoding="utf-8")
    # mandoc would drop the empty lines of an example, and add one before each indented line. An invisible
    # character at the start of these lines prevents both.
    roff = re.sub(r"(?ms)(?<=^\.nf\n).*?(?=^\.fi$)", lambda code: re.sub(r"(?m)^(?=[ \n])", "\u2063", code[0]), roff)
    markup = subprocess.check_output(["mandoc", "-K", "utf-8", "-T", "html", "-O", "fragment"], input=roff,
                                     encoding="utf-8")
    markup = markup[:markup.rindex("</div>", 0, markup.index('<table class="foot"'))]
    for pattern, replacement in [
        (r'</?section[^>]*>|<p class="Pp"></p>|&#x2063;', ""),
        (r'<table class="tbl"[^>]*>', "<table>"),
        (r"(?s)<pre>(.*?)</pre>", r"<pre><code>\1</code></pre>"),
        (r'(?<=<div class="Bd-indent">)(&#x2022;|\d+\.(?=\D))', r"\1 "),
    ]:
        markup = re.sub(pattern, replacement, markup)
    return markup
