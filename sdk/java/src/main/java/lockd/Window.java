// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.Future;

/** Limits the unanswered requests of one kind, and admits further ones in order. The event loop owns it. */
final class Window {
    /** A single request leaves after this time, so that a stalled gateway or Raft group delays others only briefly. */
    private static final long STAY_MS = 250;

    private final int size;
    private final Set<Slot> waiting = new LinkedHashSet<>();
    private int admitted;
    private int overdue; // requests that have left, and are still unanswered
    private boolean admitting; // admit() is running

    private enum State { WAITING, ADMITTED, OVERDUE, ENDED }

    /** The position of one request. */
    final class Slot {
        private State state = State.WAITING;
        private Runnable onAdmission;
        private Future<?> timer; // or null

        /** Runs the action as soon as there is room, which may be at once. */
        void enter(Runnable action) {
            if (hasRoom()) {
                run(action);
            } else {
                onAdmission = action;
                waiting.add(this);
            }
        }

        /** Makes room after the delay, even if the request is unanswered. */
        void expireAfter(long delayMs) {
            timer = Threads.after(delayMs, () -> {
                change(state == State.ENDED ? state : State.OVERDUE);
                admit();
            });
        }

        /** If attempts are overdue because this host is overloaded, further handshakes would only add to the load. */
        void expireWithBackoff() {
            expireAfter(STAY_MS << overdue / size);
        }

        void leave() {
            if (state == State.WAITING) {
                waiting.remove(this);
            } else if (timer != null) {
                timer.cancel(false);
            }
            change(State.ENDED);
            admit();
        }

        private void run(Runnable action) {
            change(State.ADMITTED);
            try {
                action.run();
            } catch (RuntimeException | Error error) {
                change(State.ENDED);
                throw error;
            }
        }

        private void change(State next) {
            count(state, -1);
            count(next, 1);
            state = next;
        }
    }

    Window(int size) {
        this.size = size;
    }

    Slot newSlot() {
        return new Slot();
    }

    boolean hasRoom() {
        return admitted < size && waiting.isEmpty();
    }

    private void count(State state, int difference) {
        if (state == State.ADMITTED) {
            admitted += difference;
        } else if (state == State.OVERDUE) {
            overdue += difference;
        }
    }

    /** Thousands of requests in a row can leave as soon as they are admitted, so this must not recurse. */
    private void admit() {
        if (admitting) {
            return;
        }
        admitting = true;
        try {
            while (admitted < size && !waiting.isEmpty()) {
                Slot slot = waiting.iterator().next();
                waiting.remove(slot);
                slot.run(slot.onAdmission);
            }
        } finally {
            admitting = false;
        }
    }
}
