// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.InterruptedIOException;
import java.net.SocketTimeoutException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileLockInterruptionException;
import java.util.Arrays;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;

/**
 * One run of a task under a lease. The task has its own thread. On the caller's thread, an interrupt that cancels the
 * call could not be told from one that reports a recall, and a leader would campaign again instead of stopping.
 */
final class TaskRun<T, E extends Exception> {
    /** Set on the thread of a task. */
    static final ThreadLocal<Boolean> IN_TASK = ThreadLocal.withInitial(() -> false);

    private static final long EXIT_CHECK_MS = 200;

    private final Lease lease;
    private final CompletableFuture<Void> finished = new CompletableFuture<>();
    // The task's thread sets these fields before it completes `finished`.
    private T result;
    private Throwable failure;
    private CancelReason cancellation; // when the task ended, or null
    private CancelReason loss; // likewise; run() adds a loss that the release reveals

    TaskRun(Lease lease) {
        this.lease = lease;
    }

    /** Runs the task to its end and releases the lease. If the caller is interrupted, its flag is set on return. */
    void run(Task<T, E> task, LockOptions options, CompletableFuture<?> closed) {
        try (lease) {
            Thread thread = new Thread(() -> work(task, options), "lockd-task");
            thread.start();
            try {
                Time.awaitEither(Time.FOREVER_MS, finished, closed);
            } catch (InterruptedException cancelled) {
                Thread.currentThread().interrupt();
            }
            if (!finished.isDone()) {
                lease.cancellation.complete(CancelReason.CANCELLED);
            }
            while (!Time.awaitUninterruptibly(EXIT_CHECK_MS, finished)) {
                if (isExiting(thread)) {
                    cancellation = CancelReason.CANCELLED;
                    failure = new InterruptedException("the task has called System.exit()");
                    return;
                }
            }
        }
        if (loss == null && lease.wasGoneAtRelease()) {
            loss = CancelReason.LOST;
        }
    }

    /** Returns whether the task has ended in reaction to a recall, a revocation or a loss. */
    boolean wasDeposed() {
        return cancellation != null && cancellation != CancelReason.CANCELLED && hasStoppedCleanly();
    }

    /** Returns whether the task has returned, or has thrown an exception that only reports its cancellation. */
    boolean hasStoppedCleanly() {
        if (failure == null) {
            return true;
        }
        Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>()); // causes can form a cycle
        for (Throwable error = failure; cancellation != null && error != null; error = error.getCause()) {
            if (!seen.add(error)) {
                return false;
            }
            if (isInterruption(error) || loss != null && error instanceof LockLostException) {
                return true;
            }
        }
        return false;
    }

    @SuppressWarnings("unchecked") // The cast has no effect at run time, and Task.run() declares the same exceptions.
    T result() throws E, LockdException, InterruptedException {
        boolean lost = loss == CancelReason.LOST || loss == CancelReason.REVOKED;
        if (lost && hasStoppedCleanly()) {
            throw lease.lossException(failure);
        }
        if (failure == null) {
            return result;
        }
        if (hasStoppedCleanly() && loss == null) {
            if (Thread.interrupted()) {
                throw (InterruptedException) new InterruptedException().initCause(failure);
            }
            // The caller was not interrupted, so it must not receive the task's InterruptedException.
            boolean recalled = cancellation == CancelReason.RECALLED;
            throw new LockdException(recalled ? "RECALLED" : "CLOSED", "the task under the lock " + lease.name()
                    + " was interrupted, because " + (recalled ? "the lock was recalled" : "the client was closed"),
                    failure);
        }
        if (lost) {
            failure.addSuppressed(lease.lossException(null));
        }
        if (failure instanceof Error error) {
            throw error;
        }
        throw (E) failure;
    }

    private void work(Task<T, E> task, LockOptions options) {
        try {
            IN_TASK.set(true);
            if (options.interrupts) {
                interruptOnSignals(Thread.currentThread());
            }
            result = task.run(lease);
        } catch (Exception | Error error) {
            failure = error;
        } finally {
            loss = lease.isValid() ? null : lease.loss.join();
            cancellation = lease.cancellation.getNow(null);
            finished.complete(null);
        }
    }

    /** A loss after an earlier signal interrupts the task again. The task's own release does not interrupt it. */
    private void interruptOnSignals(Thread thread) {
        lease.cancellation.thenAccept(first -> {
            if (!lease.loss.isDone() || lease.loss.join() != CancelReason.CANCELLED) {
                thread.interrupt();
            }
            if (first == CancelReason.RECALLED || first == CancelReason.CANCELLED) {
                lease.loss.thenAccept(second -> {
                    if (second != CancelReason.CANCELLED) {
                        thread.interrupt();
                    }
                });
            }
        });
    }

    /** System.exit() never returns and waits for the shutdown hooks, so a hook must not wait for its caller. */
    private static boolean isExiting(Thread thread) {
        return Arrays.stream(thread.getStackTrace()).anyMatch(
                frame -> frame.getClassName().equals(Runtime.class.getName()) && frame.getMethodName().equals("exit"));
    }

    private static boolean isInterruption(Throwable error) {
        return error instanceof InterruptedException || error instanceof CancellationException
                || error instanceof ClosedByInterruptException || error instanceof FileLockInterruptionException
                || error instanceof InterruptedIOException && !(error instanceof SocketTimeoutException);
    }
}
