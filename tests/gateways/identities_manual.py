# SPDX-License-Identifier: Apache-2.0
"""Runs the recipes of docs/IDENTITIES.md and Rules in Git of docs/ACCESS.md as printed. ci_recipe.py runs the one for
CI jobs, and tests/containers the one for Kubernetes."""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from fixture import BUILD, FOLDER, PORTS, SELECTED, start_redis, start_web
from identities import ISSUER, Authority, SigningKey, key_set, replace
from local_issuer import Issuer
from processes import Server, eventually, run_tests
from secured import SecuredCluster

DOCS = Path(__file__).resolve().parents[2] / "docs"


def blocks(heading, name="IDENTITIES"):
    page = (DOCS / f"{name}.md").read_text()
    return re.findall(r"```\w+\n(.*?)```", page.split(f"## {heading}\n")[1].split("\n## ")[0], re.S)


def run(script, succeeds=True):
    result = subprocess.run([*cluster.as_user("admin"), "bash", "-ec", script], capture_output=True, text=True)
    assert (result.returncode == 0) == succeeds, result
    return result.stdout


def test_rules():
    def apply(text, succeeds=True):
        Path("rules").write_text(text)
        run(script, succeeds)
        return {(rule["principal"], rule["prefix"]): (rule["locks"], rule["max_hold_ms"])
                for rule in json.loads(cluster.lockctl("rule", "ls", "--json"))["rules"]}

    rules, script = blocks("Rules in Git", "ACCESS")
    administrators = {("user:admin", None): (0, 0), ("host:*", None): (0, 0), ("user:oncall", None): (0, 0)}
    wanted = {**administrators, ("user:payments", None): (1000, 0), ("user:payments", "payments/"): (0, 3600000)}
    assert apply(rules) == apply("\ufeff" + rules.replace("\n", "\r\n")) == wanted
    run("lockctl rule test user:oncall see,revoke payments/june")
    admin = "user:admin all - --recursive\n"
    for faulty in "", f"{admin}user:ci lokc -\n", f"{admin}user:ci all\n":
        assert apply(faulty, succeeds=False) == wanted
    assert apply(re.sub(".*payments.*\n", "", rules)) == administrators


def test_setup():
    """Runs the recipe with a local CA in place of Vault, and with two issuers."""
    def sign_in(*options):
        url = f"https://127.0.0.1:{web.port}/v1/visitor"
        return json.loads(run(shlex.join(["curl", "--cacert", str(cluster.ca), *options, url]))).get("name")

    def bearer(token):
        return "--header", f"Authorization: Bearer {token}"

    def certificate(cert, key):
        return "--cert", str(cert), "--key", str(key)

    ca, copied, refreshed = Authority(FOLDER), SigningKey(FOLDER), SigningKey(FOLDER)
    workload, job = certificate(*ca.issue("URI:spiffe://corp/ns/pay/billing")), bearer(copied.token("repo:acme/app"))
    shutil.copy(ca.certificate, "lockd-certs/company.crt")
    replace("lockd-certs/ci.json", key_set(copied))
    replace("pods.jwks", key_set(refreshed))
    replace("lockd-certs/workloads", f"issuer = ci {ISSUER} ci.json\njwt = payments ci repo:acme/*\n"
                                     f"issuer = pods https://pods.test {FOLDER}/pods.jwks\njwt = app pods pay:*\n")
    run(blocks("Certificates from Vault or SPIRE")[1])
    own = certificate("lockd-certs/users/app/user.crt", "lockd-certs/users/app/user.key")
    with start_web(*cluster.gateway_options("web")) as web, start_redis(*cluster.gateway_options("redis")):
        assert sign_in(*workload) == sign_in(*job) == "payments"
        assert sign_in(*bearer(refreshed.token("pay:api", iss="https://pods.test"))) == "app"
        assert sign_in(*own, *bearer(cluster.bearer_token())) == "app"
    assert "warning" not in run("lockctl setup hosts 2>&1")
    assert "workloads:6: the gateways lack this user" in run(
        "echo 'jwt = paymnets ci repo:acme/app' >>lockd-certs/workloads; lockctl setup hosts 2>&1")
    run("rm lockd-certs/{company.crt,workloads}; lockctl setup hosts")
    with start_web(*cluster.gateway_options("web")) as web:
        assert sign_in(*workload) is sign_in(*job) is None
        assert sign_in(*own, *bearer(cluster.bearer_token())) == "app"


def test_people():
    def sign_in(**changes):
        claims = {"aud": "lockd", "groups": ["dev", "sre"], "email": "ann@corp", "email_verified": True, **changes}
        return json.loads(run(shlex.join(["curl", "--cacert", str(cluster.ca), "--oauth2-bearer", sso.token(**claims),
                                          f"https://127.0.0.1:{web.port}/v1/visitor"])))

    sso = Issuer()
    run(blocks("People")[0].replace("https://sso.example", sso.url))
    assert re.findall(r"https://\S+", Path("lockd-certs/workloads").read_text()) == [sso.url]
    run("lockctl rule test user:oncall see,revoke payments/june")
    with start_web(*cluster.gateway_options("web")) as web:
        eventually(lambda: sign_in().get("name") == "oncall", web.log.read_text)
        assert sign_in()["workload"].endswith(" email=ann@corp")
        assert "name" not in sign_in(groups=["dev"]) and "name" not in sign_in(email_verified=False)
    run("rm lockd-certs/workloads; lockctl setup hosts")


def test_vault():
    if not shutil.which("vault"):
        if not shutil.which("micromamba"):
            print("skipped: the recipe for Vault needs vault or micromamba")
            sys.exit(77)
        run(f"micromamba create -q -y -p {FOLDER}/vault --override-channels -c conda-forge vault")
    role, team, client = blocks("Certificates from Vault or SPIRE")
    port = PORTS.pop()
    os.environ.update(VAULT_ADDR=f"http://127.0.0.1:{port}", VAULT_TOKEN="test")
    vault = Server(["vault", "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=test",
                    f"-dev-listen-address=127.0.0.1:{port}"], port, FOLDER / "vault.log")
    eventually(lambda: "Root Token" in vault.log.read_text())
    run("vault secrets enable pki; vault write pki/root/generate/internal common_name=company")
    run(role + team)
    with start_web(*cluster.gateway_options("web")) as web:
        def post(route, **fields):
            return json.loads(run(f"curl -f --cacert lockd-certs/ca.crt --cert billing.pem {url}/v1/lease/{route} "
                                  f"--json '{json.dumps({'name': 'payments/run', **fields})}'"))

        url = f"https://127.0.0.1:{web.port}"
        client = client.replace("https://n1.example:7680", url)
        assert json.loads(run(client))["name"] == "payments"
        token = post("acquire", ttl_ms=600000)["token"]
        assert json.loads(run(client))["workload"] == "spiffe://corp/ns/pay/billing"
        assert post("renew", token=token)["token"] == token


os.environ["PATH"] = f"{BUILD}/cli:{os.environ['PATH']}:{FOLDER}/vault/bin"
cluster = SecuredCluster(BUILD, FOLDER, PORTS, 1)
Path("lockd-certs").symlink_to(cluster.files)
run_tests(globals(), SELECTED)
