// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.List;
import java.util.Map;

/**
 * The result of one request to one gateway.
 *
 * @param sentMs when the request was sent
 * @param code the HTTP status, or 0 without a usable response
 * @param body the response's JSON object, which is empty after a failure
 * @param error null after a success
 */
record Reply(long sentMs, int code, Map<?, ?> body, LockdException error) {
    static final int OK = 200;
    static final int QUEUED = 202;
    static final int BAD_REQUEST = 400;

    /** Decodes a response. A body that is not lockd-web's is never quoted, because a proxy may echo credentials. */
    static Reply of(String gateway, long sentMs, int code, String text) {
        Map<?, ?> body;
        try {
            body = Json.decode(text);
        } catch (IllegalArgumentException notJson) {
            body = null;
        }
        if (body != null && (code == OK || code == QUEUED)) {
            return new Reply(sentMs, code, body, null);
        }
        if (body != null && body.get("error") instanceof Map<?, ?> error && error.get("status") instanceof String s) {
            return failure(sentMs, code, s, gateway + ": " + Json.text(error, "message"), null);
        }
        return failure(sentMs, code < 300 ? 0 : code, code < 500 ? "PROTOCOL" : "UNREACHABLE",
                gateway + ": unexpected response with HTTP status " + code + "; check that this URL leads to lockd-web",
                null);
    }

    static Reply failure(long sentMs, int code, String status, String message, Throwable cause) {
        return new Reply(sentMs, code, Map.of(), new LockdException(status, message, cause));
    }

    /** Returns whether the request may succeed later or through another gateway. It may have taken effect. */
    boolean isTransient() {
        return code == 0 || code == 408 || code == 429 || code >= 500;
    }

    /** Returns whether the cluster has refused the request with one of these statuses. */
    boolean isConflict(String... statuses) {
        return code == 409 && List.of(statuses).contains(error.status());
    }

    /** Returns the error, with the operation in its message and the caller's stack trace. */
    LockdException toException(String operation) {
        return new LockdException(error.status(), "cannot " + operation + ": " + error.getMessage(), error.getCause());
    }
}
