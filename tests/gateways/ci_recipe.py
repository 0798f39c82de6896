# SPDX-License-Identifier: Apache-2.0
"""Runs docs/recipes/ci-pipeline.md as printed, after the setup in docs/IDENTITIES.md. Only the addresses differ."""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from ci_runner import Step
from fixture import BUILD, FOLDER, PORTS, SELECTED, start_web
from local_issuer import AUTHORITY, Handler, Issuer
from processes import eventually, run_tests
from secured import SecuredCluster

DOCS = Path(__file__).resolve().parents[2] / "docs"
RECIPE = (DOCS / "recipes/ci-pipeline.md").read_text()
SETUP = (DOCS / "IDENTITIES.md").read_text().split("## CI jobs\n")[1].split("\n## ")[0]
BRANCH = "main$(false);'\""
ORIGIN, JOURNAL = FOLDER / "origin", FOLDER / "journal"
TOKEN_SECONDS = 12
# The claims of a job, with the types that GitHub and GitLab document.
SUBJECT = "repo:acme@123/app@456:environment:prod"
GITHUB_CLAIMS = {"repository": "acme/app", "repository_id": "456", "ref": "refs/heads/main", "environment": "prod",
                 "event_name": "push", "run_id": "789"}
GITLAB_CLAIMS = {"project_id": "20", "ref": "main", "ref_path": "refs/heads/main", "ref_protected": "true",
                 "job_id": "302"}
# The user's script. Files in the workspace make it wait, ignore signals or fail.
WORK = f"""#!/bin/sh
note() {{ echo "$1 $(cat version)" >>'{JOURNAL}'; }}
trap 'sleep 1; note undo; exit 1' INT TERM
[ ! -e stubborn ] || trap '' INT TERM
note "$(basename "$0" .sh)"
while [ -e slow ]; do sleep 0.1; done
[ ! -e broken ] || exit 3
note done
"""


def parse_yaml(text: str) -> dict:
    """Debian installs the YAML parser only for its own interpreter."""
    convert = "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)"
    return json.loads(subprocess.check_output(["/usr/bin/python3", "-c", convert], input=text.encode()))


GITHUB, GITLAB = map(parse_yaml, re.findall(r"```yaml\n(.*?)```", RECIPE, re.S))
ACQUIRE, STEP_SCRIPT, STEPS, CLEAN_UP = re.findall(r"```sh\n(.*?)```", RECIPE, re.S)


def issue_token(handler: Handler) -> None:
    assert handler.headers["Authorization"] == "Bearer runner"
    token = github.key.token(SUBJECT, TOKEN_SECONDS, iss=github.url, **GITHUB_CLAIMS)
    handler.reply(failures.pop() if failures else 200, json.dumps({"value": token}))


def git(*arguments: str | Path) -> str:
    return subprocess.check_output(["git", "-c", "user.name=ann", "-c", "user.email=ann@test", *arguments],
                                   text=True).strip()


def push(version: str) -> None:
    (ORIGIN / "version").write_text(version)
    git("-C", ORIGIN, "add", ".")
    git("-C", ORIGIN, "commit", "-q", "--allow-empty", "-m", version)


class Run:
    """A checkout of a new commit. `traits` are files for WORK."""

    def __init__(self, version: str | None, *traits: str) -> None:
        if version:
            push(version)
        self.workspace = Path(tempfile.mkdtemp(dir=FOLDER)) / "app"
        git("clone", "-q", "--depth=1", f"file://{ORIGIN}", self.workspace)
        self.commit = git("-C", self.workspace, "rev-parse", "HEAD")
        self.url = f"https://ci.test/acme/app/actions/runs/{self.commit}"
        for trait in traits:
            (self.workspace / trait).touch()

    def step(self, script: str, variables: dict[str, str]) -> Step:
        urls = variables["LOCKD_ENDPOINTS"].split(",")
        assert f"`{urls[0]}`" in SETUP and all(re.fullmatch(rf"https://n\d\.example:{port}", url) for url in urls)
        return Step(script, self.workspace,
                    {**os.environ, **variables, "LOCKD_ENDPOINTS": f"https://127.0.0.1:{web.port}"})

    def resume(self) -> None:
        (self.workspace / "slow").unlink()

    def github_variables(self) -> dict[str, str]:
        context = {"workspace": str(self.workspace), "server_url": "https://ci.test", "repository": "acme/app",
                   "run_id": self.commit}
        given = {name: re.sub(r"\$\{\{ github\.(\w+) }}", lambda match: context[match[1]], value)
                 for name, value in GITHUB["jobs"]["deploy"]["env"].items()}
        return {**given, "GITHUB_REF": f"refs/heads/{BRANCH}", "GITHUB_SHA": self.commit,
                "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "runner", "ACTIONS_ID_TOKEN_REQUEST_URL": f"{github.url}/token?v=2"}

    def on_github(self) -> Step:
        return self.step(GITHUB["jobs"]["deploy"]["steps"][-1]["run"], self.github_variables())

    def on_gitlab(self) -> Step:
        job = GITLAB["deploy"]
        (variable, claims), = job["id_tokens"].items()
        given = {name: text.replace("$CI_PROJECT_DIR", str(self.workspace)) for name, text in job["variables"].items()}
        token = gitlab.key.token("project_path:acme/app:ref_type:branch:ref:main", iss=gitlab.url,
                                 **GITLAB_CLAIMS, **claims)
        return self.step("\n".join(job["script"]), {**given, variable: token, "CI_COMMIT_BRANCH": BRANCH,
                                                    "CI_COMMIT_SHA": self.commit, "CI_JOB_URL": self.url})

    def lease_step(self, script: str) -> Step:
        return self.step(script, {**self.github_variables(), "BRANCH": BRANCH})

    def acquire(self) -> Step:
        return self.lease_step(ACQUIRE)

    def start_migration(self) -> Step:
        self.acquire().expect()
        check, migrate = STEPS.splitlines()[:2]
        self.lease_step(check).expect()
        return self.lease_step(migrate)

    def finish_steps(self) -> None:
        for line in *STEPS.splitlines(), CLEAN_UP:
            self.lease_step(line).expect()


SYSTEMS = (Run.on_github, Step.cancel_on_github), (Run.on_gitlab, Step.cancel_on_gitlab)


def await_entry(entry: str) -> None:
    eventually(lambda: entry in JOURNAL.read_text(), JOURNAL.read_text)


def await_holder_in_log(step: Step, holder: Run) -> None:
    eventually(lambda: f"({holder.url})" in step.output(), step.output)


def is_free() -> bool:
    return cluster.attempt("lock", "deploy", "--try", "--", "true").returncode == 0


@contextlib.contextmanager
def journal(expected: str) -> Iterator[None]:
    """Checks what the jobs have done, in order, and that they have left the lock free."""
    JOURNAL.write_text("")
    yield
    assert ", ".join(JOURNAL.read_text().splitlines()) == expected, JOURNAL.read_text()
    assert is_free(), cluster.lockctl("why", "deploy")


def test_tokens() -> None:
    """The first request for a token fails, and the job outlasts the next token."""
    failures.append(503)
    with journal("deploy 1, done 1"):
        run = Run("1", "slow")
        step = run.on_github()
        await_entry("deploy 1")
        time.sleep(TOKEN_SECONDS + 10)
        assert f"[github:{SUBJECT} run_id=789]" in cluster.lockctl("why", "deploy")
        run.resume()
        step.expect()


def test_only_production_jobs_sign_in() -> None:
    def user_of(issuer: Issuer, subject: str, claims: dict) -> str | None:
        token = issuer.key.token(subject, iss=issuer.url, **claims)
        return json.loads(subprocess.check_output(["curl", "-s", "--cacert", cluster.ca, "--oauth2-bearer", token,
                                                   f"https://127.0.0.1:{web.port}/v1/visitor"])).get("name")

    for subject in SUBJECT, "repo:acme/app:environment:prod":
        eventually(lambda: user_of(github, subject, GITHUB_CLAIMS) == "deploy", web.log.read_text)
        for change in ({"repository_id": "4567"}, {"repository_id": "457", "repository": "acme-x/app"},
                       {"ref": "refs/heads/main2"}, {"ref": "refs/tags/main"}, {"environment": None},
                       {"environment": "production"}, {"ref": "refs/pull/1/merge", "event_name": "pull_request"},
                       {"event_name": "pull_request_target"}, {"event_name": "workflow_run"}):
            assert user_of(github, subject, {**GITHUB_CLAIMS, **change}) is None, change
    eventually(lambda: user_of(gitlab, "job", GITLAB_CLAIMS) == "deploy", web.log.read_text)
    for change in {"project_id": "200"}, {"ref_path": "refs/tags/main"}, {"ref_protected": "false"}:
        assert user_of(gitlab, "job", {**GITLAB_CLAIMS, **change}) is None, change
    assert user_of(gitlab, SUBJECT, GITHUB_CLAIMS) is None


def test_older_run_after_newer() -> None:
    """Run 2 is the tip when it begins to wait, and run 1 is repeated at the end."""
    for start, _ in SYSTEMS:
        with journal("deploy 1, done 1, deploy 3, done 3"):
            first = Run("1", "slow")
            steps = [start(first)]
            await_entry("deploy 1")
            for version in "23":
                steps.append(start(Run(version)))
                await_holder_in_log(steps[-1], first)
            first.resume()
            for step in steps:
                step.expect()
            start(first).expect()
            assert "skipped" in steps[1].output()


def test_unknown_tip() -> None:
    with journal(""):
        run = Run("1")
        git("-C", run.workspace, "fetch", "-q")
        git("-C", run.workspace, "remote", "set-url", "origin", FOLDER / "missing")
        for start, _ in SYSTEMS:
            start(run).expect(succeeds=False)
        run.acquire().expect()
        run.lease_step(STEPS.splitlines()[0]).expect(succeeds=False)


def test_cancellation() -> None:
    for start, cancel in SYSTEMS:
        with journal("deploy 1, undo 1"):
            first = Run("1", "slow")
            deploying = start(first)
            await_entry("deploy 1")
            waiting = start(Run("2"))
            await_holder_in_log(waiting, first)
            cancel(waiting)
            assert cluster.waiters("deploy") == 0
            cancel(deploying)


def test_cancellation_is_ignored() -> None:
    with journal("deploy 1, deploy 2, done 2"):
        first = Run("1", "slow", "stubborn")
        stubborn = first.on_github()
        await_entry("deploy 1")
        waiting = Run("2").on_github()
        assert stubborn.cancel_on_github() == signal.SIGKILL
        first.resume()
        waiting.expect()


def test_rollback() -> None:
    for start, _ in SYSTEMS:
        with journal("deploy 2, deploy 1, done 1"):
            start(Run("2", "broken")).expect(succeeds=False)
            assert is_free()
            start(Run("1")).expect()


def test_steps_of_parallel_jobs() -> None:
    """The first two jobs belong to one run. The last one has become old."""
    with journal(", ".join(["migrate 1, done 1, deploy 1, done 1"] * 2)):
        first, second, old = Run("1"), Run(None), Run(None)
        first.acquire().expect()
        waiting = second.acquire()
        await_holder_in_log(waiting, first)
        first.finish_steps()
        waiting.expect()
        second.finish_steps()
        push("2")
        old.acquire().expect()
        old.finish_steps()


def test_steps_fail_and_roll_back() -> None:
    with journal("migrate 2, migrate 1, done 1, deploy 1, done 1"):
        failing = Run("2", "broken")
        failing.start_migration().expect(succeeds=False)
        failing.lease_step(CLEAN_UP).expect()
        assert is_free()
        rollback = Run("1")
        rollback.acquire().expect()
        rollback.finish_steps()


def test_steps_are_cancelled() -> None:
    with journal("migrate 1, undo 1"):
        first = Run("1", "slow")
        migrating = first.start_migration()
        await_entry("migrate 1")
        second = Run("2")
        waiting = second.acquire()
        await_holder_in_log(waiting, first)
        for run, step in (second, waiting), (first, migrating):
            step.cancel_on_github()
            run.lease_step(CLEAN_UP).expect()
            assert cluster.waiters("deploy") == 0


def test_steps_that_may_still_work() -> None:
    """The cleanup runs while a step is unreachable, or after it has outlasted its cancellation."""
    for is_cancelled in False, True:
        JOURNAL.write_text("")
        run = Run("1", "slow", *["stubborn"] * is_cancelled)
        migrating = run.start_migration()
        await_entry("migrate 1")
        if is_cancelled:
            migrating.cancel_on_github()
        run.lease_step(CLEAN_UP).expect()
        migrating.expect(succeeds=False)
        assert not is_free() and "done" not in JOURNAL.read_text()
        cluster.lockctl("wake", "deploy")


for inherited in [name for name in os.environ if name.startswith("GIT_")]:
    del os.environ[inherited]
os.environ.update(PATH=f"{BUILD}/cli:{os.environ['PATH']}", GIT_CONFIG_GLOBAL="/dev/null",
                  CURL_CA_BUNDLE=str(AUTHORITY.certificate))
cluster = SecuredCluster(BUILD, FOLDER, PORTS, 1)
Path("lockd-certs").symlink_to(cluster.files)
github, gitlab = Issuer(), Issuer()
github.answers["/token?v=2&audience=lockd"] = issue_token
failures: list[int] = []
commands, gitlab_lines = re.findall(r"```\w+\n(.*?)```", SETUP, re.S)
commands = f"""gh() {{ [ "$*" = 'api repos/acme/app --jq .id' ] && echo 456; }}
{commands}echo '{gitlab_lines.replace("PROJECT-ID", "20")}' >>lockd-certs/workloads; lockctl setup hosts"""
commands = commands.replace("https://token.actions.githubusercontent.com", github.url)
commands = commands.replace("https://gitlab.com", gitlab.url)
assert set(re.findall(r"https?://\S+", commands)) == {github.url, gitlab.url}, commands
subprocess.run([*cluster.as_user("admin"), "bash", "-ec", commands], check=True)
port, = re.findall(r"--listen \S*:(\d+)", (cluster.files / "hosts/n1.test/web/options").read_text())

git("init", "-q", "-b", BRANCH, ORIGIN)
shutil.copy(cluster.ca, ORIGIN / "lockd-ca.crt")
(ORIGIN / "step.sh").write_text(STEP_SCRIPT)
for program in ORIGIN / "migrate.sh", ORIGIN / "deploy.sh":
    program.write_text(WORK)
    program.chmod(0o755)
with start_web(*cluster.gateway_options("web")) as web:
    run_tests(globals(), SELECTED)
