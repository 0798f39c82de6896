// SPDX-License-Identifier: Apache-2.0
package lockd;

/**
 * Adapts the number of a new client's unanswered acquires to the response times. Clients that start together would
 * otherwise repeat thousands of overdue requests, and open a connection for each.
 */
final class GradualStart extends Window {
    private static final long DURATION_MS = 30_000; // from the first acquire
    private static final long TURN_MS = 5000; // an unanswered acquire then makes room for another
    private static final long PROMPT_MS = 100;
    private static final long SLOW_MS = 400;
    private static final int SMALL_BURST = 8;
    private static final int WAITING_PER_SLOT = 32; // a large burst must progress even if no response is prompt

    private long endMs = Time.FOREVER_MS;
    private long fastestMs = Time.FOREVER_MS;

    GradualStart() {
        super(1);
    }

    /** Runs the action when the slot has its turn. A call that could run out of time here does not wait. */
    void enter(Slot turn, long callEndMs, Runnable action) {
        endMs = Math.min(endMs, Time.now() + DURATION_MS);
        if (Time.now() >= endMs || callEndMs - Time.now() < DURATION_MS + TURN_MS) {
            action.run();
            return;
        }
        turn.enter(() -> {
            turn.expireAfter(TURN_MS);
            action.run();
        });
    }

    void noteResponse(long tookMs) {
        boolean isFirst = fastestMs == Time.FOREVER_MS;
        if (isFirst && waiting.size() < SMALL_BURST) {
            size += waiting.size(); // so far, these calls would have waited for the connection
        } else if (tookMs < PROMPT_MS || Math.abs(tookMs - fastestMs) <= tookMs / 10) { // distance, not load
            size++;
        } else if (size > 1) {
            size--;
        } else if (tookMs > SLOW_MS && !waiting.isEmpty()) { // even one at a time is too much
            size--;
            Threads.after(Math.min(2 * tookMs, TURN_MS), () -> {
                size++;
                admit();
            });
        }
        fastestMs = Math.min(fastestMs, tookMs);
    }

    @Override
    boolean hasPlace(int taken) {
        return taken < Math.max(size, waiting.size() / WAITING_PER_SLOT) || Time.now() >= endMs;
    }
}
