// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.Map;

/**
 * The response to an acquire or a renewal.
 *
 * @param token the fencing token
 * @param ttlMs the lease's TTL
 * @param startMs when the request was sent, or when the response arrived if the request has waited in the queue
 * @param endMs when the lease ends, counted from the request because the response may have been delayed
 * @param version the version for a change of the value
 * @param recalled whether the holder is asked to release the lock
 */
record Grant(long token, long ttlMs, long startMs, long endMs, long version, boolean recalled) {
    static Grant of(Reply reply) {
        Map<?, ?> body = reply.body();
        long ttlMs = Json.number(body, "ttl_ms");
        long leaseMs = Json.number(body, "lease_ms");
        long startMs = leaseMs > ttlMs ? Time.now() : reply.sentMs();
        return new Grant(Json.token(body), ttlMs, startMs, reply.sentMs() + leaseMs,
                body.containsKey("ttl_version") ? Json.number(body, "ttl_version") : 0,
                Boolean.TRUE.equals(body.get("recalled")));
    }
}
