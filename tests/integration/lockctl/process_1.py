# SPDX-License-Identifier: Apache-2.0
"""Starts a command as process 1 of a PID namespace with its own /proc, as a container engine does. It needs root.

As a program, it runs its arguments in that way, forwards signals, and turns exit status 143 into SIGTERM."""
import contextlib
import ctypes
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

CLONE_NEWPID = 0x20000000
NO_PROCESS = 2 ** 22  # above every process ID


class Process1(subprocess.Popen):
    """The command is a direct child of the caller, which is not possible with `unshare --pid`."""

    def __init__(self, command, **options):
        libc = ctypes.CDLL(None)
        with open("/proc/self/ns/pid") as own:
            assert libc.unshare(CLONE_NEWPID) == 0
            super().__init__(["unshare", "--mount-proc", *command], **options)
            self.namespace = os.open("/proc/self/ns/pid_for_children", os.O_RDONLY)  # prevents reuse of its inode
            assert libc.setns(own.fileno(), CLONE_NEWPID) == 0

    def outer_pid(self, inner):
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (os.path.samestat((process / "ns/pid").stat(), os.fstat(self.namespace)) and
                        re.search(rf"^NSpid:.*\t{inner}$", (process / "status").read_text(), re.MULTILINE)):
                    return int(process.name)
        return NO_PROCESS


if __name__ == "__main__":
    child = Process1(["setpriv", "--pdeathsig=KILL", *sys.argv[1:]], close_fds=False)
    for forwarded in signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGCONT:
        signal.signal(forwarded, lambda number, _: child.send_signal(number))
    if child.wait() == 128 + signal.SIGTERM:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.raise_signal(signal.SIGTERM)
    sys.exit(child.returncode)
