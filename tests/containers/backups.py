# SPDX-License-Identifier: Apache-2.0
"""Restores a file of the chart's backup CronJob after the loss of the release and its volumes."""
import json

import yaml

from namespace import Namespace

CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "lockd-backups"},
         "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
RUN_TWICE = """for job in first second; do
    kubectl create job $job --from=cronjob/lockd-backup; kubectl wait --for=condition=Complete job/$job --timeout=5m
done
kubectl logs job/second | grep '^deleted /backups/'
"""


def check(space: Namespace, after_start: str = "") -> None:
    """The secret lockd-admin must have an administrator's certificate. `after_start` is a script."""
    values, fetch = space.blocks("Scheduled backups")
    space.run("kubectl create -f -", text=json.dumps(CLAIM))
    # A scheduled run would replace the backup that the test expects.
    space.set_values(backup={**yaml.safe_load(values)["backup"], "schedule": "0 0 29 2 *", "keep": 1})
    space.client.back_up(space.blocks("Update")[0] + RUN_TWICE + fetch)
    space.run('rm "$BACKUP"; helm uninstall lockd; kubectl delete pvc -l app.kubernetes.io/name=lockd\n' +
              space.blocks("Stop all nodes")[0] + fetch)
    space.restore()
    space.run(space.blocks("Start the new cluster")[0] + after_start)
    space.verify_voters(3)
    space.client.verify_restore()
