// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.concurrent.CompletableFuture;

/**
 * The interrupts of a thread during one call of withLock() or lead(), from the start of its first task. The lease's
 * signals interrupt the task, and any other interrupt cancels the call. After a task, the flag is set only if there was
 * such another interrupt.
 *
 * <p>Java does not specify whether the hook runs before or after the thread notices an interrupt. The hook therefore
 * stays installed after a task, and a late report interrupts the release or the next campaign.
 *
 * <p>Calls can be nested. The interrupt for a task cancels the calls within it, and does not affect those around it.
 */
final class Interrupts implements AutoCloseable {
    /** How long a call waits for the hook, after its task may have consumed an interrupt of either origin. */
    private static final long REPORT_MS = 20;
    private static final ThreadLocal<Interrupts> INNERMOST = new ThreadLocal<>();

    private final Thread thread = Thread.currentThread();
    private final Interrupts outer = INNERMOST.get();
    /** Shared by nested calls. It is held while this package interrupts the thread, which identifies the sender. */
    private final Object mutex = outer == null ? new Object() : outer.mutex;
    private final InterruptHook hook = outer == null ? new InterruptHook(this::onInterrupt) : outer.hook;
    private final boolean sends;
    private final Delivery lateReport = new Delivery(Watchdog.INTERRUPTS, this::update);

    // The hook must not take the mutex, because Thread.interrupt() may hold a lock of its own while it runs the hook.
    private final CompletableFuture<Void> received = new CompletableFuture<>();
    private volatile Interrupts inner;
    private volatile Lease lease; // of the running task, or null
    private boolean active;
    private boolean sent; // to the current or last task
    private boolean sentForLoss;

    Interrupts(boolean sends) {
        this.sends = sends;
    }

    void beginTask(Lease held) throws InterruptedException {
        held.when(held.cancellation, prepareUpdate(held));
        held.when(held.loss, prepareUpdate(held));
        synchronized (mutex) {
            active = true;
            sent = false;
            sentForLoss = false;
            INNERMOST.set(this);
            if (outer != null) {
                outer.inner = this;
            }
            lease = held; // before the check, so that a later report fires the signal
            if (received.isDone()) {
                lease = null;
                throw new InterruptedException();
            }
        }
        held.interrupts = this;
        update();
    }

    /** Notices an interrupt that the hook has missed, and sends one that is due. Any thread may call this. */
    void update() {
        synchronized (mutex) {
            if (lease == null) {
                if (active && received.isDone()) {
                    thread.interrupt();
                }
                return;
            }
            if (Thread.currentThread() == thread) {
                hook.install();
            }
            receiveFlag();
            // A loss after an earlier signal interrupts the task again. The task's own release does not interrupt it.
            boolean lost = lease.loss.getNow(CancelReason.CANCELLED) != CancelReason.CANCELLED;
            if (sends && (lost ? !sentForLoss
                    : lease.cancellation.isDone() && !lease.loss.isDone() && !sent && !received.isDone())) {
                sent = true;
                sentForLoss = lost;
                if (inner != null) {
                    inner.receive();
                }
                thread.interrupt();
            }
        }
    }

    /** Returns whether the task was interrupted, by this package or by the application. */
    boolean endTask() {
        synchronized (mutex) {
            hook.install();
            receiveFlag();
            lease.interrupts = null;
            lease = null;
            if (sent) {
                Thread.interrupted();
            }
            update();
            return sent || received.isDone();
        }
    }

    /** Sets the thread's flag if the application has interrupted the call. */
    @Override
    public void close() {
        if (!active) {
            return;
        }
        try {
            if (sent) {
                Time.awaitUninterruptibly(REPORT_MS, received);
            }
        } catch (OutOfMemoryError ignored) {
            // The hook must still be removed.
        }
        synchronized (mutex) {
            if (outer == null) {
                hook.remove();
                INNERMOST.remove();
            } else {
                outer.inner = null;
                INNERMOST.set(outer);
            }
            update();
            active = false;
        }
    }

    private Runnable prepareUpdate(Lease signalled) {
        Delivery delivery = new Delivery(Watchdog.INTERRUPTS, this::update);
        return () -> {
            if (lease == signalled) {
                delivery.run();
            }
        };
    }

    private void onInterrupt() {
        if (!Thread.holdsLock(mutex)) {
            receive();
        }
    }

    private void receiveFlag() {
        if (thread.isInterrupted() && !hasSent()) {
            receive();
        }
    }

    private boolean hasSent() {
        return sent && lease != null || inner != null && inner.hasSent();
    }

    private void receive() {
        for (Interrupts call = this; call != null; call = call.inner) {
            boolean isFirst = call.received.complete(null);
            Lease held = call.lease;
            if (held != null) {
                held.signal(CancelReason.CANCELLED, false);
            } else if (isFirst) {
                call.lateReport.run();
            }
        }
    }
}
