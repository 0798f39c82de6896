// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A reentrant distributed lock, from {@link LockdClient#reentrantLock}. It belongs to the thread that has locked it.
 * All instances with the same client, name and mode are the same lock. A thread that holds the name in one mode, such
 * as {@link LockOptions#shared}, cannot lock it in another: a call with a limited wait returns false, and any other
 * throws IllegalStateException.
 *
 * <p>The lease is renewed until the last {@link #unlock}, also after the client was closed. Its signals interrupt
 * nothing, so long work should check {@link #lease}.
 *
 * <p>The methods that lock wrap a {@link LockdException} in an {@link UncheckedIOException}. This includes a
 * {@link LockLostException} if the thread locks again after a loss, and an outage of the cluster in {@link #tryLock()}.
 */
public class LeaseLock implements Lock {
    private final LockdClient client;
    private final String name;
    private final LockOptions options;

    LeaseLock(LockdClient client, String name, LockOptions options) {
        if (!options.moreNames.isEmpty() || options.periodMs > 0) {
            throw new IllegalArgumentException("reentrantLock() cannot be combined with moreNames() or oncePer(); use "
                    + "withLock()");
        }
        this.client = client;
        this.name = Objects.requireNonNull(name, "name");
        this.options = options.failOnCooldown(false);
    }

    /**
     * Returns the current thread's lease, which has the fencing token and the cancellation signal.
     *
     * @return the lease
     * @throws IllegalMonitorStateException if the thread has not locked this lock
     */
    public Lease lease() {
        return hold().lease;
    }

    /** Waits for the lock through any outage. An interrupt sets the thread's flag, and restarts the wait. */
    @Override
    public void lock() {
        lockUninterruptibly(Time.FOREVER_MS);
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        lock(Time.FOREVER_MS);
    }

    @Override
    public boolean tryLock() {
        return lockUninterruptibly(0);
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        return lock(Time.millis(Duration.ofNanos(unit.toNanos(time))));
    }

    /**
     * Undoes one call that has locked. The last one releases the lease like {@link Lease#close}.
     *
     * @throws IllegalMonitorStateException if the thread has not locked this lock; or if the lock was lost or revoked,
     *     in which case the call has still taken effect, and the cause is a {@link LockLostException}
     */
    @Override
    public void unlock() {
        Holds.Hold hold = hold();
        if (--hold.count == 0) {
            client.holds.remove(hold);
            hold.lease.close();
        }
        if (hold.lease.isLost()) {
            LockLostException loss = hold.lease.lossException(null);
            throw (IllegalMonitorStateException) new IllegalMonitorStateException(loss.getMessage()).initCause(loss);
        }
    }

    /**
     * Conditions are not supported.
     *
     * @throws UnsupportedOperationException always
     */
    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("a distributed lock has no conditions");
    }

    @Override
    public String toString() {
        return "LeaseLock[name=" + name + "]";
    }

    private boolean lock(long maxWaitMs) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        Optional<Holds.Hold> held = client.holds.reentrant(name, options);
        try {
            if (held.isEmpty()) {
                client.hold(name, options.maxWait(Duration.ofMillis(maxWaitMs))).count = 1;
            } else if (held.get().lease.isValid()) {
                held.get().count++;
            } else {
                throw held.get().lease.lossException(null);
            }
            return true;
        } catch (LockdException error) {
            if (error instanceof NotAcquiredException && maxWaitMs < Time.FOREVER_MS) {
                return false;
            }
            throw new UncheckedIOException(error.getMessage(), error);
        }
    }

    private boolean lockUninterruptibly(long maxWaitMs) {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return lock(maxWaitMs);
                } catch (InterruptedException deferred) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private Holds.Hold hold() {
        return client.holds.reentrant(name, options).orElseThrow(
                () -> new IllegalMonitorStateException("this thread has not locked " + name));
    }
}
