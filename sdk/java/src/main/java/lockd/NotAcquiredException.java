// SPDX-License-Identifier: Apache-2.0
package lockd;

/**
 * The lock was not acquired within {@link LockOptions#maxWait}. The status is {@code HELD}, {@code RESTING} (the lock
 * has a cooldown) or {@code WAIT_EXPIRED}. If the wait ended during an outage, the cause describes the last failure.
 */
public class NotAcquiredException extends LockdException {
    private static final long serialVersionUID = 1;

    /**
     * Creates the exception, for example in a unit test.
     *
     * @param status the result of {@link #status}
     * @param message the message
     * @param cause the cause, or null
     */
    public NotAcquiredException(String status, String message, Throwable cause) {
        super(status, message, cause);
    }

    /**
     * Creates the exception for a lock.
     *
     * @param status the result of {@link #status}
     * @param message the message
     * @param cause the cause, or null
     * @param lockName the result of {@link #lockName}
     * @param unavailable the result of {@link #isUnavailable}
     */
    public NotAcquiredException(String status, String message, Throwable cause, String lockName, boolean unavailable) {
        super(status, message, cause, lockName, unavailable);
    }
}
