// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Releases leases and withdraws requests in the background, through any outage, until they would have expired. */
final class Releases {
    /** How long a release may delay its caller, the closing of the client, or the exit of the JVM. */
    static final long WAIT_MS = 3000;
    /** How long a call waits for a release if it must return promptly, because it has failed or was cancelled. */
    static final long BRIEF_WAIT_MS = 500;

    private final Gateways gateways;
    private final Set<CompletableFuture<Reply>> pending = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> stop = new CompletableFuture<>();

    Releases(Gateways gateways) {
        this.gateways = gateways;
    }

    /** Returns a future for the last reply. It is NOT_HOLDER only if the lease had ended before the release. */
    CompletableFuture<Reply> start(Map<String, ?> body, long ttlMs) {
        CompletableFuture<Reply> result = CompletableFuture.supplyAsync(() -> send(body, ttlMs), gateways.executor);
        pending.add(result);
        result.whenComplete((reply, error) -> pending.remove(result));
        return result;
    }

    /** Waits briefly for a release, and then keeps the JVM from exiting before the release has had its time. */
    void awaitBriefly(CompletableFuture<Reply> release) {
        if (!Time.awaitUninterruptibly(BRIEF_WAIT_MS, release)) {
            Thread keeper = new Thread(() -> Time.awaitUninterruptibly(WAIT_MS, release), "lockd-release");
            keeper.setDaemon(false);
            keeper.start();
        }
    }

    void close() {
        Time.awaitUninterruptibly(WAIT_MS, CompletableFuture.allOf(pending.toArray(new CompletableFuture<?>[0])));
        stop.complete(null);
    }

    private Reply send(Map<String, ?> body, long ttlMs) {
        Gateways.Attempts attempts = gateways.attempts(stop);
        long untilMs = Time.now() + ttlMs + Gateways.ATTEMPT_MS_MAX;
        try {
            for (boolean repeated = false; true; repeated = true) {
                Reply reply = attempts.post("release", body, attempts.patienceMs(), any -> { });
                if (reply.code() == Reply.BAD_REQUEST && body.containsKey("rest_ms")) {
                    // An invalid cooldown must not leave the lock held until the lease expires.
                    Map<String, ?> plain = new HashMap<>(body);
                    plain.remove("rest_ms");
                    send(plain, ttlMs);
                }
                if (repeated && reply.isConflict("NOT_HOLDER")) {
                    // After a lost response, the repeated request finds no lease.
                    return new Reply(reply.sentMs(), Reply.OK, Map.of(), null);
                }
                if (attempts.isPermanent(reply) || Time.now() >= untilMs) {
                    return reply;
                }
                attempts.backOff(Time.FOREVER_MS);
            }
        } catch (InterruptedException error) {
            return Reply.failure(Time.now(), 0, "CANCELLED", "the background thread was interrupted", error);
        }
    }
}
