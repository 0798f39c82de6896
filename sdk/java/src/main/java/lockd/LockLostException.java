// SPDX-License-Identifier: Apache-2.0
package lockd;

/** The lock was lost or revoked while it was in use. The status is {@code NOT_HOLDER}. */
public final class LockLostException extends LockdException {
    private static final long serialVersionUID = 1;

    /** Why the lease is no longer valid. */
    private final CancelReason reason;

    /**
     * Creates the exception, for example in a unit test.
     *
     * @param reason the result of {@link #reason}
     * @param message the message
     * @param cause the cause, or null
     */
    public LockLostException(CancelReason reason, String message, Throwable cause) {
        this(reason, message, cause, null, false);
    }

    /**
     * Creates the exception for a lock.
     *
     * @param reason the result of {@link #reason}
     * @param message the message
     * @param cause the cause, or null
     * @param lockName the result of {@link #lockName}
     * @param unavailable the result of {@link #isUnavailable}
     */
    public LockLostException(CancelReason reason, String message, Throwable cause, String lockName,
            boolean unavailable) {
        super("NOT_HOLDER", message, cause, lockName, unavailable);
        this.reason = reason;
    }

    /**
     * Returns why the lease is no longer valid.
     *
     * @return the result of {@link Lease#onLoss}
     */
    public CancelReason reason() {
        return reason;
    }
}
