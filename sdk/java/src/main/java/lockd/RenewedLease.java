// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.LongSupplier;

/** A lease that the cluster has granted. The event loop renews it. The inherited mutex protects the mutable fields. */
final class RenewedLease extends Lease {
    /** As a cooldown: the one that LockOptions.oncePer() asks for, if any. */
    static final long REST_OF_PERIOD = -1;

    private static final long CHANGE_MS_MAX = 10_000;
    private static final long CHECK_INTERVAL_MS = 1000;
    private static final String ENDED_EARLY = "the cluster ended the grant early: ";

    private final Gateways gateways;
    private final Releases releases;
    private final long ttlMs;
    private final long marginMs;
    private final long periodMs; // 0: none
    private final long lockDelayMs;
    private final long grantedMs = Time.now();
    private final String requestId;
    private final boolean shared;
    private final boolean mayArrive; // a late copy of the acquire could take the lock again

    private long validUntilMs; // the end of the lease, less the safety margin
    private long version;
    private long renewalDueMs;
    private boolean renews = true;
    private Future<?> renewalTimer;
    private Future<?> lossTimer;
    private Call renewal; // in progress, or null
    private Call release; // or null
    private long wakeUpMs = Long.MAX_VALUE; // of lossTimer, which is late only if the process is paused
    private long pausedMs; // since the last successful renewal began
    private long pausedBeforeRenewalMs;
    private String lossCause = "";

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
        synchronized (lease.mutex) {
            lease.extend(grant);
            lease.scheduleRenewal();
            lease.scheduleLoss();
        }
        return lease;
    }

    @Override
    public boolean isValid() {
        synchronized (mutex) {
            if (noteRunning() >= validUntilMs && !loss.isDone()) {
                lose(CancelReason.LOST, explainExpiry());
            }
            return super.isValid();
        }
    }

    /** Returns the current time. */
    private long noteRunning() {
        long nowMs = Time.now();
        pausedMs += Math.max(0, nowMs - wakeUpMs);
        wakeUpMs = Math.max(wakeUpMs, nowMs);
        return nowMs;
    }

    private String explainExpiry() {
        if (!renews) {
            return "its lease was not renewed, because the client is closed";
        }
        String text = "its lease was not renewed in time";
        if (pausedMs >= ttlMs / 5) {
            text += String.format(Locale.ROOT, "; this process did not run for %.1f s or longer", pausedMs / 1000.0);
        }
        return renewal == null ? text : text + renewal.failures.explain(pausedMs >= ttlMs / 2);
    }

    @Override
    public void setValue(String value) throws LockdException, InterruptedException {
        long untilMs = Time.now() + CHANGE_MS_MAX;
        while (isValid()) {
            Map<String, Object> change = identity();
            synchronized (mutex) {
                change.putAll(Map.of("value", value, "ttl_version", version));
            }
            Reply reply = change(change, untilMs);
            if (reply.error() == null) {
                return;
            }
            if (reply.isConflict("MISMATCH")) {
                // A renewal has overtaken the change. Another one reports the current version.
                reply = change(identity(), untilMs);
            }
            if (reply.error() != null && isValid()) {
                throw reply.toException("change the value of " + name());
            }
        }
        throw lossException(null);
    }

    @Override
    public void release(Duration cooldown) throws LockdException {
        releaseAll(List.of(this), cooldownMs(cooldown), false);
        if (isLost()) {
            throw lossException(null);
        }
        checkConfirmation();
    }

    /** Throws unless the cluster has answered the release, and has no lease any more. */
    void checkConfirmation() throws LockdException {
        if (!release.result.isDone()) {
            throw new LockdException("DEADLINE", "the release of " + name() + " is not confirmed yet; it continues in "
                    + "the background unless the client is closed", null);
        }
        Reply reply = release.result.join();
        if (reply.error() != null && !reply.isConflict("NOT_HOLDER")) {
            throw reply.toException("release " + name());
        }
    }

    @Override
    public void close() {
        releaseAll(List.of(this), REST_OF_PERIOD, false);
    }

    @Override
    boolean isLost() {
        return super.isLost() || wasGoneAtRelease();
    }

    @Override
    LockLostException lossException(Throwable cause) {
        synchronized (mutex) {
            if (loss.join() == CancelReason.CANCELLED && wasGoneAtRelease()) {
                return new LockLostException(CancelReason.LOST, "the lock " + name() + " was lost before its release: "
                        + ENDED_EARLY + release.result.join().error().getMessage(), cause);
            }
            if (loss.join() == CancelReason.LOST) {
                return new LockLostException(CancelReason.LOST, "the lock " + name() + " was lost: " + lossCause,
                        cause);
            }
            return super.lossException(cause);
        }
    }

    @Override
    void stopRenewing() {
        synchronized (mutex) {
            if (renews) {
                gateways.removeUser();
            }
            renews = false;
            renewalTimer.cancel(false);
            if (renewal != null) {
                renewal.cancel();
            }
        }
    }

    /** Releases the leases at the same time. The wait for the result is short if {@code briefly}, or after a loss. */
    static void releaseAll(List<RenewedLease> leases, long cooldownMs, boolean briefly) {
        boolean wereValid = true;
        long chosenMs = cooldownMs == REST_OF_PERIOD ? defaultCooldownMs(leases) : cooldownMs;
        for (RenewedLease lease : leases) {
            wereValid &= lease.startRelease(chosenMs);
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
                if (lease.periodMs > 0 && lease.lossCause.startsWith(ENDED_EARLY)) {
                    return lease.lockDelayMs;
                }
            }
        }
        return REST_OF_PERIOD;
    }

    /** Starts the release unless it has begun, and returns whether the lease was valid. */
    private boolean startRelease(long cooldownMs) {
        synchronized (mutex) {
            boolean wasValid = isValid();
            if (release == null) {
                signal(CancelReason.CANCELLED, true);
                lossTimer.cancel(false);
                Map<String, Object> fields = identity();
                LongSupplier cooldown = cooldownMs == REST_OF_PERIOD ? this::restOfPeriodMs : () -> cooldownMs;
                if (cooldown.getAsLong() != 0) {
                    fields.put("rest_ms", cooldown);
                }
                release = releases.start(fields, Math.max(ttlMs, cooldown.getAsLong()),
                        mayArrive ? Map.of("name", name(), "request_id", requestId) : null);
                stopRenewing(); // any earlier, a closed client would close the connections that the release needs
                released.complete(null);
            }
            return wasValid;
        }
    }

    private void warnOfUnconfirmedPeriod() {
        if (periodMs > 0 && (!release.result.isDone() || release.result.join().code() == 0)) {
            gateways.errors.warn(new LockdException("DEADLINE", "the cooldown of " + name() + " is not confirmed yet, "
                    + "so another host may run the job again; keep the client open", null));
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
        synchronized (mutex) {
            return release != null && release.result.isDone() && !release.repeated
                    && release.result.join().isConflict("NOT_HOLDER");
        }
    }

    private void scheduleLoss() {
        long nowMs = noteRunning();
        wakeUpMs = Math.min(validUntilMs, nowMs - nowMs % CHECK_INTERVAL_MS + CHECK_INTERVAL_MS);
        lossTimer = Threads.after(wakeUpMs - nowMs, () -> {
            synchronized (mutex) {
                if (isValid()) {
                    scheduleLoss();
                }
            }
        });
    }

    /** Renewals continue after a loss. If the lease has survived, the next holder waits while this one is stopping. */
    private void scheduleRenewal() {
        long nowMs = Time.now();
        long dueMs = nowMs + (isValid() ? Math.min(ttlMs / 5, (validUntilMs - nowMs) / 3) : ttlMs / 5);
        long roundedMs = dueMs - dueMs % Math.max(1, ttlMs / 200); // so that many leases share a batch
        renewalDueMs = roundedMs > nowMs ? roundedMs : dueMs;
        renewalTimer = Threads.after(renewalDueMs - nowMs, this::renew);
    }

    private void renew() {
        Map<String, Object> fields = identity();
        fields.put("keep_alive", true); // safe because this package never shortens a TTL
        synchronized (mutex) {
            if (renews) {
                noteRunning();
                pausedBeforeRenewalMs = pausedMs;
                renewal = Call.startRenewal(gateways,
                        new Request(Request.Kind.RENEW, fields, 0, Request.hedgeMsFor(ttlMs)), validUntilMs);
                renewal.result.thenAccept(this::concludeRenewal);
            }
        }
    }

    private void concludeRenewal(Reply reply) {
        synchronized (mutex) {
            apply(reply);
            renewal = null;
            pausedMs -= reply.error() == null ? pausedBeforeRenewalMs : 0;
            if (reply.error() == null && Time.now() > renewalDueMs + Request.hedgeMsFor(ttlMs)) {
                gateways.admission.noteLateRenewal();
            }
            if (renews && !reply.isConflict("RECALLED", "NOT_HOLDER")) {
                scheduleRenewal();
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
            lose(CancelReason.REVOKED, "");
        } else if (reply.isConflict("NOT_HOLDER") && isValid()) {
            lose(CancelReason.LOST, ENDED_EARLY + reply.error().getMessage());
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
        }
    }

    private void lose(CancelReason reason, String cause) {
        synchronized (mutex) {
            if (!loss.isDone()) {
                lossCause = cause;
                signal(reason, true);
            }
        }
    }

    private Map<String, Object> identity() {
        Map<String, Object> fields = new HashMap<>(Map.of("name", name(), "token", Long.toUnsignedString(token())));
        if (shared) {
            fields.put("request_id", requestId); // the other holders have the same token
        }
        return fields;
    }
}
