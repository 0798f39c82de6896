# SPDX-License-Identifier: Apache-2.0
"""The results of the workload `held`."""

from sidebyside.results.sample import Key, Samples

WORKLOAD = "held"
CASES = {"c": "C", "python": "Python threads", "asyncio": "asyncio", "go": "Go", "java": "Java", "node": "Node.js"}
ACQUIRED, LOST, TIME, MEMORY = "Acquired", "Lost", "Time to acquire", "Client memory"
CLIENT, GATEWAY, NODES = "Client CPU", "Gateway CPU", "Nodes' CPU"
FORMATS = {ACQUIRED: "{:,.0f}", LOST: "{:,.0f}", TIME: "{:.1f} s", CLIENT: "{:.0f}%", GATEWAY: "{:.0f}%",
           NODES: "{:.0f}%", MEMORY: "{:,.0f} MiB"}


def markdown(samples: Samples) -> str:
    """A row for each language and build that was measured to the end."""
    rows = [["Language", *FORMATS], ["---", *["---:"] * len(FORMATS)]]
    for case in CASES.values():
        for service, suffix in (("lockd", ""), ("other-lockd", ", other build")):
            values = [samples.median(Key(WORKLOAD, case, metric), service) for metric in FORMATS]
            if None not in values:
                rows.append([case + suffix, *map(str.format, FORMATS.values(), values)])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)
