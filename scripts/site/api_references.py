# SPDX-License-Identifier: Apache-2.0
"""The API references of the packages, from their comments."""
import enum
import html
import importlib
import inspect
import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path
from typing import Any

from page import Page, code_block


def _comment(text: str) -> str:
    """Plain text with paragraphs, `code`, and indented examples or lists."""
    paragraphs = re.split(r"\n\n(?! )|(?<=[.:])\n\n", inspect.cleandoc(f"\n{text}"))
    return "".join(code_block(textwrap.dedent(paragraph)) if re.search(r"(?m)^\s", paragraph) else
                   "<p>" + re.sub(r"`(.+?)`", r"<code>\1</code>", html.escape(paragraph)) + "</p>\n"
                   for paragraph in paragraphs if paragraph)


def _python_function(name: str, function: Any) -> str:
    signature = re.sub(r"\b(?:lockd|typing|collections\.abc)\.(?:[a-z_]+\.)?|'", "", str(inspect.signature(function)))
    keyword = "async def" if inspect.iscoroutinefunction(function) else "def"
    return code_block(f"{keyword} {name}{signature}", "python")


def _python_class(page: Page, name: str, cls: type) -> None:
    page.heading(2, name)
    bases = ", ".join(base.__name__ for base in cls.__bases__ if issubclass(base, (BaseException, enum.Enum)))
    fields = ([f"{member.name} = {member.value}" for member in cls] if issubclass(cls, enum.Enum) else
              [field for field in vars(cls).get("__annotations__", ()) if field[0] != "_"])
    declaration = f"class {cls.__name__}" + (f"({bases})" if bases else "")
    page.block(code_block("\n    ".join([declaration, *fields]), "python") + _comment(inspect.getdoc(cls) or ""))
    if issubclass(cls, (BaseException, enum.Enum)):
        return
    for attribute, member in inspect.getmembers(cls):
        function = member.fget if isinstance(member, property) else member
        if not inspect.isfunction(function) or not function.__module__.startswith("lockd"):
            continue
        if attribute[0] != "_" or (attribute == "__init__" and name.endswith(("Client", "Cancellation", "FakeGuard"))):
            page.heading(3, f"{name.removeprefix('lockd.')}.{attribute}".replace(".__init__", "()"))
            decorator = "<p>Property.</p>" if isinstance(member, property) else _python_function(attribute, member)
            text = "" if attribute == "__init__" and not member.__doc__ else inspect.getdoc(member) or ""
            page.block(decorator + _comment(text))


def python(root: Path) -> Page:
    sys.path.insert(0, str(root / "sdk/python"))
    page = Page()
    page.heading(1, "Python API")
    for module in map(importlib.import_module, ("lockd", "lockd.aio", "lockd.testing")):
        page.heading(2, f"Module {module.__name__}")
        page.block(_comment(module.__doc__ or ""))
        members = {name: getattr(module, name) for name in module.__all__}
        classes = [name for name, member in members.items() if inspect.isclass(member)]
        for name in sorted(classes, key=lambda name: (name != "Client", issubclass(members[name], Exception), name)):
            _python_class(page, f"{module.__name__}.{name}", members[name])
    return page


def go(root: Path, work: Path) -> Page:
    environment = {**os.environ, "GOCACHE": str(work / "go-cache"), "GOPROXY": "off", "GOFLAGS": "-buildvcs=false"}
    text = subprocess.check_output(["go", "doc", "-all"], cwd=root / "sdk/go", env=environment, encoding="utf-8")
    introduction, *sections = re.split(r"(?m)^([A-Z]+)\n", text)
    page = Page()
    page.heading(1, "Go API")
    page.block(_comment(introduction.partition("\n")[2]))
    for title, section in zip(sections[::2], sections[1::2]):
        page.heading(2, title.capitalize())
        for entry in re.split(r"(?m)^(?=(?:func|type|const|var) )", section.lstrip())[1:]:
            # go doc indents a declaration with tabs, and its comment with spaces.
            declaration, indent, comment = entry.partition("\n    ")
            if name := re.match(r"(?:func|type) (?:\(\w+ \*?(\w+)\) )?(\w+)", declaration):
                page.heading(3, ".".join(filter(None, name.groups())))
            page.block(code_block(declaration, "go") + _comment(indent + comment))
    return page


def node(root: Path) -> Page:
    source = (root / "sdk/node/index.d.ts").read_text(encoding="utf-8")
    page = Page()
    page.heading(1, "Node.js API")
    owner = ""
    for indent, comment, code in re.findall(r"(?ms)^( *)/\*\*(.*?)\*/\n(.*?)(?=^ */\*\*|\Z)", source):
        if name := re.match(r"export \w+ (\w+)", code):
            owner = name[1]
            page.heading(2, owner)
        elif name := re.match(r" +(?:readonly )?(\w+)", code):
            page.heading(3, f"{owner}.{name[1]}")
        # The members of a class or interface are separate entries, so its braces are omitted.
        declaration = re.sub(r"(?m)^}\s*\Z", "", code) if indent else re.sub(r" {\s*\Z", "", code)
        text = re.sub(r"{@link\s+(.*?)}", r"`\1`", re.sub(r"(?m)^ *\* ?", "", comment).strip())
        page.block(code_block(textwrap.dedent(declaration).strip(), "typescript") + _comment(text))
    return page


def java(root: Path, output: Path) -> None:
    subprocess.run(["javadoc", "-quiet", "-notimestamp", "-encoding", "UTF-8", "-d", output, "-sourcepath",
                    root / "sdk/java/src/main/java", "--module", "lockd"], check=True, stdout=subprocess.DEVNULL)
