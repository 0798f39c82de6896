# SPDX-License-Identifier: Apache-2.0
"""`campaign` and the signals of a terminal."""
import os
import pty
import signal

from candidates import Lockctl, cluster, is_running, main

LONG = "--ttl=10m"


class OnTerminal(Lockctl):
    """A candidate in the foreground of its own terminal. Only its messages go to a file."""

    def __init__(self, name, *options, script, forever=("--forever",)):
        self.keyboard, device = pty.openpty()
        path = os.ttyname(device)
        # A session leader acquires the first terminal that it opens.
        super().__init__("campaign", name, "value", LONG, *forever, *options, script=script, stdout=device,
                         under=["sh", "-c", f'exec "$@" <>{path}', "sh"])
        os.close(device)

    def press(self, keys):
        os.write(self.keyboard, keys)


def test_interrupt_key_limits_the_stop():
    for key in b"\x03", b"\x1c":
        leader = OnTerminal("stubborn", "--stop-timeout=100ms", script="trap '' INT QUIT; note pid $$; idle")
        pid = leader.pid_in("pid")
        leader.press(key)
        leader.expect_exit(-signal.SIGKILL)
        assert not is_running(pid) and not cluster.is_held("stubborn")


def test_interrupted_command_is_no_daemon():
    leader = OnTerminal("handled", script="trap 'exit 0' INT; (note ready; idle) & wait")
    leader.await_lines("ready")
    leader.press(b"\x03")
    leader.expect_exit(0)
    assert "foreground" not in leader.errors() and "killed" not in leader.errors(), leader.errors()


def test_handled_interrupt_keeps_the_lock():
    """The key reaches only the command's group. Without the key, the same script succeeds and leaves its worker."""
    script = """trap 'exit 0' INT QUIT; (note worker; until [ -e go ] || [ ! -e functions ]; do sleep 0.02; done
                note data saved) & read -r line"""
    for key in b"\x03", b"\x1c":
        leader = OnTerminal("cancelled", script=script, forever=())
        leader.await_lines("worker")
        leader.press(key)
        leader.await_error("waiting for its remaining processes")
        assert cluster.is_held("cancelled")
        leader.touch("go")
        leader.expect_exit(0)
        assert leader.lines("data") == ["saved"]
    leader = OnTerminal("cancelled", script=script, forever=())
    leader.press(b"\n")
    leader.expect_exit(0)
    assert not leader.lines("data")


def test_command_can_read_the_terminal():
    leader = OnTerminal("reading", script="read -r status; exit $status")
    leader.press(b"7\n")
    leader.expect_exit(7)


main(globals())
