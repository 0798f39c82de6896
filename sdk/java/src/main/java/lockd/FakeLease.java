// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/** A lease for unit tests. It needs no server, protects nothing, and is valid until it is released or signalled. */
public class FakeLease extends Lease {
    private volatile String value = "";
    private volatile Duration cooldown; // null until the release

    /**
     * Creates a valid lease.
     *
     * @param name the name of the lock
     * @param token the fencing token
     */
    public FakeLease(String name, long token) {
        super(name, token);
    }

    /**
     * Fires the cancellation signal. {@code LOST} and {@code REVOKED} also make the lease invalid.
     *
     * @param reason the reason
     */
    public void signal(CancelReason reason) {
        signal(Objects.requireNonNull(reason, "reason"), reason == CancelReason.LOST || reason == CancelReason.REVOKED);
    }

    /**
     * Returns the argument of the last call of {@link #setValue}.
     *
     * @return the value, or an empty string
     */
    public String value() {
        return value;
    }

    /**
     * Returns the cooldown with which the lease was released.
     *
     * @return zero for a release without a cooldown, or nothing before the release
     */
    public Optional<Duration> cooldown() {
        return Optional.ofNullable(cooldown);
    }

    @Override
    public void setValue(String newValue) throws LockdException, InterruptedException {
        if (!isValid()) {
            throw lossException(null);
        }
        value = Objects.requireNonNull(newValue, "value");
    }

    @Override
    public void release(Duration newCooldown) throws LockdException {
        end(Duration.ofMillis(cooldownMs(newCooldown)));
        if (isLost()) {
            throw lossException(null);
        }
    }

    @Override
    public void close() {
        end(Duration.ZERO);
    }

    private void end(Duration newCooldown) {
        synchronized (mutex) {
            cooldown = cooldown == null ? newCooldown : cooldown;
            signal(CancelReason.CANCELLED, true);
            released.complete(null);
        }
    }
}
