# SPDX-License-Identifier: Apache-2.0
"""build_site.py OUTPUT: builds the manual in a new directory. scripts/site.sh runs it.

The site has the layout of the source tree. It contains the pages that docs/README.md lists, in that order, and every
file to which they link.
"""
import html
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

import pygments.lexers  # type: ignore[import]
import yaml  # type: ignore[import]

import api_references
import guides
import link_check
from man_pages import ManPages
from page import Page, SiteError, code_block

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
INDEX = ROOT / "docs/README.md"
DECISIONS = ROOT / "docs/adr"
IMAGES = (".png", ".svg")
# These would displace the manual's own sections in the search results.
NOT_SEARCHED = ("docs/adr/", "docs/internals/", "bench/", "lockd/", "raft/", "tests/", "CHANGELOG.")
# The guide of each package, and its API reference, which exists only on the site.
API_REFERENCES = {"docs/PYTHON.md": "sdk/python/api.html", "sdk/go/README.md": "sdk/go/api.html",
                  "sdk/node/README.md": "sdk/node/api.html",
                  "sdk/java/README.md": "sdk/java/api/lockd/lockd/package-summary.html"}


def staged_name(source: Path) -> Path:
    """The name of a source file or directory in the input of MkDocs."""
    name = source.relative_to(ROOT)
    if source.is_dir():
        return name / "index.md"
    if name.name == "README.md":
        return name.with_name("index.md")
    if name.suffix in (".md", *IMAGES):
        return name
    return name.with_name(name.name.removesuffix(".scd") + ".md")


def page_source(target: Path) -> Path:
    """A link to a directory leads to its README, if it has one."""
    return target / "README.md" if (target / "README.md").exists() else target


def children(directory: Path) -> list[Path]:
    return sorted(file for file in directory.iterdir() if file.is_file() and file.name != "CMakeLists.txt")


class Staging:
    """Writes the input of MkDocs."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.man_pages = ManPages(ROOT / "docs/man")
        self.sources: list[Path] = []
        self.titles: dict[Path, str] = {}
        self.faults: list[str] = []

    def url(self, source: Path, target: Path) -> str:
        """Returns the link from one source to another, and queues the target."""
        target = page_source(target)
        if target not in self.sources:
            self.sources.append(target)
        return re.sub(r"\.md$", ".html", os.path.relpath(staged_name(target), staged_name(source).parent))

    def resolve(self, source: Path, link: str) -> str:
        url = urlsplit(link)
        if url.scheme or url.netloc or not url.path:
            return link
        target = (source.parent / unquote(url.path)).resolve()
        if not target.exists() or not target.is_relative_to(ROOT):
            raise SiteError(f"the link to {link} leads to no file")
        return self.url(source, target) + (f"#{url.fragment}" if url.fragment else "")

    def link_references(self, source: Path, markup: str) -> str:
        def guide(match: re.Match[str]) -> str:
            return f'<a href="{self.resolve(source, f"../{match[1]}")}">{match[1]}</a>'

        if source.suffix == ".scd":
            markup = re.sub(r"<i>(?:[\w/]*share/doc/lockd/)?([A-Z]+\.md)</i>", guide, markup)
        return self.man_pages.link_references(markup, lambda file: self.url(source, file))

    def convert(self, source: Path) -> Page:
        if source.suffix == ".md":
            preface = ""
            if reference := API_REFERENCES.get(str(source.relative_to(ROOT))):
                preface = f'<p><a href="{os.path.relpath(ROOT / reference, source.parent)}">API reference</a></p>\n'
            return guides.convert(source.read_text(encoding="utf-8"), preface, lambda link: self.resolve(source, link),
                                  lambda markup: self.link_references(source, markup))
        if source.suffix == ".scd":
            return self.man_pages.convert(source, lambda markup: self.link_references(source, markup))
        page = Page()
        page.heading(1, str(source.relative_to(ROOT)))
        if source.is_dir():
            items = (f'<li><a href="{self.url(source, file)}">{html.escape(file.name.removesuffix(".scd"))}</a></li>\n'
                     for file in children(source))
            page.block(f"<ul>\n{''.join(items)}</ul>\n")
        else:
            lexer = pygments.lexers.find_lexer_class_for_filename(source.name)
            page.block(code_block(source.read_text(encoding="utf-8"), lexer.aliases[0] if lexer else ""))
        return page

    def write(self, name: Path, content: bytes) -> None:
        (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (self.directory / name).write_bytes(content)

    def add_all(self) -> None:
        self.url(INDEX, INDEX)
        for source in self.sources:  # The list grows with each new link.
            try:
                if source.suffix in IMAGES:
                    self.write(staged_name(source), source.read_bytes())
                else:
                    page = self.convert(source)
                    self.titles[source] = page.title
                    self.write(staged_name(source), page.markdown().encode())
            except SiteError as error:
                self.faults.append(f"{source.relative_to(ROOT)}: {error}")


def navigation(titles: dict[Path, str]) -> dict[str, list[Any]]:
    """The sections of the index. A directory of docs/ becomes a subsection with its pages that have no other entry."""
    sections = {title: [(text, page_source((INDEX.parent / link).resolve())) for text, link in entries]
                for title, entries in guides.index_sections(INDEX.read_text(encoding="utf-8")).items()}
    listed = {INDEX, *(source for entries in sections.values() for _, source in entries)}

    def entry(text: str, source: Path) -> dict[str, Any]:
        directory = source.parent if source.name == "README.md" else source
        if not directory.is_dir() or directory.parent != INDEX.parent:
            return {text: str(staged_name(source))}
        pages = [file for file in titles if file.parent == directory and file not in listed]
        listed.update(pages)
        if source.is_dir() or directory == DECISIONS:
            pages.sort()
        return {text: [{titles[file] if file in pages else "Contents": str(staged_name(file))}
                       for file in (source, *pages)]}

    result = {title: [entry(*each) for each in entries] for title, entries in sections.items()}
    for file in sorted(INDEX.parent.rglob("*")):
        if file.suffix in (".md", ".scd") and file not in listed:
            raise SiteError(f"{file.relative_to(ROOT)} is missing in the index docs/README.md or that of its directory")
    return result


def add_api_references(staging: Staging, work: Path) -> list[dict[str, str]]:
    entries = []
    for directory, page in [("python", api_references.python(ROOT)), ("go", api_references.go(ROOT, work)),
                            ("node", api_references.node(ROOT))]:
        staging.write(Path(f"sdk/{directory}/api.md"), page.markdown().encode())
        entries.append({page.title: f"sdk/{directory}/api.md"})
    api_references.java(ROOT, staging.directory / "sdk/java/api")
    return [*entries, {"Java API": API_REFERENCES["sdk/java/README.md"]}]


def finish_search(site: Path, searched: set[str]) -> None:
    file = site / "search/search_index.json"
    index = json.loads(file.read_text(encoding="utf-8"))
    index["docs"] = [entry for entry in index["docs"] if entry["location"].partition("#")[0] in searched]
    file.write_text(json.dumps(index), encoding="utf-8")
    (worker,) = site.glob("assets/javascripts/workers/search.*.js")
    with worker.open("a", encoding="utf-8") as script:
        script.write("\n" + Path(__file__).with_name("search_worker.js").read_text(encoding="utf-8"))
    (site / "search/search_index.js").write_text(
        f"var __index = {json.dumps(index)};\nvar __worker = {json.dumps(worker.read_text(encoding='utf-8'))};\n",
        encoding="utf-8")


def build(work: Path) -> Path:
    staging, site = Staging(work / "input"), work / "site"
    staging.add_all()
    if staging.faults:
        raise SiteError("\n".join(staging.faults))
    sections = navigation(staging.titles)
    references = add_api_references(staging, work)
    sections["Reference"] += references

    config = yaml.safe_load((HERE / "mkdocs.yml").read_text(encoding="utf-8"))
    version = subprocess.check_output(["cmake", "-P", ROOT / "cmake/BuildVersion.cmake"], encoding="utf-8").strip()
    config["theme"]["custom_dir"] = str(HERE / "theme")
    config.update(docs_dir=str(staging.directory), site_dir=str(site), copyright=f"lockd {version}. Apache-2.0.",
                  nav=[{"Overview": "index.md"}, {"Contents": "docs/index.md"},
                       *({title: entries} for title, entries in sections.items())])
    (work / "mkdocs.yml").write_text(yaml.safe_dump(config), encoding="utf-8")
    subprocess.run([sys.executable, "-m", "mkdocs", "build", "--quiet", "--config-file", work / "mkdocs.yml"],
                   check=True)

    # This page needs the site's URL, which is unknown, and so do the site maps.
    for file in [site / "404.html", *site.glob("sitemap.xml*"), *site.rglob("*.map")]:
        file.unlink()
    pages = [str(staged_name(source)) for source in staging.titles if source.suffix in (".md", ".scd")]
    pages += [name for entry in references for name in entry.values()]
    finish_search(site, {re.sub(r"\.md$", ".html", name) for name in pages if not name.startswith(NOT_SEARCHED)})
    if faults := link_check.faults(site):
        raise SiteError("\n".join(faults))
    return site


def main() -> None:
    if len(sys.argv) != 2 or os.path.lexists(sys.argv[1]):
        sys.exit("usage: build_site.py OUTPUT, where OUTPUT does not exist yet")
    with tempfile.TemporaryDirectory() as work:
        try:
            shutil.move(build(Path(work).resolve()), sys.argv[1])
        except SiteError as error:
            sys.exit(f"{error}\nThe site was not built. Correct these faults in the manual's sources.")


if __name__ == "__main__":
    main()
