// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * An exclusive lock that this process holds. A background thread renews the lease until it is released, also after the
 * cancellation signal has fired. A lost lock is never reacquired.
 *
 * <p>A paused process cannot stop in time, and Java's monotonic clock does not advance while the machine is suspended.
 * The protected resource must therefore check the {@linkplain #token fencing token}.
 */
public final class Lease implements AutoCloseable {
    private static final long CHANGE_MS_MAX = 10_000;

    /** Completes when the release begins. */
    final CompletableFuture<Void> released = new CompletableFuture<>();
    // Only this package's non-blocking actions depend on these two futures directly.
    final CompletableFuture<CancelReason> cancellation = new CompletableFuture<>();
    final CompletableFuture<CancelReason> loss = new CompletableFuture<>();

    private final Gateways gateways;
    private final Releases releases;
    private final String name;
    private final long token;
    private final long ttlMs;
    private final long marginMs;

    private final Object mutex = new Object(); // protects the fields below, and orders the signals
    private long validUntilMs; // the end of the lease, less the safety margin
    private long version;
    private LockdException renewalError; // of the last renewal, or null
    private CompletableFuture<Reply> release;

    Lease(Gateways gateways, Releases releases, String name, LockOptions options, Grant grant) {
        this.gateways = gateways;
        this.releases = releases;
        this.name = name;
        token = grant.token();
        ttlMs = grant.ttlMs();
        marginMs = options.marginMs(ttlMs);
        validUntilMs = grant.endMs() - marginMs;
        extend(grant);
    }

    /**
     * Returns the name of the lock.
     *
     * @return the name
     */
    public String name() {
        return name;
    }

    /**
     * Returns the fencing token, which is greater than that of every earlier holder. Pass it to the protected resource.
     *
     * @return an unsigned number; see {@link Long#toUnsignedString(long)} and {@link Long#compareUnsigned}
     */
    public long token() {
        return token;
    }

    /**
     * Returns whether the lock may still be used. This reads the clock, so it is also correct directly after a pause of
     * the process. A recalled lock is valid. Once the result is false, it stays false.
     *
     * @return false if the lease was lost, revoked or released, or if less than its safety margin remains
     */
    public boolean isValid() {
        synchronized (mutex) {
            if (Time.now() >= validUntilMs) {
                lose(CancelReason.LOST);
            }
            return !loss.isDone();
        }
    }

    /**
     * Returns whether the cancellation signal has fired. Like {@link #isValid}, this reads the clock.
     *
     * @return true if the holder must finish its work
     */
    public boolean isCancelled() {
        return !isValid() || cancellation.isDone();
    }

    /**
     * Returns the cancellation signal. It fires once, for the first reason. Its callbacks may block.
     *
     * @return a new future; completing or cancelling it does not affect the lease
     */
    public CompletableFuture<CancelReason> onCancel() {
        return publish(cancellation);
    }

    /**
     * Returns the signal that fires when {@link #isValid} becomes false. A holder that drains after a recall must stop
     * then. The reason is {@code LOST} or {@code REVOKED}, or {@code CANCELLED} after a release.
     *
     * @return a new future; completing or cancelling it does not affect the lease
     */
    public CompletableFuture<CancelReason> onLoss() {
        return publish(loss);
    }

    /**
     * Changes the lock's value. The fencing token stays the same, and observers see the new value.
     *
     * @param value the new value
     * @throws LockLostException if the lease is no longer valid
     * @throws LockdException if the value is invalid, or was not confirmed within 10 s and may have been set
     * @throws InterruptedException if the thread is interrupted; the value may have been set
     */
    public void setValue(String value) throws LockdException, InterruptedException {
        Gateways.Attempts attempts = gateways.attempts(loss);
        long untilMs = Time.now() + CHANGE_MS_MAX;
        while (isValid()) {
            Map<String, Object> change = identity();
            synchronized (mutex) {
                change.putAll(Map.of("value", value, "ttl_version", version));
            }
            Reply reply = renew(attempts, change, Math.min(attempts.patienceMs(), untilMs - Time.now()));
            if (reply.code() == Reply.OK) {
                return;
            }
            boolean outdated = reply.isConflict("MISMATCH");
            if (isValid() && (!outdated && attempts.isPermanent(reply) || Time.now() >= untilMs)) {
                throw reply.toException("change the value of " + name);
            }
            if (outdated) {
                renew(attempts, identity(), attempts.patienceMs()); // learns the current version
            }
            attempts.backOff(untilMs - Time.now());
        }
        throw lossException(null);
    }

    /**
     * Releases the lock and starts a cooldown, during which the lock is not granted. Only the first release of a lease
     * has an effect. An interrupt does not abort the call.
     *
     * @param cooldown under 31 days; zero for none
     * @throws LockLostException if the cluster reports that the lease had already ended
     * @throws LockdException if the cluster has not confirmed the release within 3 s, which then continues in the
     *     background; or if the cooldown is invalid, in which case the lock is released without one
     */
    public void release(Duration cooldown) throws LockdException {
        CompletableFuture<Reply> result = startRelease(Time.millis(cooldown));
        if (!Time.awaitUninterruptibly(Releases.WAIT_MS, result)) {
            throw new LockdException("DEADLINE", "the release of " + name + " is not confirmed yet; it continues in "
                    + "the background until the lease expires or the client is closed", null);
        }
        Reply reply = result.join();
        if (wasGoneAtRelease()) {
            throw lossException(null);
        }
        if (reply.error() != null) {
            throw reply.toException("release " + name);
        }
    }

    /**
     * Releases the lock, and waits up to 3 s for the confirmation. During an outage, the release continues in the
     * background until the lease expires or the client is closed. An interrupt does not abort the call. Unlike
     * {@link #release}, this does not report that the lease had already ended.
     */
    @Override
    public void close() {
        if (isValid()) {
            Time.awaitUninterruptibly(Releases.WAIT_MS, startRelease(0));
        } else {
            releases.awaitBriefly(startRelease(0));
        }
    }

    @Override
    public String toString() {
        return "Lease[name=" + name + ", token=" + Long.toUnsignedString(token) + "]";
    }

    CompletableFuture<Reply> startRelease(long cooldownMs) {
        synchronized (mutex) {
            if (release == null) {
                if (isValid()) {
                    lose(CancelReason.CANCELLED);
                }
                Map<String, Object> body = identity();
                if (cooldownMs != 0) {
                    body.put("rest_ms", cooldownMs);
                }
                release = releases.start(body, ttlMs);
                released.complete(null);
            }
            return release;
        }
    }

    /** Returns whether the release has found no lease. Only the release reveals a loss since the last renewal. */
    boolean wasGoneAtRelease() {
        synchronized (mutex) {
            return release != null && release.isDone() && release.join().isConflict("NOT_HOLDER");
        }
    }

    /** Returns the exception for a lease that is no longer valid. */
    LockLostException lossException(Throwable cause) {
        synchronized (mutex) {
            if (loss.join() == CancelReason.CANCELLED && wasGoneAtRelease()) {
                return new LockLostException(CancelReason.LOST,
                        "the lock " + name + " was lost before its release: " + release.join().error().getMessage(),
                        cause);
            }
            String what = switch (loss.join()) {
                case REVOKED -> "was revoked";
                case CANCELLED -> "was released";
                default -> renewalError == null ? "was lost, because its lease was not renewed in time"
                        : "was lost: " + renewalError.getMessage();
            };
            return new LockLostException(loss.join(), "the lock " + name + " " + what, cause);
        }
    }

    /**
     * Renews the lease until it is released or the cluster refuses. This thread is also the timer of the loss signal:
     * none of its waits extends beyond the end of the lease's validity.
     */
    void keepAlive() {
        try {
            boolean renewed = true;
            while (renewed && !Time.await(Math.min(ttlMs / 5, untilLossMs() / 3), released)) {
                renewed = renewPersistently();
            }
        } catch (InterruptedException stopped) {
            Thread.currentThread().interrupt();
        } finally {
            lose(CancelReason.LOST);
        }
    }

    private boolean renewPersistently() throws InterruptedException {
        Gateways.Attempts attempts = gateways.attempts(released);
        Map<String, Object> body = identity();
        body.put("keep_alive", true); // safe because this package never shortens a TTL
        while (!released.isDone()) {
            long timeoutMs = Math.min(Math.min(ttlMs / 5, Gateways.ATTEMPT_MS_MAX), untilLossMs());
            Reply reply = renew(attempts, body, timeoutMs);
            synchronized (mutex) {
                renewalError = loss.isDone() ? renewalError : reply.error();
            }
            if (reply.code() == Reply.OK || reply.isConflict("NOT_HOLDER", "RECALLED")) {
                return reply.code() == Reply.OK;
            }
            // Another gateway may accept the credentials that this one refuses.
            if (!reply.isTransient()) {
                attempts.failed(reply.toException("renew " + name));
            }
            attempts.backOff(Math.min(ttlMs / 50, untilLossMs()));
        }
        return false;
    }

    private Reply renew(Gateways.Attempts attempts, Map<String, Object> body, long timeoutMs)
            throws InterruptedException {
        Reply reply = attempts.post("renew", body, timeoutMs, Grant::of);
        if (reply.code() == Reply.OK) {
            extend(Grant.of(reply));
        } else if (reply.isConflict("RECALLED")) {
            lose(CancelReason.REVOKED);
        } else if (reply.isConflict("NOT_HOLDER")) {
            synchronized (mutex) {
                renewalError = loss.isDone() ? renewalError : reply.error();
                lose(CancelReason.LOST);
            }
        }
        return reply;
    }

    private void extend(Grant grant) {
        synchronized (mutex) {
            if (isValid()) {
                validUntilMs = Math.max(validUntilMs, grant.endMs() - marginMs);
            }
            version = Math.max(version, grant.version());
            if (grant.recalled()) {
                cancellation.complete(CancelReason.RECALLED);
            }
        }
    }

    /** Returns the time until the loss signal is due, and no limit once it has fired. */
    private long untilLossMs() {
        synchronized (mutex) {
            return isValid() ? validUntilMs - Time.now() : Time.FOREVER_MS;
        }
    }

    private void lose(CancelReason reason) {
        synchronized (mutex) {
            loss.complete(reason); // first, so that the actions of both signals see the loss
            cancellation.complete(reason);
        }
    }

    private CompletableFuture<CancelReason> publish(CompletableFuture<CancelReason> signal) {
        isValid(); // fires a signal that is overdue
        return signal.isDone() ? signal.copy() : signal.thenApplyAsync(Function.identity(), gateways.executor);
    }

    private Map<String, Object> identity() {
        return new HashMap<>(Map.of("name", name, "token", Long.toUnsignedString(token)));
    }
}
