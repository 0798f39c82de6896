# SPDX-License-Identifier: Apache-2.0
"""Runs the manual's application pods in another namespace, against a release with TLS and access rules."""
import json
import re
import time

import yaml

from images import APPLICATION_IMAGE
from namespace import Namespace
from shell import VALUES, confirm

# After SIGTERM, this application works on until the test sends SIGUSR1.
SLOW_STOP = "trap 'echo stopping' TERM; trap exit USR1; while :; do /busybox sleep 1; done"
# The user's files under the names that cert-manager gives them.
CREATE_SECRET = """app=lockd-certs/users/app
kubectl create secret generic lockd-user-app --from-file=$app/ca.crt,tls.crt=$app/user.crt,tls.key=$app/user.key
"""


def check_applications(cluster: Namespace) -> None:
    space = Namespace("applications")
    space.run(f"cd '{cluster.directory}'\n" + CREATE_SECRET + cluster.blocks("Applications with tls.setup", VALUES)[0])
    with_elector = yaml.safe_load(cluster.blocks("An elector as a sidecar")[0])
    pod = {key: value for key, value in with_elector.items() if key != "initContainers"}
    container = {"name": "app", "image": APPLICATION_IMAGE,
                 **{key: with_elector["initContainers"][0][key]
                    for key in ("env", "resources", "securityContext", "volumeMounts")}}

    def create(version: str, kind: str, name: str, spec: dict) -> None:
        space.run("kubectl create -f -",
                  text=json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}))

    def tokens(name: str) -> list[int]:
        return [*map(int, re.findall(r"^token (\d+)", space.run(f"kubectl logs {name}", None), re.MULTILINE))]

    def answers(name: str, status: int) -> bool:
        return f" {status} " in space.run(f"kubectl exec {name} -c app -- /busybox wget -SO- 127.0.0.1:7690", None)

    # The Job gets its TLS settings from the user's directory in /etc/lockd, as values.yaml describes for tls.setup.
    job = {**pod, "restartPolicy": "Never",
           "volumes": [{"name": "lockd", "secret": {"secretName": "lockd-user", "defaultMode": 0o440}}],
           "containers": [{**container, **yaml.safe_load(cluster.blocks("A CronJob")[0]),
                           "env": [{"name": "LOCKD_ENDPOINTS", "value": cluster.service}],
                           "volumeMounts": [{"name": "lockd", "mountPath": "/etc/lockd"}]}]}
    create("batch/v1", "CronJob", "report", {"schedule": "* * * * *", "successfulJobsHistoryLimit": 60,
                                             "jobTemplate": {"spec": {"template": {"spec": job}}}})

    create("v1", "Pod", "active", {**pod, "containers": [container]})
    confirm("an application runs in its own image", lambda: tokens("active"))
    create("v1", "Pod", "standby", {**pod, "containers": [container]})
    confirm("a second one waits", lambda: "standby" in cluster.client.run("lockctl why my-app/active"))
    first = tokens("active")
    assert not tokens("standby")
    space.run("kubectl delete pod/active")
    confirm("the second one takes over", lambda: tokens("standby") > first)

    for name, status in ("leader", 200), ("follower", 503):
        create("v1", "Pod", name, {**with_elector, "terminationGracePeriodSeconds": 300,
                                   "containers": [{**container, "command": ["/busybox", "sh", "-c", SLOW_STOP]}]})
        confirm(f"an elector answers {status}", lambda: answers(name, status))
    space.run("kubectl delete --wait=false pod/leader")
    confirm("the leading application is stopping", lambda: "stopping" in space.run("kubectl logs leader -c app"))
    time.sleep(5)  # An ordinary container would resign after 2 s.
    assert answers("leader", 200) and answers("follower", 503)
    space.run("kubectl exec leader -c app -- /busybox kill -USR1 1", None)
    confirm("the elector hands over after its application has ended", lambda: answers("follower", 200))

    confirm("two Jobs succeed", lambda: sum("succeeded" in job["status"] for job in space.get("jobs")["items"]) >= 2)
    assert len(tokens("-l job-name")) == 1, "the report did not run exactly once"
    space.run("kubectl delete cronjobs,pods --all --grace-period=1")
