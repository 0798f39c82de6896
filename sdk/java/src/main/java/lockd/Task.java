// SPDX-License-Identifier: Apache-2.0
package lockd;

/**
 * Code that runs while a lock is held.
 *
 * @param <T> the type of the result
 * @param <E> the checked exception that the code throws
 */
@FunctionalInterface
public interface Task<T, E extends Exception> {
    /**
     * Does the work, and ends promptly after an interrupt or when {@link Lease#isCancelled} is true.
     *
     * @param lease provides the fencing token and the cancellation signal
     * @return the result, which may be null
     * @throws E if the work fails
     * @throws LockdException if a call to lockd fails
     * @throws InterruptedException if the work was cancelled
     */
    T run(Lease lease) throws E, LockdException, InterruptedException;
}
