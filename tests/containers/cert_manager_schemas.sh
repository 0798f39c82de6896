#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# cert_manager_schemas.sh MODULES: validates the cert-manager objects among the YAML documents on standard input. Their
# schemas allow unknown fields, so the type declarations check the names.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
ln -s "$1" node_modules
echo 'import {Certificate, Issuer} from "@kubernetes-models/cert-manager/cert-manager.io/v1";' >objects.mts
/usr/bin/python3 -c 'import json, sys, yaml
for o in yaml.safe_load_all(sys.stdin):
    if o.pop("apiVersion") == "cert-manager.io/v1":
        print("new", o.pop("kind"), f"({json.dumps(o)}).validate();")' | grep . >>objects.mts
node_modules/.bin/tsc --noEmit --strict --skipLibCheck --target esnext --lib esnext --module nodenext objects.mts
node objects.mts
