# SPDX-License-Identifier: Apache-2.0
"""Command line parsing for the benchmarks."""

import argparse
from typing import Callable, Iterable, NoReturn


class Parser(argparse.ArgumentParser):
    """Exits with status 64 on a usage error, like the load generators."""

    def error(self, message: str) -> NoReturn:
        self.exit(64, f"{self.prog}: {message}; see --help\n")


def names_from(known: Iterable[str]) -> Callable[[str], list[str]]:
    """Returns a parser for a comma-separated list of the known names."""

    def parse_names(text: str) -> list[str]:
        for name in text.split(","):
            if name not in known:
                raise argparse.ArgumentTypeError(f"unknown name '{name}'; expected {', '.join(known)}")
        return text.split(",")

    return parse_names
