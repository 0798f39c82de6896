// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.ConnectException;
import java.nio.channels.UnresolvedAddressException;
import java.security.cert.CertificateException;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLException;

/**
 * The result of a request.
 *
 * @param sentMs when the request was sent
 * @param code the HTTP status, or 0 without a response from lockd-web
 * @param body the response's JSON object, which is empty after a failure
 * @param error null after a success
 * @param fault what the error shows about the URL
 */
record Reply(long sentMs, int code, Map<?, ?> body, LockdException error, Reply.Fault fault) {
    static final int OK = 200;
    static final int QUEUED = 202;
    static final int BAD_REQUEST = 400;
    static final int UNAUTHORIZED = 401;
    static final int FORBIDDEN = 403;
    static final int NOT_FOUND = 404;
    static final int CONFLICT = 409;
    static final int TOO_MANY_REQUESTS = 429;
    static final int HEADERS_TOO_LARGE = 431;
    static final int SERVER_ERROR = 500;

    enum Fault {
        /** A success, the cluster's answer or an outage. */
        NONE,
        /** No response. A gateway also stays silent while it waits for the cluster. */
        SILENT,
        /** A wrong URL or gateway setting. */
        MISCONFIGURED,
        /** A refused bearer token or client certificate. A proxy refuses a long token with 400 or 431. */
        UNAUTHENTICATED,
        /** A proxy without a route to lockd-web, which answers 404 or presents its default certificate. */
        UNROUTED,
        /** A proxy that limits the rate of requests. */
        THROTTLED,
        /** A proxy that refuses a list, and may accept single renewals. */
        LIST_REFUSED;

        /** Classifies the HTTP status of a response that does not come from lockd-web. */
        static Fault of(int code) {
            return switch (code) {
                case OK, QUEUED -> NONE;
                case UNAUTHORIZED, FORBIDDEN, BAD_REQUEST, HEADERS_TOO_LARGE -> UNAUTHENTICATED;
                case NOT_FOUND -> UNROUTED;
                case TOO_MANY_REQUESTS -> THROTTLED;
                default -> isClientError(code) ? MISCONFIGURED : NONE;
            };
        }

        boolean isOutage() {
            return this != MISCONFIGURED && this != UNAUTHENTICATED;
        }
    }

    /** Decodes a response. A body that is not lockd-web's is never quoted, because a proxy may echo credentials. */
    static Reply of(Target target, Request request, long sentMs, int code, String text) {
        Map<?, ?> body;
        try {
            body = Json.decode(text);
        } catch (IllegalArgumentException notJson) {
            body = null;
        }
        return of(target, request, sentMs, code, body);
    }

    /** Interprets a single response or an answer in a batch. The body is null unless it is a JSON object. */
    static Reply of(Target target, Request request, long sentMs, int code, Map<?, ?> body) {
        if (body != null && (code == OK || code == QUEUED)) {
            Reply reply = new Reply(sentMs, code, body, null, Fault.NONE);
            try {
                request.verify(reply);
                return reply;
            } catch (IllegalArgumentException error) {
                return invalid(target, error.getMessage(), error);
            }
        }
        if (body != null && body.get("error") instanceof Map<?, ?> error && error.get("status") instanceof String s) {
            // The gateway is read-only, or does not know the user yet.
            boolean refusedByGateway = (code == UNAUTHORIZED || code == FORBIDDEN) && s.equals("MISUSE");
            boolean isOutage = !isClientError(code) && !s.equals("TOO_OLD") || "kid".equals(error.get("field"));
            String message = target + ": " + ErrorLog.printable(Json.text(error, "message"));
            return new Reply(sentMs, code, Map.of(),
                    new LockdException(ErrorLog.printable(s), message, null, null, isOutage),
                    refusedByGateway ? Fault.of(code) : Fault.NONE);
        }
        boolean refusesList = request.isList() && code >= BAD_REQUEST
                && (code == SERVER_ERROR || isClientError(code) && code != UNAUTHORIZED && code != NOT_FOUND);
        Fault fault = refusesList ? Fault.LIST_REFUSED : Fault.of(code);
        return new Reply(0, 0, Map.of(), new LockdException(code < SERVER_ERROR ? "PROTOCOL" : "UNREACHABLE",
                target + ": unexpected response with HTTP status " + code + "; check that this URL leads to lockd-web",
                null, null, fault.isOutage() || target.gateway.hasAnswered), fault);
    }

    /** Describes an exception of the HTTP client. The JDK has no classes for TLS alerts or a peer without TLS. */
    static Reply of(Target target, Throwable failure) {
        String problem = failure instanceof ConnectException ? "cannot connect; check that lockd-web runs there"
                : ErrorLog.printable(failure.toString());
        String remedy = "";
        Fault fault = Fault.NONE;
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            String tlsMessage = cause instanceof SSLException ? String.valueOf(cause.getMessage()) : "";
            if (cause instanceof UnresolvedAddressException) {
                problem = "cannot resolve the host name";
            } else if (cause instanceof CertificateException) {
                remedy = "; check the CA file and the gateway's certificate";
                fault = Fault.UNROUTED;
            } else if (tlsMessage.contains("plaintext")) {
                remedy = "; this gateway does not serve HTTPS, so check the URL";
                fault = Fault.MISCONFIGURED;
            } else if (tlsMessage.contains("alert") && tlsMessage.contains("certificate")) {
                remedy = "; check the client certificate";
                fault = Fault.UNAUTHENTICATED;
            }
        }
        return failure("UNREACHABLE", target + ": " + problem + remedy, failure, fault);
    }

    static Reply invalid(Target target, String problem, Throwable cause) {
        return failure("PROTOCOL", target + ": invalid response: " + ErrorLog.printable(problem), cause, Fault.NONE);
    }

    static Reply silence(Target target) {
        return failure("UNREACHABLE", target + ": no response in time from the gateway or from the cluster behind it",
                null, Fault.SILENT);
    }

    static Reply closed() {
        return failure("CLOSED", "the client is closed", null, Fault.NONE);
    }

    static Reply failure(String status, String message, Throwable cause, Fault fault) {
        boolean isOutage = !status.equals("CLOSED") && fault.isOutage();
        return new Reply(0, 0, Map.of(), new LockdException(status, message, cause, null, isOutage), fault);
    }

    static boolean isClientError(int code) {
        return code < SERVER_ERROR && code != 408 && code != TOO_MANY_REQUESTS;
    }

    /** Returns whether an HTTP response has arrived, even one from a proxy. */
    boolean isResponse() {
        return error == null || error.getCause() == null && fault != Fault.SILENT;
    }

    boolean misconfigured() {
        return fault == Fault.MISCONFIGURED || fault == Fault.UNAUTHENTICATED || fault == Fault.UNROUTED;
    }

    /** Recognizes a proxy's own rejection or default certificate, as from an ingress while it restarts. */
    boolean isFromProxy() {
        return fault == Fault.UNROUTED || misconfigured() && code == 0 && error.getCause() == null;
    }

    /** Returns whether the gateway has refused a token whose key may still reach it. */
    boolean lacksKey() {
        return code == UNAUTHORIZED && error.isUnavailable();
    }

    boolean isCertificateError() {
        return (fault == Fault.UNROUTED || fault == Fault.UNAUTHENTICATED) && error.getCause() != null;
    }

    /** Returns whether the cluster has refused the request with one of these statuses. */
    boolean isConflict(String... statuses) {
        return code == CONFLICT && List.of(statuses).contains(error.status());
    }

    /** Ranks a failure by how much it says about the cause. */
    int specificity() {
        return isCertificateError() || isAtLimit() || code >= BAD_REQUEST && code < SERVER_ERROR ? 3 : code > 0 ? 2 : 1;
    }

    /** Recognizes a quota, and a limit of the gateway or the cluster. */
    boolean isAtLimit() {
        return error != null && ("LIMIT".equals(error.status()) || "BUSY".equals(error.status()));
    }

    /** Returns the error, with the operation in its message and the caller's stack trace. */
    LockdException toException(Request.Kind kind, String name) {
        return new LockdException(error.status(), "cannot " + kind.verb + " " + name + ": " + error.getMessage(),
                error.getCause(), name, error.isUnavailable());
    }

    LockdException toException(Request request) {
        return toException(request.kind(), (String) request.fields().get("name"));
    }
}
