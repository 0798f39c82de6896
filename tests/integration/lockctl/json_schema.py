# SPDX-License-Identifier: Apache-2.0
"""json_schema.py LOCKCTL SCHEMA FOLDER: validates each command's --json output against the schema.

The test fails if a command with --json is not covered here, or prints a name that the schema lacks.
"""

import json
import os
import re
import subprocess
import sys
from typing import Any, Iterator

import jsonschema
from processes import PATIENCE

LOCKCTL, SCHEMA, FOLDER = sys.argv[1:4]
LEASE_TOKEN = subprocess.check_output([LOCKCTL, "lease", "acquire", "jobs/renewed", "--ttl", "10m"], text=True).strip()

# The arguments to test for each verb. A verb has several entries if the shape of its output varies.
LINES: dict[str, list[list[str]]] = {
    "lock": [["lock", "free"]],
    "campaign": [["campaign", "vacant", "10.0.0.2:80"]],
    "ls": [["ls"], ["ls", "--read", "stale"], ["ls", "none/"]],
    "show": [["show", "jobs/held"], ["show", "jobs/shared"]],
    "why": [["why", "jobs/held"], ["why", "jobs/nightly"], ["why", "jobs/shared"]],
    "history": [["history", "jobs/nightly"]],
    "watch": [["watch", "--count", "1"]],
    "session ls": [["session", "ls"]],
    "rule ls": [["rule", "ls"]],
    "status": [["status"], ["status", "--endpoints", os.environ["LOCKD_ENDPOINTS"] + ",127.0.0.1:1"]],
    "health": [["health"], ["health", "--can-stop", "1"], ["health", "--endpoints", "127.0.0.1:1"]],
    "lease acquire": [["lease", "acquire", "jobs/leased"]],
    "lease renew": [["lease", "renew", "jobs/renewed", LEASE_TOKEN]],
    "leader": [["leader", "service"]],
    "recall": [["recall", "service", "--to", "10.0.0.1:80"]],
    "observe": [["observe", "service", "--count", "1"]],
    "backup": [["backup", FOLDER + "/copy"], ["backup", "--verify", FOLDER + "/copy"]],
    "cluster members": [["cluster", "members"]],
    "cluster groups": [["cluster", "groups"], ["cluster", "groups", "jobs/held"]],
    "cluster grow": [["cluster", "grow", "2"]],
    "cluster move": [["cluster", "move", "jobs/held", "--to", "2"]],
    "cluster balance": [["cluster", "balance"]],
    "cluster copies": [["cluster", "copies", "all"]],
    "cert ls": [["cert", "ls", "--dir", FOLDER + "/certs"]],
}
# These verbs print one line and then run until they receive a signal.
HOLDING = ("lock", "campaign")


def verbs_with_json() -> Iterator[str]:
    overview = subprocess.run([LOCKCTL, "--help"], capture_output=True, text=True, check=True).stdout
    listing = overview.split("\nLocks:")[1].split("Common options:")[0]
    for verb in re.findall(r"^  (\S+(?: \S+)?)  +\S", listing, re.M):
        text = subprocess.run([LOCKCTL, *verb.split(), "--help"], capture_output=True, text=True, check=True).stdout
        if "--json" in text:
            yield verb


def documents(verb: str, line: list[str]) -> list[Any]:
    process = subprocess.Popen([LOCKCTL, *line, "--json"], stdout=subprocess.PIPE, text=True)
    assert process.stdout is not None
    if verb == "watch":  # generate events until the watch exits
        while process.poll() is None:
            subprocess.run([LOCKCTL, "lock", "passing", "--", "true"], check=True)
    if verb in HOLDING:
        text = process.stdout.readline()
        process.terminate()
    else:
        text = process.stdout.read()
    process.wait(PATIENCE)
    return [json.loads(text)] if verb not in ("watch", "observe") else [json.loads(part) for part in text.splitlines()]


def words_of(schema: dict[str, Any], part: dict[str, Any]) -> dict[str, Any]:
    """Returns the properties that a part of the schema defines, directly or through references."""
    known: dict[str, Any] = {}
    if "$ref" in part:
        known |= words_of(schema, schema["$defs"][part["$ref"].split("/")[-1]])
    return known | part.get("properties", {})


def unknown_words(schema: dict[str, Any], part: dict[str, Any], value: Any) -> Iterator[str]:
    if "$ref" in part and "properties" not in part and "items" not in part:
        part = {**schema["$defs"][part["$ref"].split("/")[-1]], **{k: v for k, v in part.items() if k != "$ref"}}
    if isinstance(value, list):
        for item in value:
            yield from unknown_words(schema, part.get("items", {}), item)
    if isinstance(value, dict) and "additionalProperties" not in part:
        known = words_of(schema, part)
        for key, inner in value.items():
            if key not in known:
                yield key
            else:
                yield from unknown_words(schema, known[key], inner)


def main() -> int:
    with open(SCHEMA, encoding="utf-8") as file:
        schema = json.load(file)
    jsonschema.Draft202012Validator.check_schema(schema)
    failed = False
    for verb in verbs_with_json():
        if verb not in LINES:
            print(f"{verb}: has --json and no line in {sys.argv[0]}")
            failed = True
        part = {"$ref": "#/$defs/" + ("grant" if verb == "lock" else verb.replace(" ", "%20"))}
        validator = jsonschema.Draft202012Validator({**schema, **part})
        for line in LINES.get(verb, []):
            found = documents(verb, line)
            if not found:
                print(f"{' '.join(line)}: printed nothing")
                failed = True
            for document in found:
                for error in validator.iter_errors(document):
                    print(f"{' '.join(line)}: {error.json_path}: {error.message}")
                    failed = True
                name = "grant" if verb == "lock" else verb
                for word in sorted(set(unknown_words(schema, schema["$defs"][name], document))):
                    print(f"{' '.join(line)}: the schema lacks the word '{word}'")
                    failed = True
        print(f"{verb}: {len(LINES.get(verb, []))} tried")
    return failed


if __name__ == "__main__":
    sys.exit(main())
