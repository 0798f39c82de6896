// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** Finds out whether a target serves batches, and whether their responses arrive unbuffered. The event loop owns it. */
final class Probe {
    /** The interval doubles with each probe, until a batch is acknowledged. */
    private static final long INTERVAL_MS_MIN = 250;
    private static final long INTERVAL_MS_MAX = 10_000;
    /** The gateway ends the response after 10 s. Only then does a proxy that buffers pass on the acknowledgement. */
    private static final long TIMEOUT_MS = 5000;

    private final Target target;
    private final List<Exchange> running = new ArrayList<>();
    private boolean succeeded;
    private long intervalMs = INTERVAL_MS_MIN;
    private long dueMs;

    Probe(Target target) {
        this.target = target;
    }

    /** Starts a probe if necessary. Probes overlap, because earlier ones may be at a hung gateway. */
    boolean allowsBatches(Attempt cause) {
        if (!succeeded && Time.now() >= dueMs && !target.gateway.closed && target.probeHandshakes.hasRoom()) {
            dueMs = Time.now() + intervalMs;
            intervalMs = Math.min(2 * intervalMs, INTERVAL_MS_MAX);
            Exchange exchange = new Exchange();
            running.add(exchange);
            exchange.place.enter(() -> exchange.place.expireWithBackoff(cause.call.gateways.handshakeMs()));
            Gateway gateway = target.gateway;
            exchange.stream.send("?probe=true", gateway.credentials.tokenFor(gateway, true, false), new byte[0]);
        }
        return succeeded;
    }

    void resetInterval() {
        intervalMs = INTERVAL_MS_MIN;
    }

    /** Stops the batches until another probe has succeeded. */
    void invalidate() {
        succeeded = false;
    }

    /** Aborts the probes in progress. */
    void stop() {
        List.copyOf(running).forEach(Exchange::end);
    }

    private final class Exchange implements BatchStream.Listener {
        private final BatchStream stream = new BatchStream(target, this);
        private final Window.Slot place = target.probeHandshakes.newSlot();
        private final Future<?> timeout = Threads.after(TIMEOUT_MS, this::end);

        @Override
        public void onLine(Map<?, ?> line) {
            succeeded |= Json.number(line, "accepted") == 0;
            if (succeeded) {
                target.gateway.hasAnswered = true;
            }
            end();
        }

        @Override
        public void onEnd(int code, Supplier<Reply> failure) {
            // An outage says nothing about the support for batches.
            if (code == 0 || !Reply.isClientError(code)) {
                resetInterval();
                dueMs = Time.now() + intervalMs;
            }
            end();
        }

        private void end() {
            stream.abort();
            timeout.cancel(false);
            running.remove(this);
            place.leave();
        }
    }
}
