# SPDX-License-Identifier: Apache-2.0
"""Two jobs with only URLs keep their locks, with the default TTL, while the issuer replaces its key without notice, is
down for a minute, and both gateways restart. One has tokens of 20 s. The other keeps its token of the old key."""
import pickle
import time
from pathlib import Path

from identities import replace
from local_issuer import Issuer
from processes import eventually
from tunnel_fixture import HERE, JOB, Client, Gateway, start_cluster, write_users

COMMAND = (f"PYTHONPATH='{HERE}' python3 -B -c \"import pickle; key, url = pickle.load(open('signer', 'rb')); "
           f"print(key.token('{JOB}', 20, iss=url))\"")
WORK = 'exec >"$0.data"; n=0; until [ -e done ]; do n=$((n + 1)); echo $n $LOCKD_TOKEN; sleep 0.5; done; echo end'


def sign_with_current_key():
    replace("signer", pickle.dumps((issuer.key, issuer.url)))


def watch(seconds):
    for _ in range(seconds):
        time.sleep(1)
        for name, job in jobs.items():
            assert job.is_running() and cluster.show(name).get("token") == tokens[name], (name, job.output())


cluster, issuer = start_cluster(3), Issuer()
write_users(cluster, issuer.lines())
sign_with_current_key()
with Gateway(cluster) as first, Gateway(cluster) as second:
    settings = {**first.settings, "LOCKD_ENDPOINTS": f"{first.url},{second.url}"}
    clients = {"deploy": Client(settings, LOCKD_BEARER_TOKEN_FILE=None, LOCKD_BEARER_TOKEN_COMMAND=COMMAND),
               "slow": Client(settings, issuer.token())}
    jobs = {name: client.start("lock", name, "--", "sh", "-c", WORK, name) for name, client in clients.items()}
    eventually(lambda: all(Path(f"{name}.data").exists() for name in jobs), jobs["deploy"].output)
    tokens = {name: cluster.show(name)["token"] for name in jobs}

    issuer.replace_key()
    sign_with_current_key()
    eventually(lambda: any(web.log.read_text().count(f"for tokens from {issuer.url}") == 2 for web in (first, second)))
    issuer.is_down = True
    watch(25)  # all tokens of 20 s now have the new key
    first.stop()
    first.start()
    watch(10)
    second.process.kill()
    second.process.wait()
    second.start()
    watch(25)
    issuer.is_down = False
    watch(2)

    Path("done").touch()
    for name, job in jobs.items():
        job.finish()
        *lines, last = Path(f"{name}.data").read_text().splitlines()
        assert last == "end" and lines == [f"{n + 1} {tokens[name]}" for n in range(len(lines))], lines
        assert len(lines) > 60 and not cluster.is_held(name)
        print(f"{name}: {len(lines)} steps\n{job.output()}")
