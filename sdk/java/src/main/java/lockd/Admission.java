// SPDX-License-Identifier: Apache-2.0
package lockd;

/** Limits the new acquires of a client, so that they cannot take the time that its renewals need. */
final class Admission {
    /** An unanswered acquire makes room for another after this time. */
    private static final long STAY_MS = 1000;
    private static final long BEHIND_MS = 2000;
    private static final long RETRY_MS = 100;

    private final Window always = new Window(256);
    private final Window ifBehind = new Window(8);
    private final Window retries = new Window(4);
    private volatile long behindUntilMs;

    /** Only for successful renewals. Fewer acquires would not help those that fail in an outage. */
    void noteLateRenewal() {
        behindUntilMs = Time.now() + BEHIND_MS;
    }

    /** Runs the action once the call is admitted, and returns the action that leaves. Only for the event loop. */
    Runnable enter(Runnable action) {
        Window.Slot first = always.newSlot();
        Window.Slot second = ifBehind.newSlot();
        first.enter(() -> {
            if (Time.now() >= behindUntilMs) {
                first.expireAfter(STAY_MS);
                action.run();
                return;
            }
            second.enter(() -> {
                first.expireAfter(STAY_MS);
                // The renewals may have caught up during the wait.
                second.expireAfter(Time.now() < behindUntilMs ? STAY_MS : 0);
                action.run();
            });
        });
        return () -> {
            second.leave();
            first.leave();
        };
    }

    /**
     * Like enter(), for a further round through the gateways of an acquire that a limit has refused. The back-off of
     * each call alone would let the refused requests grow with the number of calls.
     */
    Runnable enterRetry(Runnable action) {
        Window.Slot slot = retries.newSlot();
        slot.enter(() -> {
            Threads.after(RETRY_MS, slot::leave);
            action.run();
        });
        return slot::leave;
    }
}
