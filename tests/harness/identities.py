# SPDX-License-Identifier: Apache-2.0
"""A company's CA and token issuer, made with the openssl command and none of lockd's code.

Each directory that imports this module has a symbolic link to it.
"""
import base64
import json
import re
import subprocess
import tempfile
import time
from pathlib import Path

ISSUER = "https://issuer.test"
EC_KEY = ("-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")


def openssl(*arguments, data=b"", cwd=None):
    result = subprocess.run(["openssl", *arguments], input=data, capture_output=True, cwd=cwd)
    assert result.returncode == 0, result.stderr.decode()
    return result.stdout


def replace(path, contents):
    """Replaces a file atomically with text or bytes. The file is not world-readable."""
    with tempfile.NamedTemporaryFile(dir=Path(path).parent, delete=False) as file:
        file.write(contents if isinstance(contents, bytes) else contents.encode())
    Path(file.name).replace(path)


def base64url(data):
    data = data if isinstance(data, bytes) else json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class SigningKey:
    """Signs tokens with ES256 or RS256."""

    def __init__(self, directory, algorithm="ES256", bits=2048):
        self.algorithm, self.file = algorithm, Path(tempfile.mkdtemp(prefix="issuer", dir=directory)) / "key"
        self.jwk = {"kid": self.file.parent.name, "use": "sig", "alg": algorithm}
        if algorithm == "ES256":
            openssl("genpkey", *EC_KEY, "-out", self.file)
            point = openssl("pkey", "-in", self.file, "-pubout", "-outform", "DER")[-64:]
            self.jwk.update(kty="EC", crv="P-256", x=base64url(point[:32]), y=base64url(point[32:]))
        else:
            openssl("genrsa", "-out", self.file, str(bits))
            modulus = openssl("rsa", "-in", self.file, "-noout", "-modulus").decode().split("=")[1]
            self.jwk.update(kty="RSA", e="AQAB", n=base64url(bytes.fromhex(modulus)))

    def token(self, subject, seconds=3600, header=None, **claims):
        """A claim or header field with the value None is omitted."""
        parts = ({"alg": self.algorithm, "kid": self.jwk["kid"], **(header or {})},
                 {"iss": ISSUER, "aud": ["lockd"], "sub": subject, "exp": int(time.time()) + seconds, **claims})
        text = ".".join(base64url({key: value for key, value in part.items() if value is not None}) for part in parts)
        signature = openssl("dgst", "-sha256", "-sign", self.file, data=text.encode())
        if self.algorithm == "ES256":
            numbers = re.findall(r"INTEGER +:(\w+)", openssl("asn1parse", "-inform", "DER", data=signature).decode())
            signature = b"".join(int(number, 16).to_bytes(32, "big") for number in numbers)
        return f"{text}.{base64url(signature)}"


def key_set(*keys):
    """Returns the text of a JWKS file."""
    return json.dumps({"keys": [key.jwk for key in keys]})


class Authority:
    """A CA whose certificate is in the file `certificate`. With a parent, it is an intermediate CA.
    `extensions` replace the default ones of the same name. The other options are those of issue()."""

    def __init__(self, directory, parent=None, seconds=86400, extensions=(), subject=None, **options):
        self.directory = Path(tempfile.mkdtemp(prefix="ca", dir=directory)).resolve()
        (self.directory / "index").touch()
        (self.directory / "ca.cnf").write_text(
            "[ca]\ndefault_ca=ca\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\n"
            "default_md=sha256\ndefault_crl_days=1\ncopy_extensions=copyall\npolicy=policy\n[policy]\n")
        self._chain = ""
        defaults = "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign,cRLSign"
        self.subject = subject or f"/CN={self.directory.name}"
        self.certificate, self.key = (parent or self)._sign(
            self.subject, {each.split("=")[0]: each for each in (*defaults, *extensions)}.values(), seconds,
            self_signed=not parent, **options)
        self._chain = self.certificate.read_text() if parent else ""

    def _run(self, *arguments):
        return openssl("ca", "-batch", "-config", "ca.cnf", *arguments, cwd=self.directory).decode()

    def _sign(self, subject, extensions, seconds, key=None, self_signed=False, begin=-60, digest="sha256"):
        files = Path(tempfile.mkdtemp(dir=self.directory))
        (files / "tls.key").write_bytes(key.read_bytes() if key else openssl("genpkey", *EC_KEY))
        openssl("req", "-new", "-key", files / "tls.key", "-subj", subject, "-out", files / "request",
                *(f"-addext={extension}" for extension in extensions))
        signer = ["-selfsign", "-keyfile", files / "tls.key"] if self_signed else [
            "-cert", self.certificate, "-keyfile", self.key]
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in (begin, seconds))
        (files / "tls.crt").write_text(self._run(*signer, "-preserveDN", "-notext", "-in", files / "request",
                                                 "-md", digest, "-startdate", start, "-enddate", end) + self._chain)
        return files / "tls.crt", files / "tls.key"

    def issue(self, names, seconds=3600, subject="/O=company", usage="serverAuth,clientAuth", extensions=(), **options):
        """Returns the paths of a certificate and its key. `names` is, for example, URI:spiffe://corp/app or
        IP:127.0.0.1. The options are `key`, a file to use instead of a new key, `self_signed`, `digest`, and `begin`
        in seconds from now."""
        extensions = [f"subjectAltName={names}", *([f"extendedKeyUsage={usage}"] if usage else []), *extensions]
        return self._sign(subject, extensions, seconds, **options)

    def revoke(self, *certificates):
        """Returns the text of the CRL."""
        for certificate in certificates:
            self._run("-cert", self.certificate, "-keyfile", self.key, "-revoke", certificate)
        return self._run("-cert", self.certificate, "-keyfile", self.key, "-gencrl")
