# SPDX-License-Identifier: Apache-2.0
"""A fake of cert-manager: openssl writes the missing secrets of a namespace's Certificates."""
import contextlib
import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from namespace import Namespace
from shell import Shell

KEY_USAGES = {"digital signature": "digitalSignature", "cert sign": "keyCertSign", "crl sign": "cRLSign"}
EXTENDED_USAGES = {"server auth": "serverAuth", "client auth": "clientAuth"}


def define_kinds(space: Namespace) -> None:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    for kind in "Issuer", "Certificate":
        plural = f"{kind.lower()}s"
        space.run("kubectl apply --server-side -f -\n"
                  f"kubectl wait --for=condition=Established crd/{plural}.cert-manager.io",
                  text=json.dumps({
                      "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
                      "metadata": {"name": f"{plural}.cert-manager.io"},
                      "spec": {"group": "cert-manager.io", "scope": "Namespaced",
                               "names": {"kind": kind, "plural": plural},
                               "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}))


class CertManager:
    """Each secret also has a directory with its files, from which the clients read them."""

    def __init__(self, space: Namespace) -> None:
        self.shell = Shell(space.directory)
        self.shell.environment = dict(space.environment)

    def issue(self, spec: dict, issuer: dict, is_new: bool) -> None:
        secret, usages = spec["secretName"], spec["usages"]
        names = [*(f"DNS:{name}" for name in spec.get("dnsNames", [])), *(f"URI:{uri}" for uri in spec.get("uris", []))]
        extensions = {"basicConstraints=critical,": [f"CA:{str(spec.get('isCA', False)).upper()}"],
                      "keyUsage=critical,": [KEY_USAGES[usage] for usage in usages if usage in KEY_USAGES],
                      "extendedKeyUsage=": [EXTENDED_USAGES[usage] for usage in usages if usage not in KEY_USAGES],
                      "subjectAltName=critical,": names}
        options = " ".join(f"-addext {name}{','.join(values)}" for name, values in extensions.items() if values)
        subject = f"/CN={spec['commonName']}" if "commonName" in spec else "/"
        ca = issuer["ca"]["secretName"] if "ca" in issuer else secret
        signer = "-key tls.key" if "selfSigned" in issuer else f"-CA ../{ca}/tls.crt -CAkey ../{ca}/tls.key"
        assert spec["privateKey"]["algorithm"] == "ECDSA"
        if is_new or spec["privateKey"].get("rotationPolicy") != "Never":
            self.shell.run(f"mkdir -p {secret}; openssl ecparam -name prime256v1 -genkey -noout -out {secret}/tls.key")
        self.shell.run(f"""cd {secret}; openssl req -new -key tls.key -subj {subject} {options} |
    openssl x509 -req -copy_extensions copyall -days 90 {signer} -out new
mv new tls.crt; cp ../{ca}/tls.crt ca.crt
kubectl create secret generic {secret} --from-file=. --dry-run=client -o yaml | kubectl apply -f -""")

    def reconcile(self, *renewals: str) -> None:
        """Issues the missing secrets, and renews the named ones."""
        items = json.loads(self.shell.run("kubectl get certificates,issuers,secrets -o json"))["items"]
        certificates, issuers, secrets = (
            {item["metadata"]["name"]: item.get("spec") for item in items if item["kind"] == kind}
            for kind in ("Certificate", "Issuer", "Secret"))
        for spec in certificates.values():
            issuer, is_new = issuers.get(spec["issuerRef"]["name"]), spec["secretName"] not in secrets
            is_ready = issuer and ("selfSigned" in issuer or issuer["ca"]["secretName"] in secrets)
            if is_ready and (is_new or spec["secretName"] in renewals):
                self.issue(spec, issuer, is_new)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        stopped = threading.Event()

        def run() -> None:
            while not stopped.wait(3):
                self.reconcile()

        with ThreadPoolExecutor() as pool:
            future = pool.submit(run)
            try:
                yield
            finally:
                stopped.set()
                future.result()
