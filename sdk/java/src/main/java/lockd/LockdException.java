// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;

/** A request to lockd has failed. */
public class LockdException extends IOException {
    private static final long serialVersionUID = 1;

    /** A status name from lockd(3). */
    private final String status;
    /** The name of the lock, or null. */
    private final String lockName;
    /** Whether the cause is an outage or a limit. */
    private final boolean unavailable;

    /**
     * Creates the exception, for example in a unit test.
     *
     * @param status the result of {@link #status}
     * @param message the message
     * @param cause the cause, or null
     */
    public LockdException(String status, String message, Throwable cause) {
        this(status, message, cause, null, false);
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
    public LockdException(String status, String message, Throwable cause, String lockName, boolean unavailable) {
        super(message, cause);
        this.status = status;
        this.lockName = lockName;
        this.unavailable = unavailable;
    }

    /**
     * Returns a status name from lockd(3). Examples are {@code DENIED}, {@code MISUSE} if the gateway rejected the
     * request, {@code UNREACHABLE} if no gateway responded, {@code PROTOCOL} if the response did not come from
     * lockd-web, and {@code CLOSED} if the client was closed.
     *
     * @return the status name
     */
    public String status() {
        return status;
    }

    /**
     * Returns the name of the lock or election. With {@link LockOptions#moreNames}, it is the one that has failed.
     *
     * @return the name, or null if the failure concerns no lock, like that of a credential file
     */
    public String lockName() {
        return lockName;
    }

    /**
     * Returns whether the cause is an outage or a limit, and not another holder. This also applies to a wait that has
     * ended, and to a loss.
     *
     * @return true if no gateway could serve the request
     */
    public boolean isUnavailable() {
        return unavailable;
    }
}
