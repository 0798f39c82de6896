// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * The options of an acquire. Instances are immutable, and each method returns a changed copy:
 * {@code LockOptions.defaults().ttl(Duration.ofSeconds(30)).value("10.0.0.1:80")}.
 */
public final class LockOptions {
    private static final LockOptions DEFAULTS = new LockOptions(Map.of(), Time.FOREVER_MS, -1, true);

    final Map<String, Object> fields; // of the request
    final long maxWaitMs;
    final boolean interrupts;
    private final long marginMs; // -1: the default

    private LockOptions(Map<String, Object> fields, long maxWaitMs, long marginMs, boolean interrupts) {
        this.fields = fields;
        this.maxWaitMs = maxWaitMs;
        this.marginMs = marginMs;
        this.interrupts = interrupts;
    }

    /**
     * Returns the default options: a TTL of 10 s, and no limit on the wait.
     *
     * @return the options
     */
    public static LockOptions defaults() {
        return DEFAULTS;
    }

    /**
     * Sets how long the lease lasts after its last renewal. The default is 10 s, or the cluster's minimum if higher.
     * The holder learns of a recall or revocation with its next renewal, within a fifth of the TTL.
     *
     * @param ttl from 3 s to 24 h
     * @return the changed options
     */
    public LockOptions ttl(Duration ttl) {
        return with("ttl_ms", Time.millis(ttl));
    }

    /**
     * Limits the wait for the lock. If the gateways do not respond, the call gives them the limit plus 0.5 s, and
     * at least 5 s. It then waits up to 0.5 s for the withdrawal of its request.
     *
     * @param maxWait the limit; zero or less fails at once if the lock is unavailable
     * @return the changed options
     */
    public LockOptions maxWait(Duration maxWait) {
        return new LockOptions(fields, Math.max(0, Time.millis(maxWait)), marginMs, interrupts);
    }

    /**
     * Sets the value that other clients can read and observe.
     *
     * @param value for example the address of the leader
     * @return the changed options
     */
    public LockOptions value(String value) {
        return with("value", value);
    }

    /**
     * Sets a text that is shown with the holder.
     *
     * @param label the text
     * @return the changed options
     */
    public LockOptions label(String label) {
        return with("label", label);
    }

    /**
     * Keeps the lock unavailable for some time if the lease expires without a release.
     *
     * @param lockDelay under 31 days
     * @return the changed options
     */
    public LockOptions lockDelay(Duration lockDelay) {
        return with("delay_ms", Time.millis(lockDelay));
    }

    /**
     * Recalls the lock after it has been held for some time.
     *
     * @param maxHold under 31 days; zero, the default, sets no limit
     * @return the changed options
     */
    public LockOptions maxHold(Duration maxHold) {
        return with("hold_ms", Time.millis(maxHold));
    }

    /**
     * Selects whether an acquire fails during a cooldown, instead of waiting for its end.
     *
     * @param fail false by default
     * @return the changed options
     */
    public LockOptions failOnCooldown(boolean fail) {
        return with("unless_resting", fail);
    }

    /**
     * Sets how long before its end a lease that could not be renewed counts as lost. The holder has this time to stop.
     * The default is a tenth of the TTL. An acquire throws IllegalArgumentException if it exceeds half of the TTL.
     *
     * @param margin zero or more
     * @return the changed options
     */
    public LockOptions safetyMargin(Duration margin) {
        if (margin.isNegative()) {
            throw new IllegalArgumentException("the safety margin must not be negative: " + margin);
        }
        return new LockOptions(fields, maxWaitMs, Time.millis(margin), interrupts);
    }

    /**
     * Selects whether the cancellation signal interrupts a {@link Task}. Disable this if an interrupt would close a
     * channel that the task needs in order to drain. The task must then check {@link Lease#isCancelled}.
     *
     * @param interrupt true by default
     * @return the changed options
     */
    public LockOptions interruptOnCancel(boolean interrupt) {
        return new LockOptions(fields, maxWaitMs, marginMs, interrupt);
    }

    /** Returns the requested TTL, or the cluster's usual default. */
    long expectedTtlMs() {
        return (Long) fields.getOrDefault("ttl_ms", 10_000L);
    }

    long marginMs(long ttlMs) {
        if (marginMs > ttlMs / 2) {
            throw new IllegalArgumentException("the safety margin of " + marginMs + " ms exceeds half of the TTL of "
                    + ttlMs + " ms; lower the margin or raise the TTL");
        }
        return marginMs < 0 ? ttlMs / 10 : marginMs;
    }

    private LockOptions with(String field, Object value) {
        Map<String, Object> changed = new HashMap<>(fields);
        changed.put(field, Objects.requireNonNull(value, field));
        return new LockOptions(changed, maxWaitMs, marginMs, interrupts);
    }
}
