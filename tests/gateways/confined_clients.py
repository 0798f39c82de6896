# SPDX-License-Identifier: Apache-2.0
"""Programs that lose access to their credentials right after lockd_open(), with mutual TLS and through a tunnel."""
import os
import shutil
from pathlib import Path

from fixture import BUILD, FOLDER, PORTS, SELECTED
from identities import Authority
from processes import run_tests
from tunnel_fixture import JOB, KEY, Client, Gateway, Job, start_cluster

SECRETS = FOLDER / "secrets"
MUTUAL = {"LOCKD_TLS_CA": SECRETS / "ca.crt", "LOCKD_TLS_CERT": SECRETS / "user.crt",
          "LOCKD_TLS_KEY": SECRETS / "user.key"}
TUNNEL = {"LOCKD_BEARER_TOKEN_FILE": SECRETS / "token", "SSL_CERT_FILE": SECRETS / "root.crt"}


def write_secrets():
    for name in SECRETS, "renamed":
        shutil.rmtree(name, ignore_errors=True)
    shutil.copytree(cluster.files / "users/app", SECRETS, ignore=shutil.ignore_patterns("token"))
    shutil.copy(root.certificate, SECRETS / "root.crt")
    (SECRETS / "token").write_text(KEY.token(JOB))
    SECRETS.chmod(0o700)


def start(endpoints, settings, *command):
    environment = Client(settings, LOCKD_ENDPOINTS=endpoints).environment
    if command[0] == "chroot":  # Without /proc, LeakSanitizer hangs at the exit.
        environment["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"
    job = Job([BUILD / "tests/gateways/confined-lock", *command], environment)
    job.await_output("opened [")
    return job


def lock(job, name):
    job.process.stdin.write(f"{name}\n".encode())
    job.process.stdin.flush()
    job.await_output(f"{name} [")


def end(job):
    job.process.stdin.close()
    assert job.process.wait() == 0, job.output()


def test_clients_connect_and_reconnect():
    commands = [("rename", SECRETS)]
    if os.geteuid() == 0:
        Path("empty").mkdir()
        commands += ("setuid", "65534"), ("chroot", "empty")
    else:
        print("skipped: setuid() and chroot() need root")
    web.stop()  # no connection can read the files before the program has lost them
    cluster.nodes[0].kill()
    jobs = []
    for command in commands:
        for endpoints, settings in (cluster.endpoints, MUTUAL), (web.url, TUNNEL):
            write_secrets()
            jobs.append(start(endpoints, settings, *command))
            shutil.rmtree(SECRETS, ignore_errors=True)
    cluster.nodes[0].start()
    web.start()
    for job in jobs:
        lock(job, "first")
    cluster.nodes[0].kill()
    cluster.nodes[0].start()
    for job in jobs:
        lock(job, "second")
        end(job)


def test_missing_file_is_named_and_may_arrive_later():
    unused = PORTS[-1]
    for address, endpoints, settings, name in ((f"127.0.0.1:{unused}", cluster.endpoints, MUTUAL, "user.key"),
                                               (f"https://127.0.0.1:{unused}", web.url, TUNNEL, "token")):
        write_secrets()
        (SECRETS / name).rename("late")
        jobs = [start(each, settings, "none", "") for each in (address, endpoints)]
        for job in jobs:
            assert job.output().count(str(SECRETS / name)) == 1, job.output()
        Path("late").rename(SECRETS / name)
        lock(jobs[1], "late")
        assert "late []" in jobs[1].output(), jobs[1].output()
        for job in jobs:
            end(job)


def test_error_names_the_wrong_file_after_setuid():
    if os.geteuid() != 0:
        return print("skipped: setuid() needs root")
    write_secrets()
    (SECRETS / "user.key").unlink()
    job = start(cluster.endpoints, MUTUAL, "setuid", "65534")
    job.process.stdin.write(b"keyless\n")
    job.process.stdin.close()
    job.process.wait()
    assert job.output().count("user.key") == 2 and "ca.crt" not in job.output(), job.output()


cluster, root = start_cluster(), Authority(FOLDER)
certificate, key = root.issue("IP:127.0.0.1")
web = Gateway(cluster, f"--https-cert={certificate}", f"--https-key={key}")
run_tests(globals(), SELECTED)
