// SPDX-License-Identifier: Apache-2.0
package lockd;

/**
 * The interrupts of a thread while it runs a task. The lease's signals interrupt the thread, and any other interrupt
 * fires the cancellation signal. After the task, the flag is set only if there was such another interrupt.
 *
 * <p>Tasks can be nested. The interrupt for a task cancels those within it, and does not affect those around it.
 */
final class Interrupts {
    private static final ThreadLocal<Interrupts> INNERMOST = new ThreadLocal<>();

    private final Thread thread = Thread.currentThread();
    private final Interrupts outer = INNERMOST.get();
    /** Shared by nested tasks. It is held while this package interrupts the thread, which identifies the sender. */
    private final Object mutex = outer == null ? new Object() : outer.mutex;
    private final InterruptHook hook = outer == null ? new InterruptHook(this::onInterrupt) : outer.hook;
    private final Lease lease;
    private final boolean sends;

    // The hook must not take the mutex, because Thread.interrupt() holds a lock of its own while it runs the hook.
    private volatile Interrupts inner;
    private volatile boolean received;
    private volatile boolean ended;
    private boolean sent;
    private boolean sentForLoss;

    private Interrupts(Lease lease, boolean sends) {
        this.lease = lease;
        this.sends = sends;
    }

    static Interrupts begin(Lease lease, boolean sends) {
        Interrupts interrupts = new Interrupts(lease, sends);
        INNERMOST.set(interrupts);
        if (interrupts.outer != null) {
            interrupts.outer.inner = interrupts;
        }
        lease.interrupts = interrupts;
        interrupts.update();
        lease.cancellation.thenRun(interrupts::updateSoon);
        lease.loss.thenRun(interrupts::updateSoon);
        return interrupts;
    }

    /** Notices an interrupt that the hook has missed, and sends one that is due. Any thread may call this. */
    void update() {
        synchronized (mutex) {
            if (ended) {
                return;
            }
            if (Thread.currentThread() == thread) {
                hook.install();
            }
            receiveFlag();
            // A loss after an earlier signal interrupts the task again. The task's own release does not interrupt it.
            boolean lost = lease.loss.getNow(CancelReason.CANCELLED) != CancelReason.CANCELLED;
            if (sends && (lost ? !sentForLoss
                    : lease.cancellation.isDone() && !lease.loss.isDone() && !sent && !received)) {
                sent = true;
                sentForLoss = lost;
                if (inner != null) {
                    inner.receive();
                }
                thread.interrupt();
            }
        }
    }

    void end() {
        synchronized (mutex) {
            receiveFlag();
            ended = true;
            if (sent) {
                Thread.interrupted();
            }
            // Both calls wait for a hook that is running, so `received` covers an interrupt that was just cleared.
            if (outer == null) {
                hook.remove();
                INNERMOST.remove();
            } else {
                hook.install();
                outer.inner = null;
                INNERMOST.set(outer);
            }
            if (received) {
                thread.interrupt();
            }
        }
        lease.interrupts = null;
    }

    /** An interrupt closes the channel that the thread is using, which can block. It therefore needs a worker. */
    private void updateSoon() {
        if (!ended) {
            Threads.WORKERS.execute(this::update);
        }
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
        return sent || inner != null && inner.hasSent();
    }

    private void receive() {
        for (Interrupts task = this; task != null; task = task.inner) {
            task.received = true;
            task.lease.signal(CancelReason.CANCELLED, false);
        }
    }
}
