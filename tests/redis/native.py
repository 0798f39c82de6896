# SPDX-License-Identifier: Apache-2.0
"""Redis clients beside lockd's own holders and tools."""
import contextlib
import subprocess
from pathlib import Path

from fixture import BUILD, EXTEND, HOUR_MS, RELEASE, SELECTED, Gateway, start_cluster
from processes import eventually, run_tests
from resp import refused

LOCK = ("NX", "PX", HOUR_MS)
CHECK_AND_SET = f"if not redis.call('get', KEYS[1]) then return redis.call('set', KEYS[1], 'v', 'px', {HOUR_MS}) end"
CACHING_HOLDER = """
import sys, lockd
with lockd.Client() as client, client.session(600) as session:
    hold = session.acquire_with(sys.argv[1], cache=True)
    if sys.argv[2] == "idle":
        hold.release()
    print("ready", flush=True)
    sys.stdin.read()
"""


@contextlib.contextmanager
def running(command):
    """The command prints a line when it is ready, and exits at the end of its input."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline()
        yield
    assert process.returncode == 0


def holding(key, *options):
    return running(cluster.command("lock", f"redis/0/{key}", "--ttl=10m", *options, "--", "sh", "-c", "echo; cat"))


def caching(key, state):
    return running(["env", f"PYTHONPATH={Path(__file__).parents[2]}/sdk/python", f"LD_LIBRARY_PATH={BUILD}/client-lib",
                    "python3", "-Bc", CACHING_HOLDER, f"redis/0/{key}", state])


def check_unavailable(key):
    assert redis("SET", key, "v", *LOCK) is None
    assert redis("EVAL", CHECK_AND_SET, 1, key) is None
    assert redis("EXISTS", key) == 1
    assert redis("EVAL", RELEASE, 1, key, "v") == 0
    assert redis("LOCKD.TOKEN", key, "") is None
    for words in ("DEL", key), ("PEXPIRE", key, 5000), ("SET", key, "", "PX", 5000):
        refused(redis(*words), "held by a lockd session, is shared or is in cooldown")


def test_sessions_exclude_redis_clients():
    for options in (), ("--shared",), ("--permits=1/5",):
        with holding("session", *options):
            check_unavailable("session")
        assert redis.pipeline(("SET", "session", "v", *LOCK), ("DEL", "session")) == ["OK", 1]


def test_shared_leases_and_permits_are_not_keys():
    for option in "--shared", "--permits=1/5":
        request = "redis/0/several", f"--request-id={option}"
        token = cluster.lockctl("lease", "acquire", *request, "reader", option, "--ttl=10m").strip()
        check_unavailable("several")
        refused(redis("EVAL", RELEASE, 1, "several", "reader"), "is shared")
        assert redis("LOCKD.TOKEN", "several", "reader") is None
        cluster.lockctl("lease", "release", *request, token)


def test_redis_clients_exclude_sessions():
    assert redis("SET", "taken", "v", *LOCK) == "OK"
    for options in (), ("--shared",):
        assert cluster.attempt("lock", "redis/0/taken", "--try", *options, "--", "true").returncode == 75
    with subprocess.Popen(cluster.command("lock", "redis/0/taken", "--", "true")) as waiter:
        eventually(lambda: cluster.show("redis/0/taken").get("waiters"), "lockctl does not wait")
        assert redis("EVAL", EXTEND, 1, "taken", "v", HOUR_MS) == 1
        assert redis("EVAL", RELEASE, 1, "taken", "v") == 1
    assert waiter.returncode == 0


def test_idle_cached_lock_is_given_up():
    for key, words in ("idle1", ("SET", "idle1", "v", *LOCK)), ("idle2", ("EVAL", CHECK_AND_SET, 1, "idle2")):
        with caching(key, "idle"):
            eventually(lambda: redis(*words) == "OK", "the cached lock is not given up")
            assert cluster.show(f"redis/0/{key}")["value"] == "v"


def test_cached_lock_in_use_stays():
    with caching("used", "in use"):
        check_unavailable("used")


def test_cooldown():
    cluster.lockctl("lock", "redis/0/nightly", "--once-per=1h", "--", "true")
    check_unavailable("nightly")
    assert redis("PTTL", "nightly") > HOUR_MS / 2
    cluster.lockctl("wake", "redis/0/nightly")
    assert redis("SET", "nightly", "v", *LOCK) == "OK"


def test_revocation():
    assert redis("SET", "revoked", "v", *LOCK) == "OK"
    cluster.lockctl("revoke", "redis/0/revoked")
    refused(redis("EVAL", EXTEND, 1, "revoked", "v", HOUR_MS), "was revoked")
    assert redis("LOCKD.TOKEN", "revoked", "v") is None
    assert redis("SET", "revoked", "other", *LOCK) is None
    assert redis("EVAL", RELEASE, 1, "revoked", "v") == 1

    assert redis("SET", "revoked", "v", *LOCK) == "OK"
    cluster.lockctl("revoke", "redis/0/revoked", "--now")
    assert redis("EVAL", EXTEND, 1, "revoked", "v", HOUR_MS) == 0


def test_lockctl_shows_the_client():
    with gateway.connect() as named:
        assert named("CLIENT", "SETNAME", "billing") == "OK"
        assert named("SET", "shown", "its value", *LOCK) == "OK"
        lock = cluster.show("redis/0/shown")
        assert (lock["value"], lock["token"]) == ("its value", named("LOCKD.TOKEN", "shown", "its value").decode())
        assert "billing" in cluster.lockctl("show", "redis/0/shown")
        assert "redis/0/shown" in cluster.lockctl("ls", "redis/")


cluster = start_cluster()
with Gateway() as gateway, gateway.connect() as redis:
    run_tests(globals(), SELECTED)
