#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Finds the commands in Markdown and scdoc documents, and reports those that a test has not run.

procedures.py extract DIRECTORY DOCUMENT...
    Writes each code block to DIRECTORY/NAME/HEADING.N, where NAME is the document's file name up to its first dot and N
    counts the blocks under that heading from 1.
procedures.py list DOCUMENT
    Reads a version of the document from standard input, and prints the parts of it that the other actions depend on.
procedures.py verify LOG DOCUMENT...
    Fails unless LOG has a line "block NAME/HEADING.N" for each block, and each command in the running text is the
    beginning of a line of a block or of a line "command ..." in LOG. An upper-case word stands for any argument.
"""
import collections
import pathlib
import re
import sys


def parse(path, content=None):
    """Returns the code blocks by name, and the text outside them."""
    blocks, text, counts = {}, [], collections.Counter()
    heading, block = "", None
    for line in (path.read_text() if content is None else content).splitlines():
        if line.lstrip().startswith("```"):
            if block is None:
                counts[heading] += 1
                block = f"{path.name.split('.')[0]}/{heading}.{counts[heading]}"
                blocks[block] = ""
            else:
                block = None
        elif block:
            blocks[block] += (line.replace("\\\\", "\\") if path.suffix == ".scd" else line) + "\n"
        elif line.startswith("#"):
            heading = line.lstrip("# ")
        elif heading != "SYNOPSIS":
            text.append(line)
    return blocks, "\n".join(text)


def inline_commands(path, text):
    mark = r"\*" if path.suffix == ".scd" else "`"
    for command in re.findall(rf"{mark}((?:lockd|lockctl|systemctl|cluster)\s[^*`]+){mark}", text):
        words = command.split()
        yield ["lockctl", *words] if words[0] == "cluster" else words


def numbered_steps(text):
    return re.findall(r"^\d*\. .*", text, re.MULTILINE)


def problems(paths, log):
    commands = [line.split()[1:] for line in log if line.startswith("command ")]
    for path in paths:
        for name, block in parse(path)[0].items():
            if f"block {name}" not in log:
                yield f"the test does not run the block {name}"
            commands += [line.split() for line in block.splitlines()]
    for path in paths:
        yield from problems_in_text(path, commands)


def problems_in_text(path, commands):
    text = parse(path)[1]
    for words in inline_commands(path, text):
        if not any(
            len(command) >= len(words) and all(a == b or a.isupper() for a, b in zip(words, command))
            for command in commands
        ):
            yield f"the test does not run '{' '.join(words)}' of {path.name}"
    for step in numbered_steps(text):
        yield f"{path.name} has a step that the test cannot run; print it as a code block: {step}"


def main(action, target, *documents):
    paths = [pathlib.Path(document) for document in documents]
    if action == "list":
        path = pathlib.Path(target)
        blocks, text = parse(path, sys.stdin.read())
        print(blocks, sorted(inline_commands(path, text)), numbered_steps(text))
        return None
    if action == "extract":
        for path in paths:
            for name, block in parse(path)[0].items():
                file = pathlib.Path(target, name)
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(block)
        return None
    log = pathlib.Path(target).read_text().splitlines()
    return "\n".join(problems(paths, log)) or None


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
