// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The leases that each thread holds through withLock(), lead() or a LeaseLock of one client. */
final class Holds {
    private final ThreadLocal<List<Hold>> ofThread = ThreadLocal.withInitial(ArrayList::new);

    static final class Hold {
        final Lease lease;
        final List<String> names;
        final LockOptions options;
        int count; // of lock() calls that have not been unlocked; 0 for a task

        private Hold(Lease lease, String name, LockOptions options) {
            this.lease = lease;
            this.names = options.namesWith(name);
            this.options = options;
        }
    }

    Hold add(Lease lease, String name, LockOptions options) {
        Hold hold = new Hold(lease, name, options);
        lease.scoped = true;
        ofThread.get().add(hold);
        return hold;
    }

    void remove(Hold hold) {
        ofThread.get().remove(hold);
    }

    /** Returns the leases that only the current thread will release. */
    List<Lease> unreleased() {
        return ofThread.get().stream().map(hold -> hold.lease).filter(lease -> !lease.released.isDone()).toList();
    }

    /** Returns the current thread's hold through a LeaseLock in the same mode. */
    Optional<Hold> reentrant(String name, LockOptions options) {
        return ofThread.get().stream()
                .filter(hold -> hold.count > 0 && hold.lease.name().equals(name) && hold.options.hasModeOf(options))
                .findAny();
    }

    /**
     * Throws if the current thread could wait for itself. That includes a second shared hold or permit, which can queue
     * after a request that waits for the first. A caller with a limited wait is prepared for a refusal.
     */
    void rejectSelfDeadlock(String name, LockOptions options) throws NotAcquiredException {
        for (String wanted : options.namesWith(name)) {
            if (!isHeld(wanted)) {
                continue;
            }
            String message = "cannot acquire " + wanted + ": this thread already holds it; only the locks of "
                    + "reentrantLock() can be nested, and only in the same mode";
            if (options.periodMs > 0) {
                throw new SkippedException("HELD", message, wanted);
            }
            if (options.maxWaitMs == Time.FOREVER_MS) {
                throw new IllegalStateException(message);
            }
            throw new NotAcquiredException("HELD", message, null, wanted, false);
        }
    }

    private boolean isHeld(String name) {
        return ofThread.get().stream().anyMatch(hold -> hold.names.contains(name) && !hold.lease.released.isDone());
    }
}
