# SPDX-License-Identifier: Apache-2.0
"""Client certificates of a CA that only the gateways trust, through the chart's value clientCa."""
import yaml

from namespace import LOCKCTL, Namespace
from shell import VALUES, confirm

PATTERN = "certificate = app spiffe://corp/ns/shop/*\n"
WORKLOAD = "spiffe://corp/ns/shop/sa/cart"
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"


def create(space: Namespace) -> dict:
    """Creates two roots, publishes the first, and returns the chart's value."""
    for root in "root1", "root2":
        space.run(rf"""mkdir {root}; cd {root}; touch index
openssl req -x509 {NEW_KEY} -keyout ca.key -out ca.crt -subj /CN={root}
printf '[ca]\ndefault_ca=ca\ndatabase=index\ncertificate=ca.crt\nprivate_key=ca.key\ndefault_md=sha256\n' >ca.conf""")
        for file, name in ("cart", WORKLOAD), ("revoked", WORKLOAD), ("unmapped", "spiffe://corp/ns/other/sa/cart"):
            space.run(f"""cd {root}
openssl req -new {NEW_KEY} -keyout {file}.key -subj / -addext subjectAltName=critical,URI:{name} \
    -addext extendedKeyUsage=serverAuth,clientAuth |
    openssl x509 -req -copy_extensions copyall -CA ca.crt -CAkey ca.key -out {file}.crt""")
        space.run(f"cd {root}; openssl ca -config ca.conf -revoke revoked.crt\n"
                  "openssl ca -config ca.conf -gencrl -crldays 9 -out ca.crl")
    publish(space, "root1")
    (values,) = space.blocks("Certificates of your company's CA", VALUES)
    return {**yaml.safe_load(values)["clientCa"], "crlKey": "ca.crl"}


def publish(space: Namespace, root: str) -> None:
    space.run(f"kubectl create configmap corp-ca --from-file=bundle.crt={root}/ca.crt --from-file={root}/ca.crl "
              "--dry-run=client -o yaml | kubectl apply -f -")


def check(space: Namespace) -> None:
    """The release must have Redis gateways, and PATTERN in its user file."""
    client = space.client

    def options(file: str) -> str:
        return f"--cacert $LOCKD_TLS_CA --cert {file}.crt --key {file}.key"

    def accepted(file: str) -> list[bool]:
        commands = {"curl -s -m 30 -o /dev/null -w %{{http_code}} {} https://{}:7680/v1/locks": "200",
                    "redis-cli --tls {} -h {} -p 7379 exists a": "0\n"}
        return [client.run(command.format(options(file), host), None) == success
                for command, success in commands.items() for host in space.hosts]

    confirm("both gateways accept a certificate of another CA", lambda: all(accepted("root1/cart")))
    for file in "root1/revoked", "root1/unmapped", "root2/cart":
        assert not any(accepted(file)), file
    client.run(f"curl -fsS {options('root1/cart')} --json @- {client.url(space.service)}/v1/lease/acquire",
               text='{"name": "cart", "ttl_ms": 60000}')
    space.expect(f"{LOCKCTL} why cart", WORKLOAD)
    publish(space, "root2")
    confirm("the running gateways follow a new bundle",
            lambda: all(accepted("root2/cart")) and not any(accepted("root1/cart")))
