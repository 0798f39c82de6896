// SPDX-License-Identifier: Apache-2.0
import java.io.UncheckedIOException;
import java.util.concurrent.TimeUnit;
import lockd.CancelReason;
import lockd.Lease;
import lockd.LeaseLock;
import lockd.LockLostException;
import lockd.LockOptions;

/** LeaseLock on fake leases. */
final class LockTests {
    private static final LockOptions DEFAULTS = LockOptions.defaults();

    private LockTests() {
    }

    public static void main(String[] arguments) throws Exception {
        Suite.run(LockTests.class);
    }

    static void testInstancesWithOneNameAreOneReentrantLock() throws Exception {
        FakeClient client = new FakeClient();
        LeaseLock lock = client.reentrantLock("a", DEFAULTS);
        lock.lock();
        Suite.check(client.reentrantLock("a", DEFAULTS).tryLock(), "the lock is not reentrant");
        Suite.equal(1, client.granted.size());
        Suite.fails(IllegalStateException.class, "already", () -> client.withLock("a", DEFAULTS, Lease::token));
        lock.unlock();
        Suite.check(lock.lease().isValid(), "the inner unlock has released the lease");
        lock.unlock();
        Suite.check(client.last().cooldown().isPresent(), "the lease was not released");
        Suite.fails(IllegalMonitorStateException.class, "has not locked", lock::unlock);
    }

    static void testOnlyTheOwnerUnlocks() throws Exception {
        LeaseLock lock = new FakeClient().reentrantLock("a", DEFAULTS);
        lock.lock();
        new Suite.Background(() -> Suite.fails(IllegalMonitorStateException.class, "has not", lock::unlock)).get();
        new Suite.Background(() -> Suite.fails(IllegalMonitorStateException.class, "has not", lock::lease)).get();
        lock.unlock();
    }

    static void testEveryUnlockReportsALoss() {
        FakeClient client = new FakeClient();
        LeaseLock lock = client.reentrantLock("a", DEFAULTS);
        lock.lock();
        lock.lock();
        client.last().signal(CancelReason.LOST);
        Suite.fails(UncheckedIOException.class, "was lost", lock::lock);
        for (int i = 0; i < 2; i++) {
            Suite.equal(LockLostException.class,
                    Suite.fails(IllegalMonitorStateException.class, "was lost", lock::unlock).getCause().getClass());
        }
        lock.lock();
        Suite.equal(2L, lock.lease().token());
        client.last().signal(CancelReason.RECALLED);
        lock.unlock();
    }

    static void testOnlyTheInterruptibleMethodsReactToAnInterrupt() {
        LeaseLock lock = new FakeClient().reentrantLock("a", DEFAULTS);
        Thread.currentThread().interrupt();
        lock.lock();
        Suite.check(lock.tryLock(), "an interrupt has ended tryLock()");
        Suite.fails(InterruptedException.class, "", lock::lockInterruptibly);
        Thread.currentThread().interrupt();
        Suite.fails(InterruptedException.class, "", () -> lock.tryLock(1, TimeUnit.DAYS));
    }

    static void testFailureIsNotReportedAsAHeldLock() {
        LeaseLock lock = new FakeClient().reentrantLock("denied", DEFAULTS);
        Suite.fails(UncheckedIOException.class, "no access", lock::tryLock);
    }
}
