// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.lang.System.Logger.Level;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/** Reports the failures that the client handles itself. It has its own thread, because a hook or a log can block. */
final class ErrorLog {
    private static final long INTERVAL_MS = 10_000;
    private static final int BACKLOG_MAX = 4096;
    /** Control characters, line separators and bidirectional controls. */
    private static final Pattern CONTROLS = Pattern.compile(
            "[\\p{Cc}\\u061c\\u200e\\u200f\\u2028-\\u202e\\u2066-\\u2069]");

    private final Consumer<? super LockdException> hook; // or null
    private final BlockingQueue<Runnable> backlog = new LinkedBlockingQueue<>();
    private final Executor thread = Threads.pool(1, 1, backlog, "lockd-errors");
    private final AtomicLong nextFailureMs = new AtomicLong();
    private final AtomicLong nextWaitMs = new AtomicLong();

    ErrorLog(Consumer<? super LockdException> hook) {
        this.hook = hook;
    }

    void report(LockdException error) {
        // A waiter says only once why its wait may be long, so that warning has its own limit.
        AtomicLong nextLogMs = error.status().equals("HELD") ? nextWaitMs : nextFailureMs;
        long dueMs = nextLogMs.get();
        if (backlog.size() < BACKLOG_MAX && (hook != null
                || Time.now() >= dueMs && nextLogMs.compareAndSet(dueMs, Time.now() + INTERVAL_MS))) {
            try {
                thread.execute(() -> write(error));
            } catch (OutOfMemoryError dropped) {
                // The request must continue.
            }
        }
    }

    /** Reports a failure that no limit may suppress, such as a loss. Without a thread, the report waits for one. */
    void warn(LockdException error) {
        AtomicBoolean written = new AtomicBoolean(); // a submission that fails may still have queued the action
        Runnable action = () -> {
            if (!written.getAndSet(true)) {
                write(error);
            }
        };
        try {
            thread.execute(action);
        } catch (OutOfMemoryError noThread) {
            Watchdog.RECOVERY.new Alarm(
                    () -> Threads.offer(thread, action) ? Watchdog.NEVER : Call.checkAfter(Time.now())).set(0);
        }
    }

    private void write(LockdException error) {
        if (hook != null) {
            hook.accept(error);
        } else {
            System.getLogger("lockd").log(Level.WARNING, printable(error.getMessage()));
        }
    }

    /** Limits the length of text from a peer, and escapes its controls. */
    static String printable(String text) {
        return CONTROLS.matcher(String.format("%.2000s", text))
                .replaceAll(control -> String.format("\\\\u%04x", (int) control.group().charAt(0)));
    }
}
