#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""lease_rules.py ROOT: checks the table of docs/internals/LEASES.md against the models, the code and the mutants."""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

PAGE = "docs/internals/LEASES.md"
MODELS = "tests/models/leases"


def read_switches(model: Path) -> list[str]:
    source = re.sub(r"/\*.*?\*/", "", model.read_text(), flags=re.S)
    return re.findall(r"\w+", "".join(re.findall(r"mtype:rule = {(.*?)}", source, flags=re.S)))


def check_model(model: Path, listed: list[str]) -> Iterator[str]:
    switches = read_switches(model)
    cases = model.with_suffix(".cases").read_text()
    if not re.search(r"^sample(?!.*WITHOUT=)", cases, flags=re.M):
        yield f"{model.stem}.cases: the tier 'sample' needs a configuration that holds"
    for switch in switches:
        if listed.count(switch) != 1:
            yield f"{PAGE}: {switch} needs one row under {model.name}, and has {listed.count(switch)}"
        if not re.search(rf"^(sample|all) .*\bWITHOUT={switch}\b", cases, flags=re.M):
            yield f"{model.stem}.cases: add a configuration with WITHOUT={switch}"
    for switch in listed:
        if switch not in switches:
            yield f"{PAGE}: {model.name} has no switch {switch}"


def check_code(root: Path, function: str, mutant: str, unit_tests: set[str]) -> Iterator[str]:
    path = root / f"tests/mutants/{mutant}.patch"
    if not path.exists():
        yield f"{PAGE}: there is no mutant {mutant}"
        return
    patch = path.read_text()
    if not re.search(r"^# (unit|scenario|script): ", patch, flags=re.M):
        yield f"{path.name}: name a deterministic test with '# unit:', '# scenario:' or '# script:'"
    if "\n# unit: " in patch and unit_tests.isdisjoint(re.findall(r"\w+", patch.partition("\n--- ")[0])):
        yield f"{path.name}: '# expect:' names no test in tests/unit"
    definition = re.compile(rf"^(\w[^(;]*[ *]| *def ){function}\([^;]*?[{{:]$", flags=re.M)
    sources = [root / name for name in re.findall(r"^\+\+\+ b/(\S+)", patch, flags=re.M)]
    if not any(source.exists() and definition.search(source.read_text()) for source in sources):
        yield f"{PAGE}: no file that {mutant} changes defines {function}()"


def check(root: Path) -> Iterator[str]:
    sources = "".join(path.read_text(errors="replace") for path in (root / "tests/unit").rglob("test_*.c"))
    unit_tests = set(re.findall(r"^static void (test_\w+)", sources, flags=re.M))
    listed: dict[str, list[str]] = {}
    switches: list[str] = []
    for line in (root / PAGE).read_text().splitlines():
        if heading := re.fullmatch(r"\*\*(\w+\.pml)\*\* \|+", line):
            switches = listed.setdefault(heading[1], [])
        elif row := re.fullmatch(r"[^|]+ \| `(\w+)` \| `(\w+)\(\)` \| ([\w-]+)", line):
            switches.append(row[1])
            yield from check_code(root, row[2], row[3], unit_tests)
        elif listed and "|" in line:
            yield f"{PAGE}: write this row as 'rule | `SWITCH` | `function()` | mutant': {line}"
    for model in sorted((root / MODELS).glob("*.pml")):
        yield from check_model(model, listed.pop(model.name, []))
    for name in listed:
        yield f"{PAGE}: there is no model {MODELS}/{name}"


def main() -> int:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    problems = list(check(Path(sys.argv[1])))
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
