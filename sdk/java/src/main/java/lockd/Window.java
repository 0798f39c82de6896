// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Limits the unanswered requests of one kind, so that a burst reuses a few connections instead of opening one for each
 * request. The event loop owns it.
 */
final class Window {
    private static final int SIZE = 32;
    /** A request leaves after this time, so that a stalled gateway or Raft group delays others only briefly. */
    private static final long STAY_MS = 250;

    private final Set<Call> waiting = new LinkedHashSet<>();
    private final Set<CompletableFuture<Reply>> admitted = new HashSet<>();
    private int unanswered; // including the overdue attempts, which have left

    /** Starts the call's next attempt as soon as there is room. */
    void add(Call call) {
        waiting.add(call);
        admit();
    }

    void remove(Call call) {
        waiting.remove(call);
    }

    private void admit() {
        while (admitted.size() < SIZE && !waiting.isEmpty()) {
            Call call = waiting.iterator().next();
            waiting.remove(call);
            CompletableFuture<Reply> attempt = call.attempt();
            admitted.add(attempt);
            // If attempts are overdue because this host is overloaded, further handshakes would only add to the load.
            int overdue = ++unanswered - admitted.size();
            Future<?> timer = Threads.after(STAY_MS << overdue / SIZE, () -> leave(attempt));
            attempt.whenCompleteAsync((reply, cancelled) -> {
                unanswered--;
                timer.cancel(false);
                leave(attempt);
            }, Threads.LOOP);
        }
    }

    private void leave(CompletableFuture<Reply> attempt) {
        admitted.remove(attempt);
        admit();
    }
}
