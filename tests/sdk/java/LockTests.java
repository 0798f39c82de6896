// SPDX-License-Identifier: Apache-2.0
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import lockd.CancelReason;
import lockd.Lease;
import lockd.LeaseLock;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.SkippedException;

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

    static void testOnlyTheSameModeIsReentrant() throws Exception {
        List<LockOptions> modes = List.of(DEFAULTS, DEFAULTS.shared(), DEFAULTS.permits(1, 3), DEFAULTS.permits(2, 3));
        FakeClient client = new FakeClient();
        for (LockOptions held : modes) {
            LeaseLock lock = client.reentrantLock("a", held);
            lock.lock();
            for (LockOptions wanted : modes) {
                LeaseLock other = client.reentrantLock("a", wanted.label("other"));
                Suite.equal(wanted == held, other.tryLock());
                if (wanted == held) {
                    other.unlock();
                } else {
                    Suite.fails(IllegalStateException.class, "same mode", other::lock);
                    Suite.fails(IllegalMonitorStateException.class, "has not locked", other::unlock);
                }
                Suite.fails(IllegalStateException.class, "already", () -> client.withLock("a", wanted, Lease::token));
            }
            lock.unlock();
        }
        Suite.equal(modes.size(), client.granted.size());
    }

    static void testThreadCannotWaitForAnyOfItsNames() throws Exception {
        FakeClient client = new FakeClient();
        client.withLock("a", DEFAULTS.moreNames("b"), lease -> {
            Suite.fails(IllegalStateException.class, "acquire b", client.reentrantLock("b", DEFAULTS)::lock);
            Suite.fails(IllegalStateException.class, "acquire a",
                    () -> client.withLock("c", DEFAULTS.moreNames("a"), Lease::token));
            Suite.fails(SkippedException.class, "acquire b",
                    () -> client.withLock("b", DEFAULTS.oncePer(Duration.ofDays(1)), Lease::token));
            return client.withLock("c", DEFAULTS.moreNames("d"), Lease::tokens);
        });
    }

    static void testInvalidKindsAreRejected() {
        FakeClient client = new FakeClient();
        LockOptions daily = DEFAULTS.oncePer(Duration.ofDays(1));
        for (Suite.Action action : List.<Suite.Action>of(() -> DEFAULTS.permits(0, 2), () -> DEFAULTS.permits(3, 2),
                () -> DEFAULTS.shared().permits(1, 2), () -> DEFAULTS.permits(1, 2).shared(), daily::shared,
                () -> DEFAULTS.shared().permits(1, 1), () -> DEFAULTS.permits(1, 1).shared(),
                () -> daily.permits(1, 2), () -> DEFAULTS.oncePer(Duration.ofDays(31)),
                () -> DEFAULTS.oncePer(Duration.ofNanos(-1)), () -> client.reentrantLock("a", daily),
                () -> client.reentrantLock("a", DEFAULTS.moreNames("b")), () -> client.lead("a", daily, Lease::token),
                () -> client.withLock("a", DEFAULTS.moreNames("b", "a"), Lease::token))) {
            Suite.fails(IllegalArgumentException.class, "; ", action);
        }
        Suite.equal(List.of(), client.granted);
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
