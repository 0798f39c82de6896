// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

/**
 * One wait for a lock. It repeats a request with the same ID, which finds the same queue position or grant through any
 * gateway, and withdraws the ID if it ends without a lease.
 */
final class Acquisition {
    /** A frozen gateway is detected only after a poll, and the queue position must last until then. */
    private static final long POLL_MS_MAX = 5000;
    /** Limits the rate of requests if a gateway ends polls early. */
    private static final long POLL_MS_MIN = 20;
    /** How long after the end of the wait a response is still awaited. */
    private static final long GRACE_MS = 2500;
    /** The same for a try-lock, which should outlast a Raft election. */
    private static final long TRY_MS = 5000;

    private final Gateways.Attempts attempts;
    private final Releases releases;
    private final CompletableFuture<?> closed;
    private final String name;
    private final LockOptions options;
    private final long deadlineMs;
    private final long graceEndMs;
    private String id = UUID.randomUUID().toString();
    private boolean outstanding; // the cluster may have a waiter or a grant with this ID
    private boolean answered; // the cluster has reported that the lock is unavailable

    Acquisition(Gateways gateways, Releases releases, CompletableFuture<?> closed, String name, LockOptions options) {
        this.attempts = gateways.attempts(closed);
        this.releases = releases;
        this.closed = closed;
        this.name = name;
        this.options = options;
        this.deadlineMs = Time.now() + options.maxWaitMs;
        this.graceEndMs = deadlineMs + (options.maxWaitMs == 0 ? TRY_MS : GRACE_MS);
    }

    Grant run() throws LockdException, InterruptedException {
        if (options.fields.containsKey("ttl_ms")) {
            options.marginMs(Math.max(0, options.expectedTtlMs())); // rejects an invalid margin before the wait
        }
        try {
            Grant grant = poll();
            outstanding = false;
            return grant;
        } finally {
            if (outstanding) {
                releases.awaitBriefly(withdraw());
            }
        }
    }

    private Grant poll() throws LockdException, InterruptedException {
        // A gateway first gets the shortest wait, so that a frozen one does not use up the caller's.
        long pollMs = 1;
        while (true) {
            Reply reply = send(pollMs);
            pollMs = 1;
            if (reply.code() == Reply.OK) {
                Grant grant = Grant.of(reply);
                if (grant.endMs() - options.marginMs(grant.ttlMs()) - Time.now() > grant.ttlMs() / 10) {
                    return grant;
                }
                // The response was delayed. Repeating the request renews the lease.
            } else if (reply.code() == Reply.QUEUED) {
                answered = true;
                pollMs = Math.min(POLL_MS_MAX, options.expectedTtlMs() / 2);
            } else if (reply.isConflict("HELD", "RESTING")) {
                throw new NotAcquiredException(reply.error().status(),
                        "cannot acquire " + name + ": " + reply.error().getMessage(), null);
            } else if (reply.isConflict("CANCELLED", "RECALLED", "NOT_HOLDER", "WAIT_EXPIRED")) {
                // The request lost its position, or its grant ended before the caller could use it.
                withdraw();
                id = UUID.randomUUID().toString();
                outstanding = false;
            } else if (attempts.isPermanent(reply)) {
                throw reply.toException("acquire " + name);
            }
            checkDeadline(reply);
            attempts.backOff(limitMs() - Time.now());
            Time.await(reply.sentMs() + POLL_MS_MIN - Time.now(), closed);
        }
    }

    private Reply send(long pollMs) throws InterruptedException {
        long waitMs = options.maxWaitMs == 0 ? 0 : Math.max(1, Math.min(pollMs, deadlineMs - Time.now()));
        Map<String, Object> body = new HashMap<>(options.fields);
        body.putAll(Map.of("name", name, "request_id", id, "wait_ms", waitMs));
        boolean wasOutstanding = outstanding;
        outstanding = true;
        Reply reply = attempts.post("acquire", body,
                Math.min(waitMs + attempts.patienceMs(), graceEndMs - Time.now()), Grant::of);
        if (reply.error() != null && !reply.isTransient()) {
            outstanding = wasOutstanding;
        }
        return reply;
    }

    /** Even the shortest wait does not end before the cluster has had a chance to grant a free lock. */
    private long limitMs() {
        return answered || options.maxWaitMs > 0 && attempts.hasTriedAll() ? deadlineMs : graceEndMs;
    }

    private void checkDeadline(Reply last) throws LockdException {
        if (Time.now() < limitMs()) {
            return;
        }
        if (options.maxWaitMs == 0 && last.error() != null) {
            throw last.toException("acquire " + name);
        }
        throw new NotAcquiredException("WAIT_EXPIRED", "cannot acquire " + name + " within " + options.maxWaitMs + " ms"
                + (last.error() == null ? "" : ": " + last.error().getMessage()), last.error());
    }

    private CompletableFuture<Reply> withdraw() {
        return releases.start(Map.of("name", name, "request_id", id), options.expectedTtlMs());
    }
}
