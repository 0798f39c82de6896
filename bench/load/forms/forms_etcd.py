# SPDX-License-Identifier: Apache-2.0
"""forms_etcd.py ENDPOINT: the generator of the workload `forms` for Debian's python3-etcd3 (bench/README.md)."""

import importlib
import os
import sys

from sampling import serve

if __name__ == "__main__":
    host, port = sys.argv[1].split(":")
    ca, key, certificate = (os.environ.get(f"ETCDCTL_{kind}") for kind in ("CACERT", "KEY", "CERT"))
    with importlib.import_module("etcd3").client(host, int(port), ca, key, certificate) as client:
        serve(client.lock)
