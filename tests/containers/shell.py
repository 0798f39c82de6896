# SPDX-License-Identifier: Apache-2.0
"""An operator's shell, which runs the commands of the guides and of the YAML files' comments as printed."""
import os
import re
import subprocess
import threading
import time
from pathlib import Path
from typing import Callable, Optional

from processes import eventually

SOURCE = Path(__file__).resolve().parents[2]
FILES = Path(os.environ["TEST_FILES"])
STEP_SECONDS = 600  # A step can restart every pod.
VALUES, COMPOSE_FILE = "chart/values.yaml", "compose.yaml"


def report(what: str) -> None:
    print(f"{time.strftime('%T')} {threading.current_thread().name}: {what}", flush=True)


def confirm(what: str, condition: Callable[[], object]) -> None:
    eventually(condition, f"timed out: {what}", STEP_SECONDS, interval=2)
    report(what)


def read_page(name: str) -> str:
    """Returns a guide, or the Markdown in the comments of a YAML file in `containers`."""
    if name.endswith(".yaml"):
        return "".join(re.findall(r"^# ?(.*\n)", (SOURCE / "containers" / name).read_text(), re.MULTILINE))
    return (SOURCE / f"docs/{name}.md").read_text()


def blocks(heading: str, name: str = "KUBERNETES") -> list[str]:
    """Returns the code blocks between this heading and the next."""
    (section,) = re.findall(rf"^#+ {heading}\n(.*?)(?:^##|\Z)", read_page(name), re.MULTILINE | re.DOTALL)
    return re.findall(r"^```\w+\n(.*?)^```", section, re.MULTILINE | re.DOTALL)


def command(task: str, name: str) -> str:
    """Returns the command in the table row that begins with this text."""
    (text,) = re.findall(rf"^\| {task}.* \| `(.*)` \|$", read_page(name), re.MULTILINE)
    return text + "\n"


class Shell:
    """The variables that one script sets apply to the later ones."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.environment = dict(os.environ)

    def run(self, script: str, status: Optional[int] = 0, text: str = "", seconds: int = STEP_SECONDS) -> str:
        """Runs a script with the input `text`, checks its exit status unless that is None, and returns its output."""
        result = subprocess.run(["bash", "-aeo", "pipefail", "-c", "trap 'printf \"\\0\"; env -0' EXIT\n" + script],
                                cwd=self.directory, env=self.environment, input=text, text=True, timeout=seconds,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output, *variables, _ = result.stdout.split("\0")
        assert status in (None, result.returncode), f"exit {result.returncode}:\n{script}\n{output[-5000:]}"
        self.environment = dict(entry.split("=", 1) for entry in variables if not entry.startswith("SHLVL="))
        return output

    def expect(self, script: str, part: str, status: int = 0) -> None:
        output = self.run(script, status)
        assert part in output, f"the output lacks {part!r}:\n{script}\n{output}"
