# SPDX-License-Identifier: Apache-2.0
"""main.py PART: runs the scenarios of one part of run.sh at the same time."""
import os
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatch
from pathlib import Path

import images
from check_cert_manager import managed
from check_certificates import certificates
from check_chart import ipv6, membership, recovery, releases, updates
from check_compose import compose
from check_identities import locks
from check_image import image
from check_manifests import manifests, overlay
from check_upgrade import insecure, upgrade
from shell import Shell, report

PARTS = {"images": [images.build], "podman": [image, compose], "ipv6": [ipv6], "identities": [locks],
         "kubernetes": [updates, upgrade, insecure, membership, recovery, releases, certificates, managed, manifests,
                        overlay]}
DIAGNOSIS = """set +e
[ -e kubeconfig ] || {{ podman ps --all; podman ps --all --quiet | xargs -r podman logs --names --tail 8; exit; }}
kubectl -n {0} get pods -o wide; kubectl -n {0} events --types Warning | tail
kubectl -n {0} logs -l app.kubernetes.io/name --all-containers --prefix --tail 8"""


def passes(scenario) -> bool:
    name = threading.current_thread().name = scenario.__name__
    try:
        scenario()
    except Exception:
        report(f"FAILED\n{traceback.format_exc()}{Shell(Path.cwd()).run(DIAGNOSIS.format(name), None)}")
        return False
    if Path(name).exists():
        Shell(Path.cwd()).run(f"kubectl delete --wait=false namespace/{name}")
    report("passed")
    return True


if __name__ == "__main__":
    selected = [case for case in PARTS[sys.argv[1]] if fnmatch(case.__name__, os.environ.get("TEST_CASE", "*"))]
    assert selected, "TEST_CASE selects no scenario of this part"
    with ThreadPoolExecutor(len(selected)) as pool:
        sys.exit(not all(list(pool.map(passes, selected))))
