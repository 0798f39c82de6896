// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.http.HttpResponse.BodyHandlers;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/** Keeps a connection to the target that would get the renewals next, so that a crash needs no handshake. */
final class Spare {
    private static final long INTERVAL_MS = 20_000;
    private static final long TTL_MS_MAX = 50_000; // a longer lease has time for a handshake

    private final Gateways gateways;
    private long dueMs = -Time.FOREVER_MS;
    private Target used; // the preferred one after the latest timely renewal

    Spare(Gateways gateways) {
        this.gateways = gateways;
    }

    /**
     * Follows each timely renewal, on the event loop. The first time is random, which spreads the handshakes. After a
     * move, the next gateway may be the one that is draining, and a connection to it would be wasted.
     */
    void keep(long ttlMs) {
        if (ttlMs >= TTL_MS_MAX) {
            return;
        }
        long nowMs = Time.now();
        Target previous = used;
        used = gateways.first();
        if (nowMs > dueMs + INTERVAL_MS) {
            dueMs = nowMs + ThreadLocalRandom.current().nextLong(INTERVAL_MS);
        } else if (!used.equals(previous)) {
            dueMs = nowMs + INTERVAL_MS + ThreadLocalRandom.current().nextLong(INTERVAL_MS);
        }
        if (nowMs >= dueMs) {
            dueMs = nowMs + INTERVAL_MS;
            Target next = gateways.after(used);
            boolean isOther = next.gateway != used.gateway || used.gateway.spreads; // not just another family
            if (isOther && next.url.startsWith("https:") && next.handshakesFor(true).hasRoom()) {
                Window.Slot place = next.handshakesFor(true).newSlot();
                place.enter(() -> send(next, place));
            }
        }
    }

    /** A failure is not reported. The gateway may be back by the time that it is needed. */
    private void send(Target target, Window.Slot place) {
        place.expireWithBackoff(gateways.handshakeMs());
        CompletableFuture<Reply> result = target.gateway.send(target.gateway.poolFor(true), target,
                Request.READY, new Credentials.Token(null, 0), BodyHandlers.replacing(""), () -> { });
        Threads.after(Attempt.TIMEOUT_MS, () -> result.cancel(true));
        result.whenComplete((reply, cancelled) -> Threads.LOOP.execute(() -> {
            target.handshakesFor(true).noteResult(reply != null && reply.isResponse());
            place.leave();
        }));
    }
}
