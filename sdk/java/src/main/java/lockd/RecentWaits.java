// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;

/**
 * The acquires that were granted during a long poll. Each has left an idle connection, and shows that its lock is
 * contended. One further acquire of that lock can therefore skip the short poll.
 */
final class RecentWaits {
    private static final int COUNT_MAX = 32;
    private static final long AGE_MS_MAX = 1000;
    /** A first poll is a few times as long as the previous wait. It stays short, because it delays a failover. */
    private static final int FIRST_POLL_FACTOR = 4;
    private static final long FIRST_POLL_MS_MAX = 200;

    private final Deque<Wait> waits = new ArrayDeque<>(); // oldest first

    private record Wait(String name, long lengthMs, long endedMs) { }

    synchronized void add(String name, long beganMs) {
        if (waits.size() == COUNT_MAX) {
            waits.removeFirst();
        }
        waits.addLast(new Wait(name, Time.now() - beganMs, Time.now()));
    }

    /** Returns how long the first request of an acquire may wait for the lock. */
    synchronized long takeFirstPollMs(String name) {
        for (Iterator<Wait> each = waits.iterator(); each.hasNext();) {
            Wait wait = each.next();
            if (Time.now() - wait.endedMs() > AGE_MS_MAX) {
                each.remove();
            } else if (wait.name().equals(name)) {
                each.remove();
                long pollMs = Math.min(FIRST_POLL_FACTOR * wait.lengthMs(), FIRST_POLL_MS_MAX);
                return Math.max(pollMs, Request.SHORT_POLL_MS);
            }
        }
        return Request.SHORT_POLL_MS;
    }
}
