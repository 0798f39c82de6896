# SPDX-License-Identifier: Apache-2.0
"""The results of the workload `held`."""

from sidebyside.results.sample import Key, Samples

WORKLOAD = "held"
CASES = {"c": "C", "python": "Python threads", "asyncio": "asyncio", "go": "Go", "java": "Java", "node": "Node.js",
         "python-http": "Python threads over HTTP", "asyncio-http": "asyncio over HTTP"}
ACQUIRED, LOST, TIME, MEMORY = "Acquired", "Lost", "Time to acquire", "Client memory"
CLIENT, GATEWAY, NODES = "Client CPU", "Gateway CPU", "Nodes' CPU"
FORMATS = {ACQUIRED: "{:,.0f}", LOST: "{:,.0f}", TIME: "{:.1f} s", CLIENT: "{:.1f}%", GATEWAY: "{:.1f}%",
           NODES: "{:.1f}%", MEMORY: "{:,.0f} MiB"}
SUFFIXES = {"lockd": "", "other-lockd": ", other build", "lockd-secured": ", secured",
            "other-lockd-secured": ", secured, other build"}


def markdown(samples: Samples) -> str:
    """A row for each language and build that was measured to the end."""
    rows = [["Language", *FORMATS], ["---", *["---:"] * len(FORMATS)]]
    for case in CASES.values():
        for service, suffix in SUFFIXES.items():
            values = [samples.median(Key(WORKLOAD, case, metric), service) for metric in FORMATS]
            if None not in values:
                rows.append([case + suffix, *map(str.format, FORMATS.values(), values)])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)
