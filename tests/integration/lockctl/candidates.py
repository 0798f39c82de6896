# SPDX-License-Identifier: Apache-2.0
"""One node, and lockctl processes that run shell scripts under its locks. candidates.sh passes the arguments."""
import contextlib
import fcntl
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from process_1 import Process1
from processes import PATIENCE, Cluster, eventually, run_tests

BUILD, DIRECTORY, PORTS = Path(sys.argv[1]), Path(sys.argv[2]), [int(port) for port in sys.argv[3].split()]
LOCKCTL = BUILD / "cli/lockctl"
PROCESS_1 = "TEST_PROCESS_1" in os.environ  # see process_1.sh; the end of lockctl then kills all its descendants

# Every script can use these functions. `idle` ends with the test, even if a faulty lockctl leaves it behind.
FUNCTIONS = """
idle() { while [ -e functions ]; do sleep 0.1; done; }
note() { echo "$2" >>"$1"; }
"""
# A process in its own session, whose parent has exited. It ignores SIGTERM, and notes its ID in the file `daemon`.
DAEMON = """(setsid sh -c '. ./functions; trap "" TERM; note daemon $$; idle' &)
until [ -s daemon ]; do sleep 0.02; done;"""

_started = []
cluster = Cluster(BUILD, DIRECTORY, PORTS)


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Lockctl:
    """Runs lockctl in its own directory. `under` is a program that executes it. The output goes to the files
    `out` and `err`, unless a file descriptor is given."""

    def __init__(self, *arguments, script=None, under=(), stdout=None, stderr=None, process_1=PROCESS_1):
        self.process_1 = process_1
        self.directory = Path(tempfile.mkdtemp(dir=DIRECTORY))
        self.directory.chmod(0o777)
        (self.directory / "functions").write_text(FUNCTIONS)
        command = ["--", "sh", "-c", f". ./functions; {script}"] if script else []
        with (self.directory / "out").open("w") as out, (self.directory / "err").open("w") as err:
            start = Process1 if process_1 else subprocess.Popen
            self.process = start([*under, LOCKCTL, *arguments, *command], cwd=self.directory, stdin=subprocess.DEVNULL,
                                 stdout=stdout or out, stderr=stderr or err, start_new_session=True)
        _started.append(self)

    def lines(self, name):
        path = self.directory / name
        return path.read_text().splitlines() if path.exists() else []

    def await_lines(self, name, count=1):
        eventually(lambda: len(self.lines(name)) >= count, lambda: f"{name} has {self.lines(name)}: {self.errors()}")
        return self.lines(name)

    def pids_in(self, name):
        return [self.process.outer_pid(line) if self.process_1 else int(line) for line in self.await_lines(name)]

    def pid_in(self, name):
        return self.pids_in(name)[-1]

    def errors(self):
        return "\n".join(self.lines("err"))

    def await_error(self, text):
        eventually(lambda: text in self.errors(), lambda: f"no '{text}' in: {self.errors()}")

    def touch(self, name):
        (self.directory / name).touch()

    def send(self, number):
        self.process.send_signal(number)

    def expect_exit(self, *statuses):
        """A negative status is a signal. Process 1 cannot kill itself, and exits with 128 plus its number."""
        actual = self.process.wait(PATIENCE)
        if self.process_1 and actual > 128:
            actual = 128 - actual
        assert actual in statuses, f"status {actual} instead of {statuses}: {self.errors()}"


@contextlib.contextmanager
def full_pipe():
    """Yields the two ends of a pipe that is filled with zeros."""
    reader, writer = os.pipe()
    os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
    yield reader, writer
    os.close(reader)
    os.close(writer)


def works(*command):
    if subprocess.run([*command, "true"], stderr=subprocess.DEVNULL).returncode == 0:
        return True
    print(f"skipped: cannot run {' '.join(command)}")
    return False


def await_waiters(name, count):
    eventually(lambda: cluster.waiters(name) == count, f"{name} does not have {count} waiters")


def main(names):
    # The test may have inherited these as ignored, and would pass that on.
    for number in signal.SIGINT, signal.SIGQUIT:
        signal.signal(number, signal.SIG_DFL)
    try:
        run_tests(names, sys.argv[4:])
    finally:
        for started in _started:
            started.process.kill()
            started.process.wait()
            with contextlib.suppress(FileNotFoundError):
                os.unlink(started.directory / "functions")
        cluster.nodes[0].kill()
