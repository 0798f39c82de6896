// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.Map;

/**
 * The response to an acquire or a renewal.
 *
 * @param token the fencing token
 * @param ttlMs the lease's TTL
 * @param endMs when the lease ends, counted from the request because the response may have been delayed
 * @param version the version for a change of the value
 * @param recalled whether the holder is asked to release the lock
 */
record Grant(long token, long ttlMs, long endMs, long version, boolean recalled) {
    static Grant of(Reply reply) {
        Map<?, ?> body = reply.body();
        return new Grant(Json.token(body), Json.number(body, "ttl_ms"), reply.sentMs() + Json.number(body, "lease_ms"),
                body.containsKey("ttl_version") ? Json.number(body, "ttl_version") : 0,
                Boolean.TRUE.equals(body.get("recalled")));
    }
}
