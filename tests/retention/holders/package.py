# SPDX-License-Identifier: Apache-2.0
"""Holders that use the Python package, with the C library or over HTTP; see ../ways.bash."""

import os
import sys
import threading

import lockd


def hold(ended, name, endpoints):
    settings = {"ca_file": os.environ["GATEWAY_CA_FILE"]} if "://" in endpoints else {}
    with lockd.Client(endpoints, **settings) as client, client.lock(name) as guard:
        os.write(1, f"held {name}\n".encode())
        while not ended.is_set():
            if guard.wait_stop(0.5):
                os.write(1, f"stopped {name}\n".encode())
                return


round_ended = threading.Event()
for line in sys.stdin:
    if line.split():
        threading.Thread(target=hold, args=(round_ended, *line.split())).start()
    else:
        round_ended.set()
        round_ended = threading.Event()
