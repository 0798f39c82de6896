// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpRequest;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * An HTTP request that can be repeated safely.
 *
 * @param kind the operation
 * @param fields the JSON body, or the query of a read; a list sends only the encoded entries in {@code leases}
 * @param waitMs how long an acquire waits for the lock
 * @param hedgeMs after {@code waitMs} and this time, the next gateway gets the request too
 */
record Request(Request.Kind kind, Map<String, ?> fields, long waitMs, long hedgeMs) {
    static final long HEDGE_MS_MIN = 300;
    static final long HEDGE_MS_MAX = 1000;
    /** A request that may need a new connection waits only this long for the lock, to leave its window soon. */
    static final long SHORT_POLL_MS = 20;
    static final Request READY = new Request(Kind.READY, Map.of(), 0, 0);

    enum Kind {
        ACQUIRE("lease/acquire", "acquire"),
        RENEW("lease/renew", "renew"),
        CHANGE("lease/renew", "change the value of"),
        RELEASE("lease/release", "release"),
        READ("election", "read the leader of"),
        OBSERVE("observe", "observe"),
        READY("readyz", "check");

        final String verb; // for error messages
        private final String path;

        Kind(String path, String verb) {
            this.path = path;
            this.verb = verb;
        }
    }

    static long hedgeMsFor(long ttlMs) {
        return Math.max(HEDGE_MS_MIN, Math.min(HEDGE_MS_MAX, ttlMs / 10));
    }

    /** URLEncoder would replace an unpaired surrogate, and thus name another lock. */
    static Request read(Kind kind, Map<String, String> query) {
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(query.get("name"))) {
            throw new IllegalArgumentException("the name is not valid Unicode: it contains an unpaired surrogate");
        }
        return new Request(kind, query, 0, HEDGE_MS_MAX);
    }

    Request waitingAtMost(long ms) {
        return new Request(kind, fields, Math.min(waitMs, ms), hedgeMs);
    }

    boolean isFromHolder() {
        return kind == Kind.RENEW || kind == Kind.CHANGE || kind == Kind.RELEASE;
    }

    boolean isList() {
        return fields.containsKey("leases");
    }

    boolean isLongPoll() {
        return waitMs > SHORT_POLL_MS;
    }

    boolean canBeBatched() {
        return !isList() && (isFromHolder() || kind == Kind.ACQUIRE && !isLongPoll());
    }

    /** Returns whether the reply is the cluster's answer, which another attempt would not change. */
    boolean isAnsweredBy(Reply reply) {
        if (reply.error() == null) {
            return true;
        }
        // A gateway can refuse the user by mistake, so only the cluster's verdict on the lease ends a renewal.
        if (kind == Kind.RENEW) {
            return reply.code() == Reply.CONFLICT || reply.code() == Reply.BAD_REQUEST && isList();
        }
        return reply.code() != 0 && !reply.misconfigured() && Reply.isClientError(reply.code())
                || (kind == Kind.CHANGE || hasMode()) && reply.error().status().equals("TOO_OLD");
    }

    private boolean hasMode() {
        return fields.containsKey("shared") || fields.containsKey("of");
    }

    /** Throws IllegalArgumentException if a successful response is not one that lockd-web gives to this request. */
    void verify(Reply reply) {
        if (kind == Kind.ACQUIRE && Boolean.FALSE.equals(reply.body().get("held"))) {
            return;
        }
        if (fields.get("leases") instanceof List<?> entries) {
            if (reply.body().get("leases_ms") instanceof List<?> results && results.size() == entries.size()
                    && results.stream().allMatch(Double.class::isInstance)) {
                return;
            }
            throw new IllegalArgumentException("leases_ms does not have one number for each lease");
        }
        switch (kind) {
            case ACQUIRE, RENEW, CHANGE -> Grant.of(reply);
            case READ -> Leader.of(reply);
            case OBSERVE -> throw new IllegalArgumentException("the event stream has ended");
            default -> { }
        }
    }

    HttpRequest.Builder toHttp(String baseUrl) {
        StringBuilder url = new StringBuilder(baseUrl).append(kind == Kind.READY ? "/" : "/v1/").append(kind.path);
        if (kind == Kind.READ || kind == Kind.OBSERVE || kind == Kind.READY) {
            char separator = '?';
            for (Map.Entry<String, ?> field : fields.entrySet()) {
                url.append(separator).append(field.getKey()).append('=').append(
                        URLEncoder.encode(field.getValue().toString(), StandardCharsets.UTF_8).replace("+", "%20"));
                separator = '&';
            }
            return HttpRequest.newBuilder(URI.create(url.toString()));
        }
        return HttpRequest.newBuilder(URI.create(url.toString())).header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(body()));
    }

    /** Returns the request as a line of a batch. */
    byte[] toLine() {
        String action = kind.path.substring("lease/".length());
        return ("{\"action\":\"" + action + "\",\"body\":" + body() + "}\n").getBytes(StandardCharsets.UTF_8);
    }

    private String body() {
        Map<String, Object> body = new HashMap<>(isList() ? Map.of("leases", fields.get("leases")) : fields);
        if (kind == Kind.ACQUIRE) {
            body.put("wait_ms", waitMs);
        }
        return Json.encode(body);
    }
}
