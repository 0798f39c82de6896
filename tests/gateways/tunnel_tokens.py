# SPDX-License-Identifier: Apache-2.0
"""How tokens prolong and end the tunnels of lockd-web, and lockctl's token command."""
import json
import os
import re
import select
import signal
import time
from pathlib import Path

from fixture import FOLDER, SELECTED
from identities import SigningKey, key_set, replace
from processes import PATIENCE, eventually, run_tests
from tunnel_fixture import (JOB, KEY, LOCKCTL, OPERATOR, PATIENT, PATTERNS, Client, Gateway, Job, expect_watching,
                            start_cluster, token_command, write_users)

SHORT = 12  # seconds; a client must connect within this time
CI = "https://ci.test"
REFUSED = "refused the new bearer token, so the previous one stays in force"


def watch(client):
    job = client.start("watch")
    expect_watching(cluster, job)
    return job


def await_end(web, workload, cause):
    web.await_log(f'event=tunnel-ended from=127.0.0.1 workload="{workload}" reason="[^"]*{cause}')


def sockets(job):
    return {link for link in map(os.path.realpath, Path(f"/proc/{job.process.pid}/fd").iterdir()) if "socket" in link}


def test_rotation_and_expiry():
    """One period of expiry serves all cases. Only a token of the same issuer, workload and user prolongs a tunnel."""
    other = SigningKey(FOLDER)
    replace("ci.json", key_set(other))
    write_users(cluster, [*PATTERNS, f"issuer = ci {CI} ci.json", "jwt = app ci repo:*"])
    successors = {"repo:rotated": KEY.token("repo:rotated"), "repo:late": None,
                  "repo:issuer": other.token("repo:issuer", iss=CI), "repo:workload": KEY.token(JOB),
                  "repo:user": KEY.token(OPERATOR)}
    with Gateway(cluster) as web:
        clients, jobs = {}, {}
        for name, successor in successors.items():
            clients[name] = Client(web.settings, KEY.token(name, SHORT))
            jobs[name] = watch(clients[name])
            if name == "repo:rotated":
                holder, connections = clients[name].hold("rotated"), sockets(jobs[name])
            if successor:
                replace(clients[name].file, successor)
        for name in "repo:issuer", "repo:workload", "repo:user":
            jobs[name].await_output(f"{web.url} {REFUSED}: the token belongs to another")
            await_end(web, name, "has expired")
        assert connections & sockets(jobs["repo:rotated"]) and "repo:rotated" not in web.log.read_text()
        holder.finish()

        await_end(web, "repo:late", "has expired")
        jobs["repo:late"].await_output(f"{web.url} ended the tunnel: the token has expired")
        cluster.lockctl("lock", "missed", "--", "true")
        time.sleep(2)
        assert "missed" not in jobs["repo:late"].output()
        replace(clients["repo:late"].file, KEY.token("repo:late"))
        for job in jobs.values():
            job.await_output("missed")
            job.kill()
    write_users(cluster)


def test_claims():
    """Claims neither widen nor narrow the tokens that prolong a tunnel. A new session has those of the latest token."""
    def token(subject=JOB, team="app", run=1, pod="a"):
        return KEY.token(subject, team=team, run=run, **{"kubernetes.io": {"pod": {"name": pod}}})

    def shows_second_run():
        holders = json.loads(cluster.attempt("why", "claims", "--json").stdout).get("holders")
        if holders and "run=2" not in holders[0]["host"]:
            cluster.attempt("session", "end", str(holders[0]["session"]), "--now")
        return holders and holders[0]["host"].endswith(f" [{JOB} pod a run=2]")

    lines = [f'claims = {user} - {{"team": "{user}"}}' for user in ("app", "operator")]
    write_users(cluster, [*lines, "identify = - run"])
    with Gateway(cluster) as web:
        for successor, cause in ((token("other"), "issuer or workload"), (token(pod="b"), "issuer or workload"),
                                 (token(team="operator"), "user")):
            client = Client(web.settings, token())
            job = watch(client)
            replace(client.file, successor)
            job.await_output(f"{REFUSED}: the token belongs to another {cause}")
            job.kill()
        client = Client(web.settings, token())
        job = client.start("campaign", "claims", "me", "--forever", "--", "sh", "-c", "echo holding; exec sleep 600")
        job.await_output("holding")
        connections = sockets(job)
        replace(client.file, token(run=2))
        eventually(shows_second_run, job.output, interval=0.5)
        assert connections & sockets(job) and REFUSED not in job.output(), job.output()
        write_users(cluster, lines[1:])
        await_end(web, f"{JOB} pod a run=2", "no line")
        job.kill()
    write_users(cluster)


def test_refused_token_across_a_restart():
    with Gateway(cluster) as web:
        client = Client(web.settings)
        holder = client.hold("kept")
        replace(client.file, SigningKey(FOLDER).token(JOB))
        holder.await_output(REFUSED)
        web.stop()
        web.start()
        web.await_log(f'event=sign-in-failed from=127.0.0.1 workload="{JOB}" reason="[^"]*no key')
        holder.finish()
        assert holder.output().count(REFUSED) == 1 and not cluster.is_held("kept"), holder.output()


def test_keys_and_patterns_end_tunnels():
    changes = {"no key": lambda: replace("jwks", key_set(SigningKey(FOLDER))),
               "no line": lambda: write_users(cluster, []),
               "another user": lambda: write_users(cluster, [*PATTERNS, f"subject = operator {JOB}"])}
    for cause, change in changes.items():
        with Gateway(cluster) as web:
            job = watch(Client(web.settings))
            connections = sockets(job)
            change()
            await_end(web, JOB, cause)
            eventually(lambda: not connections & sockets(job), "the tunnel stays open")
            job.kill()
        replace("jwks", key_set(KEY))
        write_users(cluster)


def test_first_failure_of_the_command():
    with Gateway(cluster) as web:
        for command, cause in (("false", "failed or printed nothing"), ("true", "failed or printed nothing"),
                               (f"{token_command(600)}; exit 1", "failed or printed nothing"),
                               ("echo Bearer x", "more than one word"), ("printf %16385s x | tr ' ' x", "16 KiB"),
                               ("yes", "16 KiB")):
            error = Client(web.settings, LOCKD_BEARER_TOKEN_COMMAND=command).fails(69, cause, "ls", "--timeout=1s")
            assert "LOCKD_BEARER_TOKEN_COMMAND" in error, error
        Client({}, LOCKD_BEARER_TOKEN_COMMAND="touch ran").run(*cluster.command("ls"))
        assert not Path("ran").exists(), "the command has run without a URL"


def test_first_run_is_repeated():
    """Each command fails until the file `up` exists."""
    def start(*arguments):
        return Job([LOCKCTL, *arguments], client.environment)

    with Gateway(cluster) as web:
        client = Client(web.settings, LOCKD_BEARER_TOKEN_COMMAND=f"[ -e up ] && {token_command(600)}")
        patient = [start("ls", PATIENT), start("lock", "a", "--wait=1h", "--", "true"),
                   start("lease", "acquire", "b", "--wait=forever")]
        service = start("campaign", "c", "me", "--forever", "--", "true")
        for job in *patient, service:
            job.await_output("failed or printed nothing")
        for job in start("lock", "d", "--", "true"), start("lock", "d", "--wait=1h", "--timeout=1s", "--", "true"):
            assert job.process.wait(PATIENCE) == 69, job.output()
        service.process.terminate()
        assert service.process.wait(PATIENCE) == -signal.SIGTERM
        Path("up").touch()
        for job in patient:
            job.finish()
            assert job.output().count("tries again") == 1, job.output()


def test_long_waits_name_a_wrong_setting():
    with Gateway(cluster) as web:
        mistakes = {"LOCKD_TLS_CA to its CA": {"LOCKD_TLS_CA": None},
                    "needs a bearer token": {"LOCKD_BEARER_TOKEN_FILE": None},
                    "HTTPS_PROXY": {"HTTPS_PROXY": "socks5://127.0.0.1"},
                    "printed nothing for": {"LOCKD_BEARER_TOKEN_COMMAND": "sleep 600"}}
        commands = ["lock x --wait=1h -- true", "campaign x me --wait=1h", "lease acquire x --wait=1h"]
        jobs = [(cause, Job([LOCKCTL, *command.split()], Client(web.settings, **mistake).environment))
                for cause, mistake in mistakes.items() for command in commands]
        for cause, job in jobs:
            job.await_output(cause)
            assert job.is_running(), job.output()
            job.kill()


def test_troubled_commands_delay_no_renewal():
    """The second run of each command misbehaves, and the commands recover before the first tokens expire."""
    troubles = {"slow": ("sleep 5", ""), "hanging": ("sleep 600", "did not finish in time"),
                "failing": ("", "failed or printed nothing")}
    with Gateway(cluster) as web:
        holders = {}
        for name, (trouble, _) in troubles.items():
            step = f'[ "$n" != 2 ] || {trouble}' if trouble else '[ "$n" = 1 ] || [ "$n" -gt 8 ] || exit 1'
            command = f"echo $$ >>{name}; n=$(wc -l <{name}); {step}; {token_command(36)}"
            holders[name] = Client(web.settings, "unused", LOCKD_BEARER_TOKEN_COMMAND=command).hold(name)
        time.sleep(37)
        for name, (_, warning) in troubles.items():
            holders[name].finish()
            output = holders[name].output()
            assert len(re.findall(f"warning: .*{warning}", output)) == bool(warning), (name, output)
        assert "tunnel-ended" not in web.log.read_text()
        assert not Path("/proc", Path("hanging").read_text().split()[1]).exists(), "the command has not been killed"


def test_processes_of_the_command():
    """The agent and the stuck command each keep a named pipe open."""
    def start(command):
        job = Client(web.settings, LOCKD_BEARER_TOKEN_COMMAND=command).start("lock", "x", "--", "echo", "ran")
        return job, open("pipe", "r" if "<pipe" not in command else "w")

    os.mkfifo("pipe")
    with Gateway(cluster) as web:
        job, agent = start(f"cat <pipe & echo; {token_command(600)}; echo")
        job.finish()
        agent.close()
        assert job.output() == "ran\n"
        for number in signal.SIGTERM, signal.SIGKILL:
            job, stuck = start("sleep 600 >pipe")
            job.process.send_signal(number)
            assert job.process.wait(20) == -number
            assert select.select([stuck], [], [], 20)[0], "the command has outlasted lockctl"
            stuck.close()


cluster = start_cluster()
run_tests(globals(), SELECTED)
