// SPDX-License-Identifier: Apache-2.0
package lockd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The options of an acquire. Instances are immutable, and each method returns a changed copy:
 * {@code LockOptions.defaults().ttl(Duration.ofSeconds(30)).value("10.0.0.1:80")}.
 */
public final class LockOptions {
    private static final LockOptions DEFAULTS =
            new LockOptions(Map.of(), Time.FOREVER_MS, -1, true, List.of(), 0, false);

    final Map<String, Object> fields; // of the request
    final long maxWaitMs;
    final boolean interrupts;
    final List<String> moreNames;
    final long periodMs; // 0: none
    final boolean isCampaign;
    private final long marginMs; // -1: the default

    private LockOptions(Map<String, Object> fields, long maxWaitMs, long marginMs, boolean interrupts,
            List<String> moreNames, long periodMs, boolean isCampaign) {
        this.fields = fields;
        this.maxWaitMs = maxWaitMs;
        this.marginMs = marginMs;
        this.interrupts = interrupts;
        this.moreNames = moreNames;
        this.periodMs = periodMs;
        this.isCampaign = isCampaign;
        if (fields.containsKey("shared") && fields.containsKey("of")) {
            throw new IllegalArgumentException("a lock cannot be both shared and a semaphore; use either shared() or "
                    + "permits()");
        }
        if (periodMs > 0 && !isExclusive()) {
            throw new IllegalArgumentException("oncePer() needs an exclusive lock; remove shared() and permits()");
        }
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
        return new LockOptions(fields, Math.max(0, Time.millis(maxWait)), marginMs, interrupts, moreNames, periodMs,
                isCampaign);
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
     * Sets a text that is shown with the holder. The default names the program, process and host, which lets
     * {@code lockctl why} find deadlocks.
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
        return with("unless_cooldown", fail);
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
        return new LockOptions(fields, maxWaitMs, Time.millis(margin), interrupts, moreNames, periodMs, isCampaign);
    }

    /**
     * Selects whether the cancellation signal interrupts a {@link Task}. Disable this if an interrupt would close a
     * channel that the task needs in order to drain. The task must then check {@link Lease#isCancelled}.
     *
     * @param interrupt true by default
     * @return the changed options
     */
    public LockOptions interruptOnCancel(boolean interrupt) {
        return new LockOptions(fields, maxWaitMs, marginMs, interrupt, moreNames, periodMs, isCampaign);
    }

    /**
     * Holds the lock together with other shared holders. They have the same fencing token.
     *
     * @return the changed options
     * @throws IllegalArgumentException if {@link #permits} or {@link #oncePer} is set
     */
    public LockOptions shared() {
        return with("shared", true);
    }

    /**
     * Acquires permits of a semaphore.
     *
     * @param permits how many to acquire, from 1 to {@code of}
     * @param of how many the semaphore has; all of its holders must use the same number
     * @return the changed options
     * @throws IllegalArgumentException if the numbers are invalid, or if {@link #shared} or {@link #oncePer} is set
     */
    public LockOptions permits(int permits, int of) {
        if (permits < 1 || permits > of) {
            throw new IllegalArgumentException(permits + " of " + of + " permits is invalid; acquire at least one, "
                    + "and no more than the semaphore has");
        }
        return with("of", of).with("permits", permits);
    }

    /**
     * Holds further locks with the same options, all or none. They are acquired in the same order by every caller, and
     * {@link #maxWait} applies to all of them together. The lease is recalled or lost when any of the locks is. An
     * acquire throws IllegalArgumentException if a name is given twice.
     *
     * @param names the names; they replace those of an earlier call
     * @return the changed options
     */
    public LockOptions moreNames(String... names) {
        return new LockOptions(fields, maxWaitMs, marginMs, interrupts, List.of(names), periodMs, isCampaign);
    }

    /**
     * Grants the lock at most once in a period. An acquire throws {@link SkippedException} if the lock is held or has a
     * cooldown, so {@link #failOnCooldown} does not apply, and {@link #maxWait} only extends the 5 s in which the
     * gateways must answer. {@link Lease#close} starts a cooldown for the rest of the period, which is measured from
     * the grant. The cooldown applies to {@link #moreNames} too.
     *
     * @param period under 31 days; zero, the default, sets no period
     * @return the changed options
     * @throws IllegalArgumentException if the period is invalid, or if {@link #shared} or {@link #permits} is set
     */
    public LockOptions oncePer(Duration period) {
        if (period.isNegative() || Time.millis(period) > Lease.COOLDOWN_MS_MAX) {
            throw new IllegalArgumentException("the period " + period + " is invalid; use zero or more, and less than "
                    + "31 days");
        }
        return new LockOptions(fields, maxWaitMs, marginMs, interrupts, moreNames, Time.millis(period), isCampaign);
    }

    /**
     * Returns all names in the order of their bytes in UTF-8. The cluster and all libraries use this order, so two
     * calls cannot deadlock. That of String differs for characters above U+FFFF.
     */
    List<String> namesWith(String name) {
        List<String> names = new ArrayList<>(moreNames);
        names.add(Objects.requireNonNull(name, "name"));
        names.sort(Comparator.comparing(text -> text.getBytes(UTF_8), Arrays::compareUnsigned));
        for (int i = 1; i < names.size(); i++) {
            if (names.get(i).equals(names.get(i - 1))) {
                throw new IllegalArgumentException("the name " + names.get(i) + " is given twice; list each lock once");
            }
        }
        return names;
    }

    /** Returns the mode as a grant names it. A semaphore of size 1 is an exclusive lock. */
    String mode() {
        if (fields.containsKey("shared")) {
            return "shared";
        }
        return (Integer) fields.getOrDefault("of", 1) > 1 ? "semaphore" : "exclusive";
    }

    boolean isExclusive() {
        return mode().equals("exclusive");
    }

    boolean hasModeOf(LockOptions other) {
        return isExclusive() && other.isExclusive() || Stream.of("shared", "permits", "of")
                .allMatch(field -> Objects.equals(fields.get(field), other.fields.get(field)));
    }

    /** Returns a copy of the fields. An exclusive lock has none for its mode. */
    Map<String, Object> requestFields() {
        Map<String, Object> copy = new HashMap<>(fields);
        if (isExclusive()) {
            copy.keySet().removeAll(List.of("permits", "of"));
        }
        return copy;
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

    LockOptions forCampaign() {
        return new LockOptions(fields, Time.FOREVER_MS, marginMs, interrupts, moreNames, periodMs, true)
                .failOnCooldown(false);
    }

    private LockOptions with(String field, Object value) {
        Map<String, Object> changed = new HashMap<>(fields);
        changed.put(field, Objects.requireNonNull(value, field));
        return new LockOptions(changed, maxWaitMs, marginMs, interrupts, moreNames, periodMs, isCampaign);
    }
}
