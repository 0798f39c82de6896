// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Releases leases and withdraws requests in the background. */
final class Releases {
    /** How long a release may delay its caller or the exit of the JVM. */
    static final long WAIT_MS = 3000;
    /** The same for the caller of a withdrawal, or of the release of a lost lease. */
    private static final long BRIEF_WAIT_MS = 500;
    /** The cluster restarts the TTL of all leases after an outage, so a release is still useful after one TTL. */
    private static final long RETRY_MS_MIN = 60_000;

    /** Each of these completes when a release and the withdrawal after it have ended. */
    final Set<CompletableFuture<?>> pending = ConcurrentHashMap.newKeySet();

    private final Gateways gateways;
    private final Set<Call> calls = ConcurrentHashMap.newKeySet();
    private volatile boolean stopped;

    Releases(Gateways gateways) {
        this.gateways = gateways;
    }

    /**
     * Repeats a release for {@code retryMs}, and at least for a minute. If {@code withdrawal} is not null, it is sent
     * once the release has been answered. Any earlier, it could end the lease without its cooldown.
     */
    Call start(Map<String, ?> fields, long retryMs, Map<String, ?> withdrawal) {
        Call call = Call.start(gateways, new Request(Request.Kind.RELEASE, fields, 0, Request.HEDGE_MS_MIN),
                stopped ? WAIT_MS : Math.max(retryMs, RETRY_MS_MIN));
        calls.add(call);
        CompletableFuture<Void> ended = call.result.thenAccept(reply -> {
            calls.remove(call);
            if (withdrawal != null && reply.code() != 0) {
                start(withdrawal, 0, null);
            }
        });
        pending.add(ended);
        ended.thenRun(() -> pending.remove(ended));
        return call;
    }

    /** Waits briefly for a release, and then keeps the JVM from exiting before the release has had its time. */
    static void awaitBriefly(CompletableFuture<?> result) {
        if (!Time.awaitUninterruptibly(BRIEF_WAIT_MS, result)) {
            long untilMs = Time.now() + WAIT_MS;
            Threads.BEFORE_EXIT.execute(() -> Time.awaitUninterruptibly(untilMs - Time.now(), result));
        }
    }

    /** Abandons the unconfirmed releases. Later ones are repeated only while their caller may wait. */
    void stop() {
        if (!stopped) {
            stopped = true;
            calls.forEach(Call::cancel);
        }
    }
}
