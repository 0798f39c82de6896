# SPDX-License-Identifier: Apache-2.0
"""lockctl, with only a URL and tokens of 20 s, holds a lock for two minutes behind nginx while both gateways restart in
turn. Every second round kills them."""
import itertools
import time

from fixture import FOLDER
from identities import Authority
from tunnel_fixture import JOB, Client, Gateway, nginx, start_cluster, token_command

cluster, root = start_cluster(3), Authority(FOLDER)
with Gateway(cluster, https=False) as first, Gateway(cluster, https=False) as second, \
        nginx([first, second], root.issue("IP:127.0.0.1")) as port:
    holder = Client({"LOCKD_ENDPOINTS": f"https://127.0.0.1:{port}", "LOCKD_BEARER_TOKEN_FILE": None,
                     "LOCKD_BEARER_TOKEN_COMMAND": token_command(20), "SSL_CERT_FILE": root.certificate}).hold("deploy")
    token, end = cluster.show("deploy")["token"], time.monotonic() + 120
    for turn in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
        gateway = (first, second)[turn % 2]
        if turn % 4 < 2:
            gateway.stop()
        else:
            gateway.process.kill()
            gateway.process.wait()
        time.sleep(3)
        gateway.start()
        time.sleep(3)
        assert holder.is_running() and cluster.show("deploy").get("token") == token, (turn, holder.output())
    assert f"[{JOB}]" in cluster.lockctl("why", "deploy")
    holder.finish()
    assert holder.output() == "holding\n" and not cluster.is_held("deploy"), holder.output()
    print(f"the lock has outlasted {turn + 1} restarts")
