// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Future;

/** A lease that the cluster has granted. The event loop renews it. The inherited mutex protects the mutable fields. */
final class RenewedLease extends Lease {
    private static final long CHANGE_MS_MAX = 10_000;

    private final Gateways gateways;
    private final Releases releases;
    private final long ttlMs;
    private final long marginMs;
    private final Map<String, ?> withdrawal; // for a late copy of the acquire, which would take the lock again; or null

    private long validUntilMs; // the end of the lease, less the safety margin
    private long version;
    private boolean renews = true;
    private Future<?> renewalTimer;
    private Future<?> lossTimer;
    private Call renewal; // in progress, or null
    private Call release; // or null
    private LockdException lossCause; // or null

    private RenewedLease(Gateways gateways, Releases releases, String name, LockOptions options, Grant grant,
            Map<String, ?> withdrawal) {
        super(name, grant.token());
        this.gateways = gateways;
        this.releases = releases;
        this.withdrawal = withdrawal;
        ttlMs = grant.ttlMs();
        marginMs = options.marginMs(ttlMs);
        validUntilMs = grant.endMs() - marginMs;
    }

    static RenewedLease start(Gateways gateways, Releases releases, String name, LockOptions options, Grant grant,
            Map<String, ?> withdrawal) {
        RenewedLease lease = new RenewedLease(gateways, releases, name, options, grant, withdrawal);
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
            if (Time.now() >= validUntilMs) {
                lose(CancelReason.LOST, renewal == null ? null : renewal.failures.last);
            }
            return super.isValid();
        }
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
        boolean confirmed = awaitRelease(cooldownMs(cooldown));
        if (isLost()) {
            throw lossException(null);
        }
        if (!confirmed) {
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
        awaitRelease(0);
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
                        + release.result.join().error().getMessage(), cause);
            }
            if (loss.join() == CancelReason.LOST) {
                return new LockLostException(CancelReason.LOST, "the lock " + name() + " was lost: "
                        + (lossCause == null ? "its lease was not renewed in time" : lossCause.getMessage()), cause);
            }
            return super.lossException(cause);
        }
    }

    void stopRenewing() {
        synchronized (mutex) {
            renews = false;
            renewalTimer.cancel(false);
            if (renewal != null) {
                renewal.cancel();
            }
        }
    }

    /** Starts the release unless it has begun, and returns whether it has ended in time. */
    private boolean awaitRelease(long cooldownMs) {
        boolean wasValid;
        synchronized (mutex) {
            wasValid = isValid();
            if (release == null) {
                signal(CancelReason.CANCELLED, true);
                stopRenewing();
                lossTimer.cancel(false);
                Map<String, Object> fields = identity();
                if (cooldownMs != 0) {
                    fields.put("rest_ms", cooldownMs);
                }
                release = releases.start(fields, Math.max(ttlMs, cooldownMs), withdrawal);
                released.complete(null);
            }
        }
        if (wasValid) {
            return Time.awaitUninterruptibly(Releases.WAIT_MS, release.result);
        }
        Releases.awaitBriefly(release);
        return release.result.isDone();
    }

    /** Only the release reveals a loss since the last renewal. A repeated one may find no lease because of its copy. */
    private boolean wasGoneAtRelease() {
        synchronized (mutex) {
            return release != null && release.result.isDone() && !release.repeated
                    && release.result.join().isConflict("NOT_HOLDER");
        }
    }

    private void scheduleLoss() {
        lossTimer = Threads.after(validUntilMs - Time.now(), () -> {
            synchronized (mutex) {
                if (isValid()) {
                    scheduleLoss();
                }
            }
        });
    }

    /** Renewals continue after a loss. If the lease has survived, the next holder waits while this one is stopping. */
    private void scheduleRenewal() {
        renewalTimer = Threads.after(isValid() ? Math.min(ttlMs / 5, (validUntilMs - Time.now()) / 3) : ttlMs / 5,
                this::renew);
    }

    private void renew() {
        Map<String, Object> fields = identity();
        fields.put("keep_alive", true); // safe because this package never shortens a TTL
        synchronized (mutex) {
            if (renews) {
                renewal = Call.start(gateways, new Request(Request.Kind.RENEW, fields, 0, Request.hedgeMsFor(ttlMs)),
                        Time.FOREVER_MS);
                renewal.result.thenAccept(this::concludeRenewal);
            }
        }
    }

    private void concludeRenewal(Reply reply) {
        synchronized (mutex) {
            apply(reply);
            renewal = null;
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
            lose(CancelReason.REVOKED, reply);
        } else if (reply.isConflict("NOT_HOLDER")) {
            lose(CancelReason.LOST, reply);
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

    private void lose(CancelReason reason, Reply failure) {
        synchronized (mutex) {
            if (!loss.isDone()) {
                lossCause = failure == null ? null : failure.error();
                signal(reason, true);
            }
        }
    }

    private Map<String, Object> identity() {
        return new HashMap<>(Map.of("name", name(), "token", Long.toUnsignedString(token())));
    }
}
