// SPDX-License-Identifier: Apache-2.0
import java.io.IOException;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.channels.Pipe;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import lockd.CancelReason;
import lockd.FakeLease;
import lockd.Lease;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdException;
import lockd.NotAcquiredException;

/** withLock() and lead() on fake leases. Suite checks that no test leaves an interrupt behind. */
final class TaskTests {
    private static final LockOptions DEFAULTS = LockOptions.defaults();

    private TaskTests() {
    }

    public static void main(String[] arguments) throws Exception {
        Suite.run(TaskTests.class);
    }

    /** Blocking I/O on a channel removes the hook through which the package learns of an interrupt at once. */
    private static void useChannel() throws IOException {
        Pipe pipe = Pipe.open();
        try (Pipe.SinkChannel sink = pipe.sink()) {
            sink.write(ByteBuffer.allocate(1));
        } finally {
            pipe.source().close();
        }
    }

    private static void awaitInterrupt() {
        Suite.fails(InterruptedException.class, "", Suite::sleepUntilInterrupted);
    }

    static void testTaskRunsOnTheCallingThread() throws Exception {
        FakeClient client = new FakeClient();
        Suite.equal(Thread.currentThread(), client.withLock("a", DEFAULTS, lease -> Thread.currentThread()));
        Suite.equal(Thread.currentThread(), client.lead("a", DEFAULTS, lease -> Thread.currentThread()));
        Suite.equal(Optional.of(Duration.ZERO), client.last().cooldown());
    }

    static void testTaskCanReleaseItsLock() throws Exception {
        FakeClient client = new FakeClient();
        Suite.equal(List.of(true, false), client.lead("a", DEFAULTS, lease -> {
            lease.setValue("done");
            lease.release(Duration.ofSeconds(5));
            return List.of(lease.isCancelled(), Thread.interrupted());
        }));
        Suite.equal(Optional.of(Duration.ofSeconds(5)), client.last().cooldown());
        Suite.equal("done", client.leader("a").orElseThrow().value());
    }

    static void testThreadDoesNotWaitForItself() throws Exception {
        FakeClient client = new FakeClient();
        client.withLock("a", DEFAULTS, lease -> {
            Suite.fails(IllegalStateException.class, "already", () -> client.withLock("a", DEFAULTS, Lease::token));
            Suite.fails(IllegalStateException.class, "already", client.reentrantLock("a", DEFAULTS)::lock);
            return Suite.fails(NotAcquiredException.class, "already",
                    () -> client.withLock("a", DEFAULTS.maxWait(Duration.ofHours(1)), Lease::token));
        });
        Suite.equal(2L, client.withLock("a", DEFAULTS, Lease::token));
    }

    // The package's interrupts

    static void testRecallLeavesNoInterrupt() throws Exception {
        FakeClient client = new FakeClient();
        Suite.equal(true, client.withLock("a", DEFAULTS, lease -> {
            client.last().signal(CancelReason.RECALLED);
            return lease.isCancelled() && Thread.currentThread().isInterrupted();
        }));
        Suite.equal("RECALLED", Suite.fails(LockdException.class, "was recalled",
                () -> client.withLock("a", DEFAULTS, lease -> {
                    client.last().signal(CancelReason.RECALLED);
                    awaitInterrupt();
                    Thread.currentThread().interrupt();
                    throw new IllegalStateException(new InterruptedException());
                })).status());
    }

    static void testSignalAtTheEndOfATaskLeavesNoInterrupt() throws Exception {
        for (int i = 0; i < 300; i++) {
            FakeClient client = new FakeClient();
            client.withLock("a", DEFAULTS, lease -> {
                client.last().signal(CancelReason.RECALLED);
                Thread.yield();
                return null;
            });
            Suite.check(!Thread.interrupted(), "an interrupt has arrived after the task");
        }
    }

    static void testDrainingTaskIsInterruptedAgainByALoss() {
        FakeClient client = new FakeClient();
        Suite.fails(LockLostException.class, "was revoked", () -> client.withLock("a", DEFAULTS, lease -> {
            client.last().signal(CancelReason.RECALLED);
            awaitInterrupt();
            Suite.check(lease.isValid() && lease.isCancelled() && !Thread.interrupted(), "the task cannot drain");
            client.last().signal(CancelReason.REVOKED);
            return Suite.sleepUntilInterrupted();
        }));
    }

    static void testInterruptsCanBeDisabled() {
        FakeClient client = new FakeClient();
        Suite.fails(LockLostException.class, "was lost",
                () -> client.withLock("a", DEFAULTS.interruptOnCancel(false), lease -> {
                    client.last().signal(CancelReason.LOST);
                    Suite.check(lease.isCancelled() && !Thread.interrupted(), "the task was interrupted");
                    return null;
                }));
    }

    static void testBlockedCallbackDelaysNoOtherSignal() throws Exception {
        FakeLease lease = new FakeLease("a", 1);
        CompletableFuture<Void> unblock = new CompletableFuture<>();
        lease.onCancel().cancel(true);
        CompletableFuture<CancelReason> signal = lease.onCancel();
        lease.onCancel().thenRun(unblock::join);
        new Suite.Background(() -> {
            lease.signal(CancelReason.RECALLED);
            return null;
        }).get();
        Suite.equal(CancelReason.RECALLED, Suite.await(signal));
        unblock.complete(null);
    }

    // The application's interrupts

    static void testIsCancelledNoticesTheInterruptFlag() throws Exception {
        Suite.equal(true, new FakeClient().withLock("a", DEFAULTS, lease -> {
            useChannel();
            Suite.interruptFromOutside();
            return lease.isCancelled();
        }));
        Suite.check(Thread.interrupted(), "the application's interrupt was cleared");
    }

    static void testDiscardedInterruptStillCancelsTheTask() throws Exception {
        Suite.equal(CancelReason.CANCELLED, new FakeClient().withLock("a", DEFAULTS, lease -> {
            Suite.interruptFromOutside();
            awaitInterrupt();
            Suite.check(lease.isCancelled() && !Thread.interrupted(), "the task cannot drain");
            return lease.onCancel().join();
        }));
        Suite.check(Thread.interrupted(), "the application's interrupt was not restored");
    }

    static void testInterruptDuringARecallEndsTheLoop() {
        FakeClient client = new FakeClient();
        Suite.fails(InterruptedException.class, "", () -> client.lead("a", DEFAULTS, lease -> {
            Suite.equal(1L, lease.token());
            client.last().signal(CancelReason.RECALLED);
            awaitInterrupt();
            Suite.interruptFromOutside();
            return null;
        }));
    }

    /** The thread can consume an interrupt before the package is told of it, here as late as in the next campaign. */
    static void testLateReportOfAnInterruptEndsTheLoop() {
        FakeClient client = new FakeClient();
        Suite.fails(InterruptedException.class, "", () -> client.lead("a", DEFAULTS, lease -> {
            Suite.equal(1L, lease.token());
            client.onAcquire = () -> {
                Suite.interruptFromOutside();
                Thread.interrupted();
            };
            client.last().signal(CancelReason.RECALLED);
            return Suite.sleepUntilInterrupted();
        }));
        Suite.check(client.last().cooldown().isPresent(), "the second lease was not released");
    }

    static void testInterruptWakesADrainingLeaderAndEndsTheLoop() throws Exception {
        for (int i = 0; i < 100; i++) {
            FakeClient client = new FakeClient();
            CompletableFuture<Thread> draining = new CompletableFuture<>();
            Suite.Background leader = new Suite.Background(() -> client.lead("a", DEFAULTS, lease -> {
                if (draining.isDone()) { // the interrupting thread was delayed for the whole campaign
                    return Suite.await(lease.onCancel());
                }
                client.last().signal(CancelReason.RECALLED);
                awaitInterrupt();
                draining.complete(Thread.currentThread());
                return Suite.sleepUntilInterrupted();
            }));
            Thread thread = Suite.await(draining);
            Suite.eventually("the leader sleeps", () -> thread.getState() == Thread.State.TIMED_WAITING);
            leader.interrupt();
            Suite.fails(InterruptedException.class, "", leader::get);
        }
    }

    // Socket I/O

    static void testRecallInterruptsASocketOnlyOnAVirtualThread() throws Exception {
        FakeClient client = new FakeClient();
        Suite.fails(SocketException.class, "own failure", () -> client.lead("a", DEFAULTS, lease -> {
            try (VirtualThreads.Connection connection = new VirtualThreads.Connection()) {
                if (lease.token() == 1) {
                    client.last().signal(CancelReason.RECALLED);
                    if (lease.isCancelled() && VirtualThreads.ENABLED) {
                        return connection.read(Suite.PATIENCE_S * 1000);
                    }
                }
            }
            throw new SocketException("own failure");
        }));
        Suite.equal(VirtualThreads.ENABLED ? 2 : 1, client.granted.size());
    }

    // Nested tasks

    static void testInnerRecallDoesNotCancelTheOuterTask() throws Exception {
        FakeClient client = new FakeClient();
        Suite.equal(false, client.withLock("outer", DEFAULTS, outer -> client.withLock("inner", DEFAULTS, inner -> {
            client.last().signal(CancelReason.RECALLED);
            Suite.check(inner.isCancelled(), "the inner task is not cancelled");
            return outer.isCancelled();
        }) || outer.isCancelled()));
    }

    static void testOuterRecallEndsAnInnerLeader() {
        FakeClient client = new FakeClient();
        Suite.fails(LockdException.class, "outer was interrupted, because the lock was recalled",
                () -> client.withLock("outer", DEFAULTS, outer -> client.lead("inner", DEFAULTS, inner -> {
                    useChannel();
                    client.granted.get(0).signal(CancelReason.RECALLED);
                    awaitInterrupt();
                    Suite.check(inner.isCancelled(), "the inner task is not cancelled");
                    return null;
                })));
    }

    // The leader loop and closing

    static void testLeaderCampaignsAgainOnlyAfterACancellation() {
        FakeClient client = new FakeClient();
        Suite.fails(IOException.class, "own failure", () -> client.lead("a", DEFAULTS, lease -> {
            client.last().signal(CancelReason.RECALLED);
            Exception interrupt = Suite.fails(InterruptedException.class, "", Suite::sleepUntilInterrupted);
            throw lease.token() == 1 ? new IllegalStateException(interrupt) : new IOException("own failure");
        }));
        Suite.equal(List.of(true, true), client.granted.stream().map(lease -> lease.cooldown().isPresent()).toList());
    }

    static void testCloseCancelsTasks() throws Exception {
        FakeClient client = new FakeClient();
        Suite.fails(LockdException.class, "closed", () -> client.withLock("a", DEFAULTS, lease -> {
            client.close();
            Suite.check(lease.isValid(), "close() has released the lock");
            return Suite.sleepUntilInterrupted();
        }));
        Suite.equal(null, client.lead("a", DEFAULTS, Lease::token));
    }
}
