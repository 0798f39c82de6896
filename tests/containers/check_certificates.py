# SPDX-License-Identifier: Apache-2.0
"""Installs the chart under an arbitrary user ID, with secrets in cert-manager's format, which openssl creates."""
import secrets

import yaml

import backups
import outside_ca
from client import ELECTIONS
from namespace import LOCKCTL, Namespace
from shell import VALUES, confirm

UID = 1000680000
CREATE_CA = r"""openssl req -x509 -newkey rsa:3072 -noenc -keyout ca.key -out ca.crt -subj /CN=ca
printf '[ca]\ndefault_ca=ca\ndatabase=index\ncertificate=ca.crt\nprivate_key=ca.key\ndefault_md=sha256\n' >ca.conf
touch index
kubectl create configmap lockd-trust --from-file=ca.crt"""
APPLY = "--dry-run=client -o yaml | kubectl apply -f -"
PUBLISH_CRL = f"""openssl ca -config ca.conf -gencrl -crldays 9 -out ca.crl
kubectl create secret generic lockd-crl --from-file=ca.crl {APPLY}"""


def issue(space: Namespace, secret: str, usages: str, names: str) -> None:
    """Like cert-manager's defaults, the key is in PKCS#1 format and the subject is empty."""
    space.run(f"""mkdir -p {secret}; cd {secret}; cp ../ca.crt .; openssl genrsa -traditional -out tls.key 3072
openssl req -new -key tls.key -subj / -addext subjectAltName=critical,{names} -addext extendedKeyUsage={usages} |
    openssl x509 -req -copy_extensions copyall -CA ca.crt -CAkey ../ca.key -out tls.crt
kubectl create secret generic {secret} --type=kubernetes.io/tls --from-file=. {APPLY}""")


def issue_all(space: Namespace) -> None:
    names = ",".join(f"DNS:{name}" for name in (*space.hosts, space.headless, space.service))
    issue(space, "lockd-node", "serverAuth,clientAuth", names)
    issue(space, "lockd-server", "serverAuth", names)
    issue(space, "lockd-gateway", "clientAuth", "URI:gateway:lockd")
    for user in "app", "reader":
        issue(space, f"lockd-{user}", "clientAuth", f"URI:user:{user}")


def rotate_tokens(space: Namespace) -> None:
    line = "user = app TOKEN lockd-app/tls.crt lockd-app/tls.key\n"
    app, reader = secrets.token_hex(16), secrets.token_hex(16)
    space.run(f"old=${{LOCKD_BEARER_TOKEN:-}} LOCKD_BEARER_TOKEN={app} reader={reader}\n"
              f"kubectl create secret generic lockd-web --from-file=users=/dev/stdin {APPLY}",
              text=line.replace("TOKEN", app) + line.replace("app", "reader").replace("TOKEN", reader) +
              outside_ca.PATTERN)


def check_renewal(space: Namespace) -> None:
    client, pods = space.client, space.pods()
    holders = space.hold_by_service()
    space.run("cp -r lockd-app revoked")
    issue_all(space)
    for port, secret in (7600, "lockd-node"), (7680, "lockd-server"), (7379, "lockd-server"):
        certificate = (space.directory / secret / "tls.crt").read_text()
        confirm(f"port {port} has the renewed certificate", lambda: all(
            certificate in client.run(f"openssl s_client -connect {host}:{port}", None) for host in space.hosts))
    space.run("openssl ca -config ca.conf -revoke revoked/tls.crt\n" + PUBLISH_CRL)
    confirm("the user's previous certificate is refused", lambda: "revoked" in client.run(
        "env -C revoked LOCKD_TLS_CERT=tls.crt LOCKD_TLS_KEY=tls.key lockctl ls", None))
    holders.verify_and_release()

    rotate_tokens(space)
    ping = "REDISCLI_AUTH=$LOCKD_BEARER_TOKEN redis-cli --tls --cacert ca.crt -p 7379 -h {} exists a"
    confirm("the gateways accept a rotated token", lambda: all(
        client.http_status(host) == 200 and client.run(ping.format(host), None) == "0\n" for host in space.hosts))
    client.verify_refusal(space.hosts, space.hosts, "$old")
    client.verify_gateways(space.hosts, space.hosts)
    assert space.pods().keys() == pods.keys()


def certificates() -> None:
    space = Namespace("certificates")
    client = space.client
    space.run(f"{CREATE_CA}\n{PUBLISH_CRL}")
    issue_all(space)
    rotate_tokens(space)
    values = yaml.safe_load(space.blocks("TLS from your own secrets", VALUES)[0])
    tls = values["tls"]
    space.install(certManager=None, redis=True, ids={"runAsUser": UID, "runAsGroup": 0, "fsGroup": UID},
                  clientCa=outside_ca.create(space), initialRules=values["initialRules"],
                  tls={**tls, "users": [*tls["users"], "lockd-reader"], "crl": "lockd-crl"})
    space.run(f"{LOCKCTL} rule set user:reader see")
    client.use_certificate("lockd-app", "tls")

    def verify_principals() -> None:
        client.verify_gateways([*space.hosts, space.service], [*space.hosts, space.service])
        space.expect(f"{client.prefix}LOCKD_BEARER_TOKEN=$reader LOCKD_GATEWAYS={client.url(space.service)} "
                     f"{ELECTIONS['go']} a b true", "DENIED", 1)

    verify_principals()
    issue(space, "lockd-admin", "clientAuth", "URI:user:admin")
    backups.check(space)
    verify_principals()
    check_renewal(space)
    outside_ca.check(space)
