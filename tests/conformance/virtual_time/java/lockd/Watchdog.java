// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.function.LongSupplier;

/** Replaces the package's class with timers in virtual time. */
final class Watchdog {
    static final Watchdog DEADLINES = new Watchdog();
    static final Watchdog RECOVERY = DEADLINES;

    final class Alarm {
        private LongSupplier action;

        Alarm(LongSupplier action) {
            this.action = action;
        }

        void set(long atMs) {
            if (atMs != Long.MAX_VALUE) {
                Threads.after(atMs - Time.now(), () -> set(action.getAsLong()));
            }
        }

        void cancel() {
            action = () -> Long.MAX_VALUE;
        }
    }
}
