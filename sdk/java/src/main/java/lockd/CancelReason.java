// SPDX-License-Identifier: Apache-2.0
package lockd;

/** The reason why the holder of a lease must stop its work. */
public enum CancelReason {
    /** An operator or {@link LockOptions#maxHold} asks for the lock. It stays valid while the holder drains. */
    RECALLED,
    /** An operator or an access rule has revoked the lease. */
    REVOKED,
    /** The lease has ended, or less than its {@linkplain LockOptions#safetyMargin safety margin} remains. */
    LOST,
    /** The caller was interrupted, the client was closed, or the lease was released. */
    CANCELLED
}
