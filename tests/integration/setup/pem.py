# SPDX-License-Identifier: Apache-2.0
"""Reads the fields of certificates, CRLs and keys that the test compares. openssl(1) would take too long to start."""
import base64
import calendar
import functools
import re
import time
from collections import namedtuple

Certificate = namedtuple("Certificate", "der serial issuer subject not_after public_key principal names")
SUBJECT_ALT_NAME, DNS_NAME, URI, SEQUENCE = bytes.fromhex("551d11"), 0x82, 0x86, 0x30


@functools.cache
def blocks(text):
    return [base64.b64decode(body) for body in re.findall(r"-----BEGIN .*-----\n([^-]*)", text)]


def elements(der):
    """Splits DER into pairs of a tag and its contents."""
    result = []
    while der:
        start, length = 2, der[1]
        if length > 0x80:
            start += length - 0x80
            length = int.from_bytes(der[2:start], "big")
        result.append((der[0], der[start:start + length]))
        der = der[start + length:]
    return result


def values(der):
    return [value for _, value in elements(der)]


def signed_part(der):
    return values(values(der)[0])[0]


@functools.cache
def certificate(der):
    _, serial, _, issuer, validity, subject, key, extensions = values(signed_part(der))
    extensions = {fields[0]: fields[-1] for fields in map(values, values(values(extensions)[0]))}
    names = elements(values(extensions[SUBJECT_ALT_NAME])[0]) if SUBJECT_ALT_NAME in extensions else []
    not_after = calendar.timegm(time.strptime(values(validity)[1].decode()[-13:], "%y%m%d%H%M%SZ"))
    return Certificate(der, int.from_bytes(serial, "big"), issuer, subject, not_after, values(key)[1][1:],
                       next((name.decode() for tag, name in names if tag == URI), None),
                       frozenset(name.decode() for tag, name in names if tag == DNS_NAME))


def certificates(path):
    return [certificate(der) for der in blocks(path.read_text())]


@functools.cache
def revoked_serials(text):
    """The list of entries is the third sequence in a CRL, and is absent if it would be empty."""
    return {int.from_bytes(values(entry)[0], "big")
            for der in blocks(text)
            for entries in [value for tag, value in elements(signed_part(der)) if tag == SEQUENCE][2:]
            for entry in values(entries)}


def is_key_of(key_text, public_key):
    """An elliptic-curve key file contains its public key."""
    return public_key in blocks(key_text)[0]
