# SPDX-License-Identifier: Apache-2.0
"""campaign --check. The unit test of the ladder covers the counting and the times."""
import signal
import subprocess

from candidates import DIRECTORY, Lockctl, await_waiters, cluster, is_running, main, works
from processes import eventually

FAST = "--ttl=10m", "--check-interval=20ms", "--check-start-period=0"
HANGS = "--check=setsid sleep 600 & echo $! >>checks; wait"


def test_unhealthy_leader_hands_over_and_queues_again():
    check = "--check=echo $LOCKD_TOKEN >>checks; [ ! -e sick ] || { echo disk is full >&2; seq 100000; exit 3; }"
    first = Lockctl("campaign", "sick", "a", "--forever", *FAST, check, "--check-timeout=1m",
                    script="note terms $LOCKD_TOKEN; note main $$; idle")
    assert first.await_lines("checks", 20)[:1] == first.await_lines("terms")
    second = Lockctl("campaign", "sick", "b", script="note terms; idle")
    await_waiters("sick", 1)
    first.touch("sick")
    second.await_lines("terms")
    assert not is_running(first.pid_in("main"))
    first.await_error("the health check has failed (3 of 3): exit status 3: disk is full\n")
    await_waiters("sick", 1)
    eventually(lambda: subprocess.run(["pgrep", "-P", str(first.process.pid)], capture_output=True).returncode == 1,
               "a check has left a process")

    second.send(signal.SIGTERM)
    first.await_error("campaigning again in 2")
    (first.directory / "sick").unlink()
    first.await_lines("checks", len(first.lines("checks")) + 20)
    assert cluster.show("sick")["value"] == "a" and not first.lines("out")


def test_check_that_hangs_fails():
    holder = Lockctl("campaign", "hangs", "a", *FAST, HANGS, "--check-timeout=1s", script="idle")
    holder.expect_exit(79)
    assert "(3 of 3): no result within 1" in holder.errors(), holder.errors()
    eventually(lambda: not any(map(is_running, holder.pids_in("checks"))), "a check is left")


def test_check_that_hangs_delays_no_stop():
    for number in signal.SIGTERM, signal.SIGKILL:
        holder = Lockctl("campaign", number.name, "a", "--forever", *FAST, HANGS, "--check-timeout=10m", script="idle")
        check = holder.pid_in("checks")
        holder.send(number)
        holder.expect_exit(-number)
        eventually(lambda: not is_running(check), "the check outlives lockctl")


def test_standby_names_a_missing_program():
    Lockctl("campaign", "missing", "a").await_lines("out")
    for program in "no-such-program", "./functions":
        Lockctl("campaign", "missing", "b", "--forever", "--", program).await_error(f"warning: {program} is not found")
    await_waiters("missing", 2)


def test_missing_shell_is_named():
    shell = DIRECTORY / "shell"
    shell.write_text("#!/no/such/loader\n")
    image = ["unshare", "--map-root-user", "--mount", "sh", "-c", 'mount --bind "$0" /bin/sh && exec "$@"', str(shell)]
    if not works(*image):
        return
    for option in "--check", "--cleanup":
        refused = Lockctl("campaign", "shell", "a", "--forever", option, "true", "--", "echo", "ran", under=image)
        refused.expect_exit(70)
        assert f"{option} needs /bin/sh" in refused.errors() and not refused.lines("out"), refused.errors()

    shell.chmod(0o755)
    for options, status, text in (([*FAST, "--check=true"], 79, "cannot run /bin/sh"),
                                  (["--cleanup=true", "--", "true"], 70, "cannot run /bin/sh"),
                                  (["--", shell], 127, "its interpreter does not")):
        failed = Lockctl("campaign", "shell", "a", *options, under=image)
        failed.expect_exit(status)
        assert text in failed.errors(), failed.errors()


def test_invalid_options():
    for options, text in ((["--check= "], "--check is empty"), (["--check-retries=2"], "needs --check"),
                          (["--check=true", "--check-retries=0"], "--check-retries"),
                          (["--cleanup=true"], "needs a COMMAND"), (["--stop-timeout=1m"], "needs a COMMAND"),
                          (["--cleanup=true", "--cleanup-margin=4s", "--", "true"], "raise --ttl")):
        refused = Lockctl("campaign", "invalid", "a", *options)
        refused.expect_exit(64)
        assert text in refused.errors(), refused.errors()


main(globals())
