// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.InterruptedIOException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileLockInterruptionException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.CancellationException;

/** One run of a task under a lease, on the calling thread. */
final class TaskRun<T, E extends Exception> {
    Lease lease;
    private T result;
    private Throwable failure;
    private CancelReason cancellation; // when the task ended, or null
    private boolean interrupted;
    private boolean ended; // the lease was no longer valid when the task ended
    private boolean lost; // the lease was lost or revoked by then, or the release has revealed a loss

    /** Runs the task and releases the lease. If the application has interrupted the thread, its flag is set. */
    void run(Lease held, Task<T, E> task, Interrupts interrupts) throws InterruptedException {
        lease = held;
        try (held) {
            interrupts.beginTask(lease);
            try {
                result = task.run(lease);
            } catch (Exception | Error error) {
                failure = error;
            } finally {
                interrupted = interrupts.endTask();
            }
            ended = !lease.isValid();
            cancellation = lease.cancellation.getNow(null);
        }
        lost = lease.isLost();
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
            if (isInterruption(error) || (ended || lost) && error instanceof LockLostException) {
                return true;
            }
        }
        return false;
    }

    @SuppressWarnings("unchecked") // The cast has no effect at run time, and Task.run() declares the same exceptions.
    T result() throws E, LockdException, InterruptedException {
        if (lost && hasStoppedCleanly()) {
            throw lease.lossException(failure);
        }
        if (failure == null) {
            return result;
        }
        if (hasStoppedCleanly() && !ended) {
            if (Thread.interrupted()) {
                throw (InterruptedException) new InterruptedException().initCause(failure);
            }
            // The caller was not interrupted, so it must not receive the task's InterruptedException.
            boolean recalled = cancellation == CancelReason.RECALLED;
            throw new LockdException(recalled ? "RECALLED" : "CLOSED", "the task under the lock " + lease.name()
                    + " was interrupted, because " + (recalled ? "the lock was recalled" : "the client was closed"),
                    failure, lease.name(), false);
        }
        if (lost) {
            failure.addSuppressed(lease.lossException(null));
        }
        if (failure instanceof Error error) {
            throw error;
        }
        throw (E) failure;
    }

    private boolean isInterruption(Throwable error) {
        if (error instanceof SocketException) {
            return interrupted && Threads.isVirtual(); // an interrupt closes the socket on which such a thread waits
        }
        return error instanceof InterruptedException || error instanceof CancellationException
                || error instanceof ClosedByInterruptException || error instanceof FileLockInterruptionException
                || error instanceof InterruptedIOException && !(error instanceof SocketTimeoutException);
    }
}
