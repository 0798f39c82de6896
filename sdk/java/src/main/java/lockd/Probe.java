// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** Finds out whether a target serves batches, and whether their responses arrive unbuffered. The event loop owns it. */
final class Probe implements BatchStream.Listener {
    static final long PAUSE_AFTER_REFUSAL_MS = 10_000;
    private static final long PAUSE_AFTER_FAILURE_MS = 250;
    /** The gateway ends the response after 10 s. Only then does a proxy that buffers pass on the acknowledgement. */
    private static final long TIMEOUT_MS = 5000;

    private final Target target;
    private boolean succeeded;
    private boolean hasTimedOut;
    private long dueMs;
    private BatchStream stream; // null unless a probe is in progress
    private Future<?> timeout;

    Probe(Target target) {
        this.target = target;
    }

    boolean hasSucceeded() {
        return succeeded;
    }

    void startIfDue() {
        if (stream == null && Time.now() >= dueMs && !target.gateway().closed) {
            timeout = Threads.after(TIMEOUT_MS, this::timeOut);
            stream = new BatchStream(target, this);
            stream.send("?probe=true", new byte[0]);
        }
    }

    /** Stops the batches until another probe has succeeded. */
    void invalidate(long pauseMs) {
        succeeded = false;
        dueMs = Math.max(dueMs, Time.now() + pauseMs);
    }

    /** Aborts the probe in progress, if any. */
    void stop(long pauseMs) {
        if (stream != null) {
            stream.abort();
            stream = null;
            timeout.cancel(false);
            dueMs = Time.now() + pauseMs;
        }
    }

    @Override
    public void onLine(Map<?, ?> line) {
        succeeded = Json.number(line, "accepted") == 0;
        stop(succeeded ? 0 : PAUSE_AFTER_REFUSAL_MS);
    }

    @Override
    public void onEnd(int code, Supplier<Reply> failure) {
        stop(code == 0 || code >= Reply.SERVER_ERROR ? PAUSE_AFTER_FAILURE_MS : PAUSE_AFTER_REFUSAL_MS);
    }

    /** The first TLS handshakes of a JVM can take this long, so one timeout does not show that a proxy buffers. */
    private void timeOut() {
        stop(hasTimedOut ? PAUSE_AFTER_REFUSAL_MS : 0);
        hasTimedOut = true;
    }
}
