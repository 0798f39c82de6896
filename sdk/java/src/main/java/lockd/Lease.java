// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * A lock that this process holds. The lease is renewed in the background until it is released, also after the
 * cancellation signal has fired. A lost lock is never reacquired. Unit tests can use a {@link FakeLease}. With
 * {@link LockOptions#moreNames}, one lease stands for all the locks.
 *
 * <p>A paused process cannot stop in time. The protected resource must therefore check the
 * {@linkplain #token fencing token}.
 */
public abstract class Lease implements AutoCloseable {
    static final long COOLDOWN_MS_MAX = Duration.ofDays(31).toMillis() - 1;

    /** Completes when the release begins. */
    final CompletableFuture<Void> released = new CompletableFuture<>();
    // A dependent action of a future can be lost while the heap is full, so these two have when().
    final CompletableFuture<CancelReason> cancellation = new CompletableFuture<>();
    final CompletableFuture<CancelReason> loss = new CompletableFuture<>();
    /** Orders the signals. The watchdog waits for it, so allocate outside it. */
    final Object mutex = new Object();
    /** Whether a task or a LeaseLock holds the lease, and will release it. */
    volatile boolean scoped;
    /** Set while a task runs under the lease. */
    volatile Interrupts interrupts;

    private final String name;
    private final long token;
    private final List<Runnable> cancellationActions = new ArrayList<>(4);
    private final List<Runnable> lossActions = new ArrayList<>(4);

    static {
        // The JVM allocates when it first runs the code that completes a future with callbacks.
        CompletableFuture<CancelReason> signal = new CompletableFuture<>();
        for (int i = 0; i < 2; i++) {
            CompletableFuture<CancelReason> stage = signal.thenApply(reason -> reason);
            stage.thenRun(() -> { });
            stage.thenAccept(reason -> { });
        }
        signal.complete(CancelReason.LOST);
    }

    Lease(String name, long token) {
        this.name = Objects.requireNonNull(name, "name");
        this.token = token;
    }

    /**
     * Returns the name of the lock. With {@link LockOptions#moreNames}, it is the first argument of the call.
     *
     * @return the name
     */
    public String name() {
        return name;
    }

    /**
     * Returns the fencing token, which is greater than that of every earlier holder. Pass it to the protected resource.
     * Shared holders have a common token, and fencing does not work for semaphores.
     *
     * @return an unsigned number; see {@link Long#toUnsignedString(long)} and {@link Long#compareUnsigned}
     */
    public long token() {
        return token;
    }

    /**
     * Returns the fencing token of each lock, including those of {@link LockOptions#moreNames}.
     *
     * @return an unmodifiable map from names to tokens
     */
    public Map<String, Long> tokens() {
        return Map.of(name(), token());
    }

    /**
     * Returns whether the lock may still be used. This reads the clock, so it is also correct directly after a pause of
     * the process. A recalled lock is valid. Once the result is false, it stays false.
     *
     * @return false if the lease was lost, revoked or released, or if less than its safety margin remains
     */
    public boolean isValid() {
        return !loss.isDone();
    }

    /**
     * Returns whether the cancellation signal has fired. Like {@link #isValid}, this reads the clock. Under
     * {@link LockdClient#withLock}, it also notices that the application has interrupted the task's thread.
     *
     * @return true if the holder must finish its work
     */
    public boolean isCancelled() {
        boolean valid = isValid();
        Interrupts ofTask = interrupts;
        if (ofTask != null) {
            ofTask.update();
        }
        return !valid || cancellation.isDone();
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
     * Changes the value of an exclusive lock. The fencing token stays the same, and observers see the new value.
     *
     * @param value the new value
     * @throws LockLostException if the lease is no longer valid
     * @throws LockdException if the value is invalid, or was not confirmed within 10 s and may have been set
     * @throws InterruptedException if the thread is interrupted; the value may have been set
     */
    public abstract void setValue(String value) throws LockdException, InterruptedException;

    /**
     * Releases the lock and starts a cooldown, during which the lock is not granted. Only the first release of a lease
     * has an effect. An interrupt does not abort the call.
     *
     * <p>An unconfirmed release is repeated in the background until the cluster answers, the client is closed, or the
     * longest of a minute, the TTL and the cooldown has passed.
     *
     * @param cooldown under 31 days; zero for none, even with {@link LockOptions#oncePer}
     * @throws LockLostException if the lock was lost or revoked before the release
     * @throws LockdException with the status {@code DEADLINE} if the cluster has not confirmed the release within 3 s;
     *     or with {@code MISUSE} if the cooldown is invalid, in which case the lock stays held
     */
    public abstract void release(Duration cooldown) throws LockdException;

    /**
     * Releases the lock like {@link #release}, but reports no failure. It waits up to 3 s for the confirmation, or
     * 0.5 s after a loss. The cooldown is the rest of the period of {@link LockOptions#oncePer}, if that is set.
     */
    @Override
    public abstract void close();

    @Override
    public String toString() {
        return "Lease[name=" + name + ", token=" + Long.toUnsignedString(token) + "]";
    }

    /** Fires the cancellation signal, and the loss signal too if the lease {@code ends}. It allocates nothing. */
    final void signal(CancelReason reason, boolean ends) {
        synchronized (mutex) {
            if (ends) {
                loss.complete(reason); // first, so that the actions of both signals see the loss
            }
            cancellation.complete(reason);
            while (ends && !lossActions.isEmpty()) {
                lossActions.remove(lossActions.size() - 1).run();
            }
            while (!cancellationActions.isEmpty()) {
                cancellationActions.remove(cancellationActions.size() - 1).run();
            }
        }
    }

    /** Runs an action once, when one of the two signals has fired. It must neither block nor allocate. */
    final void when(CompletableFuture<CancelReason> signal, Runnable action) {
        synchronized (mutex) {
            if (signal.isDone()) {
                action.run();
            } else {
                (signal == loss ? lossActions : cancellationActions).add(action);
            }
        }
    }

    /** Lets the lease expire unless it is released. */
    void stopRenewing() {
    }

    /** Returns whether the lease has ended for any reason but its release. */
    boolean isLost() {
        return !isValid() && loss.getNow(CancelReason.CANCELLED) != CancelReason.CANCELLED;
    }

    /** Returns the exception for a lease that is no longer valid. */
    LockLostException lossException(Throwable cause) {
        CancelReason reason = loss.getNow(CancelReason.LOST);
        // A switch would initialize a class, which stays unusable if the heap is full at that time.
        String verb = reason == CancelReason.REVOKED ? "revoked" : reason == CancelReason.LOST ? "lost" : "released";
        return new LockLostException(reason, "the lock " + name + " was " + verb, cause, name, false);
    }

    /** The gateway's check would come too late: the lease would be neither released nor renewed. */
    final long cooldownMs(Duration cooldown) throws LockdException {
        long ms = Time.millis(cooldown);
        if (cooldown.isNegative() || ms > COOLDOWN_MS_MAX) {
            throw new LockdException("MISUSE", "cannot release " + name + ": the cooldown " + cooldown
                    + " is invalid; use zero or more, and less than 31 days", null, name, false);
        }
        return ms;
    }

    private CompletableFuture<CancelReason> publish(CompletableFuture<CancelReason> signal) {
        isCancelled(); // fires a signal that is overdue
        if (signal.isDone()) {
            return signal.copy();
        }
        CompletableFuture<CancelReason> copy = new CompletableFuture<>();
        when(signal, new Delivery(Watchdog.CALLBACKS, () -> copy.complete(signal.join())));
        return copy;
    }
}
