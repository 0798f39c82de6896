// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.Future;

/** Limits the unanswered requests or the handshakes of one kind, and admits others in order. For the event loop. */
class Window {
    /** A single request leaves after this time, so that a stalled gateway or Raft group delays others only briefly. */
    static final long STAY_MS = 250;
    private static final long IDLE_MS_MAX = 10_000; // the gateway may have closed older connections

    final Set<Slot> waiting = new LinkedHashSet<>();
    int size;
    long answeredMs; // see noteResult()

    private int admitted;
    private int overdue; // requests that have left, and are still unanswered
    private int idle; // connections, with which a request needs no place for a handshake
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
                admit();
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
        void expireWithBackoff(long stayMs) {
            expireAfter(stayMs << overdue / size);
        }

        boolean isAdmitted() {
            return state == State.ADMITTED;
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
            change(idle > 0 ? State.ENDED : State.ADMITTED);
            idle = Math.max(0, idle - 1);
            try {
                action.run();
            } catch (RuntimeException | Error error) {
                change(State.ENDED);
                throw error;
            }
        }

        private void change(State next) {
            admitted += (next == State.ADMITTED ? 1 : 0) - (state == State.ADMITTED ? 1 : 0);
            overdue += (next == State.OVERDUE ? 1 : 0) - (state == State.OVERDUE ? 1 : 0);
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
        idle = idle > 0 && Time.now() < answeredMs + IDLE_MS_MAX ? idle : 0;
        return (hasPlace(admitted) || idle > 0) && waiting.isEmpty();
    }

    boolean hasPlace(int taken) {
        return taken < size;
    }

    /** An HttpClient hides its connections. Each answer leaves one idle, and a failure may concern all of them. */
    void noteResult(boolean isAnswer) {
        idle = isAnswer ? idle + 1 : 0;
        answeredMs = isAnswer ? Time.now() : answeredMs;
        admit();
    }

    /** Thousands of requests in a row can leave as soon as they are admitted, so this must not recurse. */
    void admit() {
        if (admitting) {
            return;
        }
        admitting = true;
        try {
            while ((hasPlace(admitted) || idle > 0) && !waiting.isEmpty()) {
                Slot slot = waiting.iterator().next();
                waiting.remove(slot);
                slot.run(slot.onAdmission);
            }
        } finally {
            admitting = false;
        }
    }
}
