// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.function.LongSupplier;

/**
 * A timer thread that works while the heap is full and no thread can be started, which the JDK's executors do not. All
 * four threads run while any alarm is set. The monitor of ALL protects their state.
 */
final class Watchdog {
    static final long NEVER = Long.MAX_VALUE;
    /** Its actions neither block nor allocate. In a nearly full heap, an allocation can take seconds. */
    static final Watchdog DEADLINES = new Watchdog("lockd-deadlines");
    /** Its actions pass work to the executors with Threads.offer(). */
    static final Watchdog RECOVERY = new Watchdog("lockd-recovery");
    /** An interrupt closes the channel that the thread is using, which can block. */
    static final Watchdog INTERRUPTS = new Watchdog("lockd-interrupts");
    static final Watchdog CALLBACKS = new Watchdog("lockd-callbacks");

    private static final Watchdog[] ALL = {DEADLINES, RECOVERY, INTERRUPTS, CALLBACKS};
    /** A timed wait does not count system sleep, so this is the longest delay of an alarm after one. */
    private static final long WAIT_MS_MAX = 100;
    private static final long IDLE_MS = 4000;

    private final String name;
    private boolean started;
    private boolean busy; // the thread has taken the list
    private Alarm first;
    private long earliestMs = NEVER;

    /** An action that returns when it is due again, or NEVER. It is also repeated if it throws. */
    final class Alarm {
        private volatile LongSupplier action; // null after cancel()
        private long dueMs;
        private Alarm next;

        Alarm(LongSupplier action) {
            this.action = action;
        }

        /** May be called once. It cannot fail while another alarm is set. */
        void set(long atMs) {
            synchronized (ALL) {
                for (Watchdog watchdog : ALL) {
                    if (!watchdog.started) {
                        Threads.factory(watchdog.name).newThread(watchdog::run).start();
                        watchdog.started = true;
                    }
                }
                if (atMs < earliestMs && !busy) {
                    ALL.notifyAll();
                }
                dueMs = atMs;
                earliestMs = Math.min(earliestMs, atMs);
                next = first;
                first = this;
            }
        }

        void cancel() {
            action = null;
        }

        private long runIfDue(long nowMs) {
            LongSupplier current = action;
            try {
                return current == null ? NEVER : nowMs < dueMs ? dueMs : current.getAsLong();
            } catch (RuntimeException | Error error) {
                return Time.now() + WAIT_MS_MAX;
            }
        }
    }

    private Watchdog(String name) {
        this.name = name;
    }

    private void run() {
        for (Alarm list = takeWhenDue(); list != null; list = takeWhenDue()) {
            for (long nowMs = Time.now(); list != null;) {
                Alarm alarm = list;
                list = alarm.next;
                alarm.next = null;
                long dueMs = alarm.runIfDue(nowMs);
                if (dueMs != NEVER) {
                    alarm.set(dueMs);
                }
            }
        }
    }

    /** Returns all alarms as soon as one is due, or null if the thread must end. */
    private Alarm takeWhenDue() {
        synchronized (ALL) {
            busy = false;
            for (long nowMs = Time.now(), usedMs = nowMs; nowMs < earliestMs; nowMs = Time.now()) {
                for (Watchdog watchdog : ALL) {
                    usedMs = watchdog.busy || watchdog.first != null ? nowMs : usedMs;
                }
                if (nowMs - usedMs >= IDLE_MS) {
                    started = false;
                    return null;
                }
                try {
                    ALL.wait(first == null ? IDLE_MS : Math.min(WAIT_MS_MAX, earliestMs - nowMs));
                } catch (InterruptedException | OutOfMemoryError interrupted) {
                    // The holders still depend on this thread.
                }
            }
            Alarm list = first;
            first = null;
            earliestMs = NEVER;
            busy = true;
            return list;
        }
    }
}
