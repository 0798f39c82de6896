// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;

/** A request to lockd has failed. */
public class LockdException extends IOException {
    private static final long serialVersionUID = 1;

    /** A status name from lockd(3). */
    private final String status;

    /**
     * Creates the exception, for example in a unit test.
     *
     * @param status the result of {@link #status}
     * @param message the message
     * @param cause the cause, or null
     */
    public LockdException(String status, String message, Throwable cause) {
        super(message, cause);
        this.status = status;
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
}
