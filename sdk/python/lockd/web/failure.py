# SPDX-License-Identifier: Apache-2.0
"""Why a request has failed, and what that says about the gateway."""

from __future__ import annotations

import asyncio
import ssl

from lockd import errors
from lockd.core.statuses import NUMBERS
from lockd.web.connection import Document

NO_CONNECTION, SILENCE, STATUS, REFUSAL = range(4)  # the ranks of causes, from the least specific
_TLS_REFUSALS = "CERTIFICATE", "UNKNOWN_CA", "WRONG_VERSION_NUMBER"


class Failure(Exception):
    """`status` is a name from lockd(3). It is empty unless lockd-web has answered."""

    rank, is_disconnect = NO_CONNECTION, False
    is_misconfiguration = False  # the URL, the certificate or the credentials are wrong, as opposed to an outage
    is_unrouted = False  # a proxy's own rejection or default certificate, as from an ingress while it restarts
    is_unauthenticated = False  # the gateway has refused the token or the client certificate
    is_verdict = False  # another gateway would answer the same
    refuses_lists = False  # if the request was a list of renewals

    def __init__(self, message: str, status: str = "", http_status: int = 0) -> None:
        super().__init__(message)
        self.status, self.http_status = status, http_status

    def is_outage(self) -> bool:
        """For an attempt that is repeated. A limit counts as an outage."""
        return not (self.status and self.is_misconfiguration)

    def to_error(self, doing: str) -> errors.Error:
        error = errors.error_of(NUMBERS.get(self.status, errors.Unreachable.number), doing, text=str(self))
        if self.is_misconfiguration and not self.status:
            error.unavailable = False
        return error


def printable(text: object) -> str:
    """Limit the length of text from a peer, and escape its controls."""
    return "".join(each if each.isprintable() else ascii(each)[1:-1] for each in str(text)[:2000])


def of_response(http_status: int, document: Document | None) -> Failure:
    error = (document or {}).get("error")
    if not isinstance(error, dict) or not isinstance(error.get("status"), str):
        error = {"status": "", "message": f"a response with HTTP status {http_status} does not come from lockd-web; "
                                          "check the URL and any proxy"}
    status, message = printable(error["status"]), printable(error.get("message"))
    is_refusal = 300 <= http_status < 500 and http_status not in (408, 429)
    is_verdict = is_refusal and bool(status)
    if status == "MISUSE" and http_status in (401, 403):  # this gateway is read-only, or does not know the user yet
        status, is_verdict = "DENIED", False
        message += "; check LOCKD_BEARER_TOKEN, bearer_token or the credential files" if http_status == 401 else ""
    elif status == "MISUSE" and error.get("field") == "ttl_ms":
        status, message = "INVALID", f"the TTL is out of range; in milliseconds, {message}"
    failure = Failure(message, status, http_status)
    # The key of a new token may still reach the gateway.
    failure.is_misconfiguration, failure.is_verdict = is_refusal and error.get("field") != "kid", is_verdict
    if status:
        failure.rank = REFUSAL if 400 <= http_status < 500 or status in ("LIMIT", "BUSY") else STATUS
    failure.is_unrouted = is_refusal and not status
    # A proxy refuses a long token with 400 or 431.
    failure.is_unauthenticated = http_status == 401 or (http_status in (400, 403, 431) and not is_verdict)
    failure.refuses_lists = 400 <= http_status <= (400 if status else 500) and http_status not in (401, 404, 408, 429)
    return failure


def of_exception(error: BaseException) -> Failure:
    if isinstance(error, Failure):
        return error
    reason = getattr(error, "reason", None) or ""  # OpenSSL's name for a TLS failure
    if isinstance(error, (asyncio.TimeoutError, asyncio.CancelledError)):
        failure = Failure("no response in time from the gateway or from the cluster behind it")
        failure.rank = SILENCE
    elif isinstance(error, ssl.SSLCertVerificationError):
        failure = Failure(f"{error}; check the host name, and the CA in LOCKD_TLS_CA, ca_file or ssl_context")
        failure.is_misconfiguration, failure.is_unrouted, failure.rank = True, True, REFUSAL
    elif isinstance(error, ssl.SSLError) and any(word in reason for word in _TLS_REFUSALS):
        failure = Failure(f"{error}; check that the gateway serves HTTPS, and accepts any client certificate in use")
        failure.is_misconfiguration, failure.is_unauthenticated, failure.rank = True, "ALERT" in reason, REFUSAL
    else:
        failure = Failure(printable(repr(error)[:200]))
        failure.is_disconnect = isinstance(error, ConnectionResetError)
    return failure
