# SPDX-License-Identifier: Apache-2.0
"""Converts the Markdown files. MkDocs's own parser does not follow CommonMark, and would break their lists."""
from typing import Any, Callable

from markdown_it import MarkdownIt

from page import Page, code_block

Token = Any


def _parser() -> Any:
    def fence(_renderer: Any, tokens: list[Token], index: int, *_: Any) -> str:
        return code_block(tokens[index].content, tokens[index].info)

    # Without HTML, a placeholder such as <name> stays text.
    parser = MarkdownIt("commonmark", {"html": False}).enable("table")
    parser.add_render_rule("fence", fence)
    parser.add_render_rule("code_block", fence)
    return parser


def _text(tokens: list[Token]) -> str:
    return "".join(token.content for token in tokens)


def convert(source: str, preface: str, resolve: Callable[[str], str], link_references: Callable[[str], str]) -> Page:
    """`preface` is HTML that follows the title. `resolve` maps the target of each link and image, and
    `link_references` the HTML of each section."""
    parser, page = _parser(), Page()
    tokens = parser.parse(source)
    for child in (child for token in tokens for child in token.children or ()):
        for attribute in {"href", "src"} & set(child.attrs):
            child.attrs[attribute] = resolve(child.attrs[attribute])

    headings = [index for index, token in enumerate(tokens) if token.type == "heading_open" and token.level == 0]
    for begin, end in zip(headings, [*headings[1:], len(tokens)]):
        page.heading(int(tokens[begin].tag[1]), _text(tokens[begin + 1].children))
        page.block(preface if begin == headings[0] else "")
        page.block(link_references(parser.renderer.render(tokens[begin + 3:end], parser.options, {})))
    return page


def index_sections(source: str) -> dict[str, list[tuple[str, str]]]:
    """For each second-level heading, the text and the target of the links that begin a row of its table."""
    sections: dict[str, list[tuple[str, str]]] = {}
    entries: list[tuple[str, str]] = []
    tokens = _parser().parse(source)
    for index, token in enumerate(tokens):
        if token.type == "heading_open" and token.tag == "h2":
            entries = sections[_text(tokens[index + 1].children)] = []
        elif token.type == "tr_open" and tokens[index + 1].type == "td_open":
            cell = tokens[index + 2].children
            entries.append((_text(cell), cell[0].attrs["href"]))
    return sections
