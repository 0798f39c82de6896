# SPDX-License-Identifier: Apache-2.0
"""postgresql.py [FAILOVERS]: docs/recipes/postgresql.md. A batch job commits without a pause, and never reads from its
client, so it does not notice the death of the main process. It must commit nothing after the next server has started,
and that server must have every row that the job has reported."""
import contextlib
import re
import sys
import time
from pathlib import Path

from hosts import Host, attempt, await_standby, read_recipe, require, run, show, start_network
from processes import PATIENCE, eventually

JOB = """DO $$ DECLARE id bigint; BEGIN LOOP
    INSERT INTO batch DEFAULT VALUES RETURNING batch.id INTO id;
    COMMIT;
    RAISE NOTICE 'committed % at %', id, extract(epoch FROM clock_timestamp());
    FOR i IN 1..200000 LOOP END LOOP;
END LOOP; END $$"""
PSQL = "psql --no-psqlrc --username postgres --tuples-only --no-align"
SIGNALS = {"crash": "KILL", "hang": "STOP", "shutdown": "TERM"}  # a smart shutdown waits for the job

require("psql")
create, candidate, recall = read_recipe("postgresql")
start_network()
run("mount -t tmpfs -o mode=755 tmpfs /srv; mkdir /srv/shared")
assert attempt(f"set +e; {create}").returncode and not run("ls /srv/shared"), "the database is on the local disk"
run("mount -t tmpfs -o mode=755 tmpfs /srv/shared")
Path("job.sql").write_text(JOB)
old, new = Host(1), Host(2)


def query(host, sql):
    return host.attempt(f'{PSQL} --command "{sql}"').stdout.strip()


def await_server(host):
    eventually(lambda: query(host, "SELECT 1"), f"PostgreSQL does not start on {host.name}")


def commits(log):
    return [(int(row), float(at)) for row, at in re.findall(r"committed (\d+) at ([\d.]+)\n", log.read_text())]


def fail_over(number, fault):
    log = Path(f"{old.name}-job.log")
    log.write_text("")
    job = old.start(f"{PSQL} --file ../job.sql", "-job")
    eventually(lambda: commits(log), "the job does not commit")
    await_standby("db/primary")
    began = time.time()
    with old.partitioned() if fault == "partition" else contextlib.nullcontext():
        if fault == "recall":
            old.run(recall)
        elif fault == "kill":
            old.signal_lockctl("KILL")
        elif fault in SIGNALS:
            time.sleep(3)  # for the first successful check
            old.run(f"pkill -{SIGNALS[fault]} --oldest -x postgres")
        eventually(lambda: show("db/primary").get("value") == f"{new.name}:5432", "the lock does not pass on")
        assert not old.has_process("postgres"), f"{fault}: PostgreSQL still runs when its successor has the lock"
        await_server(new)
    job.wait(PATIENCE)
    row, committed = commits(log)[-1]
    started = float(query(new, "SELECT extract(epoch FROM pg_postmaster_start_time())"))
    print(f"{number:2} {fault:9}: the next server started {started - began:5.2f} s after the fault, and "
          f"{started - committed:5.2f} s after the last commit", flush=True)
    assert committed < started
    assert query(new, f"SELECT count(*) FROM batch WHERE id = {row}") == "1", f"row {row} is lost"
    if fault in ("kill", "crash"):
        old.start(candidate)


def recover_slowly():
    """The recovery after the crash of a helper process blocks on a pipe that replaces one of its files."""
    file = "/srv/shared/pgdata/pg_logical/replorigin_checkpoint"
    await_standby("db/primary")
    token, rows = show("db/primary")["token"], query(old, "SELECT count(*) FROM batch")
    time.sleep(3)  # for the first successful check
    old.run(f"mv {file} /srv/shared/saved; mkfifo -m 666 {file}; pkill -KILL -f '^postgres: walwriter'")
    time.sleep(12)  # twice the time of three checks
    assert show("db/primary")["token"] == token, "a crash recovery causes a failover"
    assert not query(old, "SELECT 1"), "the recovery does not block"
    old.run(f"exec >{file}; mv /srv/shared/saved {file}; cat {file}")
    await_server(old)
    assert query(old, "SELECT count(*) FROM batch") == rows


old.run(create)
unmounted = Host(3, ["/srv/shared"])
assert unmounted.start(candidate).wait(PATIENCE) and not unmounted.run("ls /srv/shared")
for host in old, new:
    host.run("install -d -o postgres /run/postgresql")  # as at boot
    host.start(candidate)
    await_server(old)
assert query(old, "CREATE TABLE batch (id bigserial PRIMARY KEY)") == "CREATE TABLE"
for i in range(int(sys.argv[1]) if sys.argv[1:] else 20):
    fail_over(i + 1, ("kill", "recall", "partition", *SIGNALS)[i % 6])
    old, new = new, old
recover_slowly()
for host in old, new:
    assert "has not stopped in time" not in Path(f"{host.name}.log").read_text(), "a stop was not orderly"
