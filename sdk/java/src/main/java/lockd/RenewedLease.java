// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/**
 * A lease that the cluster has granted. Renewals schedules it, and the watchdog ends it at its deadline. The
 * inherited mutex protects the deadline, the pauses and the cause of a loss.
 */
final class RenewedLease extends Lease {
    /** As a cooldown: the one that LockOptions.oncePer() asks for, if any. */
    static final long REST_OF_PERIOD = -1;

    private static final long CHANGE_MS_MAX = 10_000;
    private static final String ENDED_EARLY = "the cluster ended the grant early: ";

    final long ttlMs;
    volatile long validUntilMs; // the end of the lease, less the safety margin
    volatile long renewalDueMs = Watchdog.NEVER;

    private final Gateways gateways;
    private final Releases releases;
    private final long marginMs;
    private final long periodMs; // 0: none
    private final long lockDelayMs;
    private final long grantedMs = Time.now();
    private final String requestId;
    private final boolean shared;
    private final boolean mayArrive; // a late copy of the acquire could take the lock again
    /** Protects the renewal and the release. It is taken before the mutex. */
    private final Object requests = new Object();
    // These exist in advance, because the heap may be full when they are needed.
    private final List<RenewedLease> alone = List.of(this);
    private final Watchdog.Alarm alarm = Watchdog.DEADLINES.new Alarm(this::checkDeadline);

    private volatile long version;
    private long renewalDelayMs; // by which the event loop has started the latest renewal late
    private volatile boolean renews = true;
    private volatile Call renewal; // in progress, or null
    private Call release; // or null
    private long wakeUpMs = Long.MAX_VALUE; // of the alarm, which is late only if the process is paused
    private long pausedMs; // since the last successful renewal began
    private long pausedBeforeRenewalMs;
    private long renewedMs;
    private String earlyEnd; // the cluster's message if it has ended the grant, or null
    // The state at the expiry, from which the message is built later.
    private boolean expiredClosed;
    private long expiredPausedMs;
    private Reply expiredReply; // or null
    private Throwable expiredFailure; // or null

    private RenewedLease(Gateways gateways, Releases releases, String name, LockOptions options, Grant grant,
            String requestId, boolean mayArrive) {
        super(name, grant.token());
        this.gateways = gateways;
        this.releases = releases;
        this.requestId = requestId;
        this.mayArrive = mayArrive;
        shared = options.fields.containsKey("shared");
        periodMs = options.periodMs;
        lockDelayMs = (Long) options.fields.getOrDefault("delay_ms", 0L);
        ttlMs = grant.ttlMs();
        marginMs = options.marginMs(ttlMs);
        validUntilMs = grant.endMs() - marginMs;
        gateways.addUser();
    }

    static RenewedLease start(Gateways gateways, Releases releases, String name, LockOptions options, Grant grant,
            String requestId, boolean mayArrive) {
        RenewedLease lease = new RenewedLease(gateways, releases, name, options, grant, requestId, mayArrive);
        synchronized (lease.requests) {
            try {
                lease.extend(grant);
                gateways.renewals.add(lease);
                lease.scheduleRenewal(grant.startMs());
                lease.alarm.set(lease.checkDeadline());
            } catch (RuntimeException | Error error) {
                lease.abandon();
                throw error;
            }
        }
        return lease;
    }

    @Override
    public boolean isValid() {
        synchronized (mutex) {
            if (noteRunning(Time.now()) >= validUntilMs && !loss.isDone()) {
                expiredClosed = !renews;
                Call current = renewal;
                expiredReply = current == null ? null : current.failures.mostSpecific;
                expiredFailure = Threads.failedMs >= renewedMs ? Threads.failure : null;
                // The event loop can be starved while the watchdog runs on time.
                long delayMs = current == null ? Time.now() - renewalDueMs : renewalDelayMs;
                expiredPausedMs = Math.max(pausedMs, expiredFailure == null ? delayMs : 0);
                signal(CancelReason.LOST, true);
            }
            return super.isValid();
        }
    }

    private long noteRunning(long nowMs) {
        pausedMs += Math.max(0, nowMs - wakeUpMs);
        wakeUpMs = Math.max(wakeUpMs, nowMs);
        return nowMs;
    }

    /** After a long pause of the process, any request is overdue. */
    private boolean hasExpiredInOutage() {
        return expiredReply != null && expiredReply.error().isUnavailable() && !expiredClosed
                && (expiredReply.code() != 0 || expiredPausedMs < ttlMs / 2);
    }

    private String explainExpiry() {
        if (expiredClosed) {
            return "its lease was not renewed, because the client is closed";
        }
        String text = "its lease was not renewed in time";
        if (expiredPausedMs >= ttlMs / 5) {
            long tenths = (expiredPausedMs + 50) / 100;
            text += "; this process did not run for " + tenths / 10 + "." + tenths % 10 + " s or longer";
        }
        if (expiredFailure != null) {
            text += "; this process had an error: " + expiredFailure;
        }
        return text + Failures.explain(expiredReply, expiredPausedMs >= ttlMs / 2);
    }

    @Override
    public void setValue(String value) throws LockdException, InterruptedException {
        long untilMs = Time.now() + CHANGE_MS_MAX;
        while (isValid()) {
            Map<String, Object> change = identity();
            change.putAll(Map.of("value", value, "ttl_version", version));
            Reply reply = change(change, untilMs);
            if (reply.error() == null) {
                return;
            }
            if (reply.isConflict("MISMATCH")) {
                // A renewal has overtaken the change. Another one reports the current version.
                reply = change(identity(), untilMs);
            }
            if (reply.error() != null && isValid()) {
                throw reply.toException(Request.Kind.CHANGE, name());
            }
        }
        throw lossException(null);
    }

    @Override
    public void release(Duration cooldown) throws LockdException {
        releaseAll(alone, cooldownMs(cooldown), false);
        if (isLost()) {
            throw lossException(null);
        }
        checkConfirmation();
    }

    /** Throws unless the cluster has answered the release, and has no lease any more. */
    void checkConfirmation() throws LockdException {
        if (!release.result.isDone()) {
            throw new LockdException("DEADLINE", "the release of " + name() + " is not confirmed yet; it continues in "
                    + "the background unless the client is closed", null, name(), true);
        }
        Reply reply = release.result.join();
        if (reply.error() != null && !reply.isConflict("NOT_HOLDER")) {
            throw reply.toException(Request.Kind.RELEASE, name());
        }
    }

    @Override
    public void close() {
        releaseAll(alone, REST_OF_PERIOD, false);
    }

    @Override
    boolean isLost() {
        return super.isLost() || wasGoneAtRelease();
    }

    @Override
    LockLostException lossException(Throwable cause) {
        synchronized (requests) {
            if (loss.join() == CancelReason.CANCELLED && wasGoneAtRelease()) {
                return new LockLostException(CancelReason.LOST, "the lock " + name() + " was lost before its release: "
                        + ENDED_EARLY + release.result.join().error().getMessage(), cause, name(), false);
            }
            if (loss.join() == CancelReason.LOST) {
                return new LockLostException(CancelReason.LOST, "the lock " + name() + " was lost: "
                        + (earlyEnd == null ? explainExpiry() : ENDED_EARLY + earlyEnd), cause, name(),
                        hasExpiredInOutage());
            }
            return super.lossException(cause);
        }
    }

    @Override
    void stopRenewing() {
        synchronized (requests) {
            if (!renews) {
                return;
            }
            renews = false;
            gateways.renewals.remove(this);
            try {
                if (renewal != null) {
                    renewal.dropLease();
                }
                gateways.removeUser();
            } catch (OutOfMemoryError ignored) {
                // No further renewal starts, and the caller may have other leases to stop.
            }
        }
    }

    /** Ends the use of the lease. It expires unless its release has started. */
    private void abandon() {
        signal(CancelReason.CANCELLED, true);
        alarm.cancel();
        stopRenewing();
        released.complete(null);
    }

    /** Releases the leases at the same time. The wait for the result is short if {@code briefly}, or after a loss. */
    static void releaseAll(List<RenewedLease> leases, long cooldownMs, boolean briefly) {
        boolean wereValid = true;
        try {
            long chosenMs = cooldownMs == REST_OF_PERIOD ? defaultCooldownMs(leases) : cooldownMs;
            for (RenewedLease lease : leases) {
                wereValid &= lease.startRelease(chosenMs);
            }
        } finally {
            // Any earlier, a closed client would close the connections that the release needs.
            for (int i = 0; i < leases.size(); i++) {
                leases.get(i).abandon();
            }
        }
        CompletableFuture<?> results = CompletableFuture.allOf(
                leases.stream().map(lease -> lease.release.result).toArray(CompletableFuture<?>[]::new));
        if (wereValid && !briefly) {
            Time.awaitUninterruptibly(Releases.WAIT_MS, results);
            if (cooldownMs == REST_OF_PERIOD) {
                leases.forEach(RenewedLease::warnOfUnconfirmedPeriod);
            }
        } else {
            Releases.awaitBriefly(results);
        }
    }

    /** A periodic job that the cluster has ended on one lock must not block the others for the period. */
    private static long defaultCooldownMs(List<RenewedLease> leases) {
        for (RenewedLease lease : leases) {
            synchronized (lease.mutex) {
                if (lease.periodMs > 0 && lease.earlyEnd != null) {
                    return lease.lockDelayMs;
                }
            }
        }
        return REST_OF_PERIOD;
    }

    /** Starts the release unless it has begun, and returns whether the lease was valid. */
    private boolean startRelease(long cooldownMs) {
        synchronized (requests) {
            boolean wasValid = isValid();
            if (release == null) {
                signal(CancelReason.CANCELLED, true);
                Map<String, Object> fields = identity();
                LongSupplier cooldown = cooldownMs == REST_OF_PERIOD ? this::restOfPeriodMs : () -> cooldownMs;
                if (cooldown.getAsLong() != 0) {
                    fields.put("cooldown_ms", cooldown);
                }
                release = releases.start(fields, Math.max(ttlMs, cooldown.getAsLong()),
                        mayArrive ? Map.of("name", name(), "request_id", requestId) : null);
            }
            return wasValid;
        }
    }

    private void warnOfUnconfirmedPeriod() {
        if (periodMs > 0 && (!release.result.isDone() || release.result.join().code() == 0)) {
            gateways.errors.warn(new LockdException("DEADLINE", "the cooldown of " + name() + " is not confirmed yet, "
                    + "so another host may run the job again; keep the client open", null, name(), true));
        }
    }

    /**
     * This is computed for each attempt, so an outage does not extend the period. After the period it is 1 ms. That
     * still dismisses the waiters of {@code lockctl lock --once-per}, which would repeat the job.
     */
    private long restOfPeriodMs() {
        return periodMs == 0 ? 0 : Math.max(1, grantedMs + periodMs - Time.now());
    }

    /** Only the release reveals a loss since the last renewal. A repeated one may find no lease because of its copy. */
    private boolean wasGoneAtRelease() {
        synchronized (requests) {
            return release != null && release.result.isDone() && !release.repeated
                    && release.result.join().isConflict("NOT_HOLDER");
        }
    }

    private long checkDeadline() {
        synchronized (mutex) {
            wakeUpMs = isValid() ? Math.min(validUntilMs, Call.checkAfter(Time.now())) : Watchdog.NEVER;
            return wakeUpMs;
        }
    }

    /** A call that has ended is replaced or removed within the back-off, unless an error has lost that action. */
    boolean awaitsRenewal() {
        Call current = renewal;
        return current == null || Time.now() > current.finishedMs + 2 * Failures.BACKOFF_MS_MIN;
    }

    /** Renewals continue after a loss. If the lease has survived, the next holder waits while this one is stopping. */
    private void scheduleRenewal(long previousMs) {
        long nowMs = Time.now();
        long pauseMs = Math.max(previousMs + ttlMs / 5 - nowMs, 0);
        long dueMs = nowMs + (isValid() ? Math.min(pauseMs, (validUntilMs - nowMs) / 3) : pauseMs);
        long roundedMs = dueMs - dueMs % Math.max(1, ttlMs / 200); // so that many leases share a batch
        renewalDueMs = roundedMs > nowMs ? roundedMs : dueMs;
        gateways.renewals.runBy(renewalDueMs);
    }

    /** This cannot fail, so that the call learns of the end of each of its leases. */
    void beginRenewal(Call call, long nowMs) {
        synchronized (requests) {
            synchronized (mutex) {
                noteRunning(nowMs);
                pausedBeforeRenewalMs = pausedMs;
                renewalDelayMs = renewal == null ? nowMs - renewalDueMs : renewalDelayMs;
            }
            renewal = call;
            if (!renews) {
                call.dropLease();
            }
        }
    }

    /** The reply is that of a single renewal, or of a list in which the lease has the result {@code leaseMs}. */
    void concludeRenewal(Reply reply, long leaseMs) {
        synchronized (requests) {
            if (leaseMs > 0) {
                extend(new Grant(token(), ttlMs, reply.sentMs(), reply.sentMs() + leaseMs, 0, false));
            } else {
                apply(reply);
            }
            renewal = null;
            synchronized (mutex) {
                pausedMs -= reply.error() == null ? pausedBeforeRenewalMs : 0;
            }
            if (reply.error() == null && Time.now() > renewalDueMs + Request.hedgeMsFor(ttlMs)) {
                gateways.admission.noteLateRenewal();
            } else if (reply.error() == null) {
                gateways.spare.keep(ttlMs);
            }
            if (renews && !reply.isConflict("RECALLED", "NOT_HOLDER")) {
                scheduleRenewal(reply.error() == null ? reply.sentMs() : Time.now());
            } else {
                renewalDueMs = Watchdog.NEVER;
            }
        }
    }

    private Reply change(Map<String, Object> fields, long untilMs) throws InterruptedException {
        Reply reply = Call.start(gateways, new Request(Request.Kind.CHANGE, fields, 0, Request.HEDGE_MS_MAX),
                untilMs - Time.now()).await(loss);
        apply(reply);
        return reply;
    }

    private void apply(Reply reply) {
        if (reply.error() == null) {
            extend(Grant.of(reply));
        } else if (reply.isConflict("RECALLED")) {
            lose(CancelReason.REVOKED, null);
        } else if (reply.isConflict("NOT_HOLDER") && isValid()) {
            lose(CancelReason.LOST, reply.error().getMessage());
        }
    }

    private void extend(Grant grant) {
        synchronized (mutex) {
            if (isValid()) {
                validUntilMs = Math.max(validUntilMs, grant.endMs() - marginMs);
            }
            version = Math.max(version, grant.version());
            if (grant.recalled()) {
                signal(CancelReason.RECALLED, false);
            }
            renewedMs = Time.now();
        }
    }

    private void lose(CancelReason reason, String cause) {
        synchronized (mutex) {
            if (!loss.isDone()) {
                earlyEnd = cause;
                signal(reason, true);
            }
        }
    }

    Map<String, Object> identity() {
        Map<String, Object> fields = new HashMap<>(Map.of("name", name(), "token", Long.toUnsignedString(token())));
        if (shared) {
            fields.put("request_id", requestId); // the other holders have the same token
        }
        return fields;
    }
}
