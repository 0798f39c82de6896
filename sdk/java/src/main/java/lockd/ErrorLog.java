// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.lang.System.Logger.Level;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Reports the failures that the client handles itself. It has its own thread, because a hook or a log can block. */
final class ErrorLog {
    private static final long INTERVAL_MS = 10_000;
    private static final int BACKLOG_MAX = 4096;

    private final Consumer<? super LockdException> hook; // or null
    private final Executor thread = Threads.pool(1, 1, new LinkedBlockingQueue<>(BACKLOG_MAX), "lockd-errors");
    private final AtomicLong nextFailureMs = new AtomicLong();
    private final AtomicLong nextWaitMs = new AtomicLong();

    ErrorLog(Consumer<? super LockdException> hook) {
        this.hook = hook;
    }

    void report(LockdException error) {
        // A waiter says only once why its wait may be long, so that warning has its own limit.
        AtomicLong nextLogMs = error.status().equals("HELD") ? nextWaitMs : nextFailureMs;
        long dueMs = nextLogMs.get();
        if (hook != null || Time.now() >= dueMs && nextLogMs.compareAndSet(dueMs, Time.now() + INTERVAL_MS)) {
            warn(error);
        }
    }

    /** Reports a failure that the default log must not omit. */
    void warn(LockdException error) {
        if (hook != null) {
            thread.execute(() -> hook.accept(error));
        } else {
            thread.execute(() -> System.getLogger("lockd").log(Level.WARNING, error.getMessage()));
        }
    }
}
