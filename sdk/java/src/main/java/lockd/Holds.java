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
        int count; // of lock() calls that have not been unlocked; 0 for a task

        private Hold(Lease lease) {
            this.lease = lease;
        }
    }

    Hold add(Lease lease) {
        Hold hold = new Hold(lease);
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

    /** Returns the current thread's hold through a LeaseLock. */
    Optional<Hold> reentrant(String name) {
        return ofThread.get().stream().filter(hold -> hold.count > 0 && hold.lease.name().equals(name)).findAny();
    }

    /** Throws if the current thread would wait for itself. A caller with a limited wait is prepared for a refusal. */
    void rejectSelfDeadlock(String name, LockOptions options) throws NotAcquiredException {
        if (unreleased().stream().anyMatch(lease -> lease.name().equals(name))) {
            String message = "cannot acquire " + name + ": this thread already holds it; only the locks of "
                    + "reentrantLock() can be nested";
            if (options.maxWaitMs == Time.FOREVER_MS) {
                throw new IllegalStateException(message);
            }
            throw new NotAcquiredException("HELD", message, null);
        }
    }
}
