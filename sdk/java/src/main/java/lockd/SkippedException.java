// SPDX-License-Identifier: Apache-2.0
package lockd;

/** A request with {@link LockOptions#oncePer} found the lock held or in a cooldown, so the job has not run. */
public final class SkippedException extends NotAcquiredException {
    private static final long serialVersionUID = 1;

    /**
     * Creates the exception, for example in a unit test.
     *
     * @param status the result of {@link #status}: {@code HELD} or {@code RESTING}
     * @param message the message
     */
    public SkippedException(String status, String message) {
        super(status, message, null);
    }

    /**
     * Creates the exception for a lock.
     *
     * @param status the result of {@link #status}
     * @param message the message
     * @param lockName the result of {@link #lockName}
     */
    public SkippedException(String status, String message, String lockName) {
        super(status, message, null, lockName, false);
    }
}
