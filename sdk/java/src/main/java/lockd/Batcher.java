// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.ByteArrayOutputStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Future;

/**
 * Collects the concurrent attempts for one target. The attempts that arrive until one batch is acknowledged form the
 * next. If the cluster commits quickly, so do those that arrive until its first answer. The event loop owns it.
 */
final class Batcher {
    /** From this load on, attempts are batched. */
    private static final int LONE_LOAD_MAX = 32;
    private static final int BACKLOG_LOAD = 1000 * LONE_LOAD_MAX / 2;
    private static final int LINES_MAX = 1000;
    private static final int BYTES_MAX = 128 << 10;
    private static final int LINE_BYTES_MAX = 16 << 10;
    /** How long the next batch waits for an acknowledgement. This doubles for each other unacknowledged batch. */
    private static final long WAIT_MS_MIN = 10;
    private static final long WAIT_MS_MAX = 250;
    /** How long the next batch then waits for the first answer. */
    private static final long COMMIT_WAIT_MS = 5;
    /** Long polls are collected for this time, which bounds the connections that their batches occupy. */
    private static final long GATHER_MS = 200;
    /** After the status 429, no batch is sent for this time. */
    private static final long THROTTLE_PAUSE_MS = 250;
    /** After the status 429 or a failed batch, attempts are batched at any load for this time. */
    private static final long THROTTLE_MS = 2000;
    /** Behind a load balancer, a few failed batches say nothing about the next one. */
    private static final int FAILURES_BEFORE_TRIAL = 8;
    private static final long TRIAL_INTERVAL_MS = 250;

    final Probe probe;
    int load; // of the attempts in flight that could be batched, whether they are or not
    long acknowledgedMs; // when the latest acknowledgement arrived

    private final Target target;
    private final Queue<Attempt> queue = new ArrayDeque<>();
    private final List<Attempt> gathered = new ArrayList<>();
    private Future<?> gatherTimer; // or null
    private long lastSent; // the number of a batch
    private long lastAcknowledged; // likewise; earlier batches may be at a hung gateway, and no longer count
    private Batch awaited; // for which the queue waits, or null
    private Future<?> timer; // leads to sendNext() unless it is null or done
    private boolean commitsQuickly; // the latest first answer came within COMMIT_WAIT_MS
    private long busyUntilMs; // the callers of a recent batch are expected to send more until then
    private long throttledMs = -THROTTLE_MS; // when the latest status 429 arrived
    private boolean failing; // batches keep failing, so some attempts are sent singly as a trial
    private long nextTrialMs;

    Batcher(Target target) {
        this.target = target;
        this.probe = new Probe(target);
    }

    /**
     * The load is low for an acquire that may wait. The waiters of a contended lock would otherwise cause batches of
     * one line, which are slower than single requests. A full window still leads to batches.
     */
    static int loadOf(Request request) {
        return request.waitMs() > 0 ? (LONE_LOAD_MAX - 1) / Descriptors.WINDOW_SIZE + 1 : LONE_LOAD_MAX / 2;
    }

    /** Returns false if the attempt must be sent as a single request. */
    boolean add(Attempt attempt) {
        if (load < LONE_LOAD_MAX && attempt.startedMs >= Math.max(busyUntilMs, throttledMs + THROTTLE_MS)) {
            return false;
        }
        if (!probe.allowsBatches(attempt) || failing && Time.now() >= nextTrialMs) {
            return false;
        }
        byte[] line = attempt.request.toLine();
        if (line.length > LINE_BYTES_MAX) {
            return false;
        }
        attempt.line = line;
        queue.add(attempt);
        if (timer == null || timer.isDone()) {
            sendSoon();
        }
        return true;
    }

    /** Returns false if the long poll cannot be batched. */
    boolean gather(Attempt attempt) {
        Request delayed = attempt.request.waitingAtMost(attempt.request.waitMs() - GATHER_MS);
        byte[] line = delayed.toLine();
        if (!probe.allowsBatches(attempt) || failing || !delayed.isLongPoll() || line.length > LINE_BYTES_MAX) {
            return false;
        }
        attempt.line = line;
        gathered.add(attempt);
        if (gatherTimer == null || gatherTimer.isDone()) {
            gatherTimer = Threads.after(GATHER_MS, this::queueGathered);
        }
        return true;
    }

    private void queueGathered() {
        queue.addAll(gathered);
        gathered.clear();
        if (timer == null || timer.isDone()) {
            sendSoon();
        }
    }

    void noteSingleSent() {
        nextTrialMs = Time.now() + TRIAL_INTERVAL_MS;
    }

    /** Stops the batches if only they fail. In an outage, single requests would fail too, and cost much more. */
    void noteSingle(Reply reply) {
        if (failing && reply.code() != 0) {
            failing = false;
            probe.invalidate();
        } else if (reply.fault() == Reply.Fault.THROTTLED) {
            throttledMs = Time.now();
        }
    }

    boolean hasBacklog() {
        return load > BACKLOG_LOAD;
    }

    void noteAcknowledgement(Batch batch) {
        acknowledgedMs = batch.acknowledgedMs;
        lastAcknowledged = Math.max(lastAcknowledged, batch.number);
        failing = false;
        probe.resetInterval();
    }

    /** Records that a batch has ended without an acknowledgement. */
    void noteFailure(Batch batch, int code, boolean refused) {
        if (code == Reply.TOO_MANY_REQUESTS) {
            throttledMs = Time.now();
        } else if (refused) {
            probe.invalidate();
        } else if (batch.number > lastAcknowledged) {
            busyUntilMs = Time.now() + THROTTLE_MS;
            failing |= batch.number - lastAcknowledged >= FAILURES_BEFORE_TRIAL;
        }
    }

    /** Ends the wait for a batch that was acknowledged or cancelled. After a failure, the wait paces the retries. */
    void proceedAfter(Batch batch) {
        if (batch == awaited) {
            timer.cancel(false);
            if (batch.acknowledged && commitsQuickly && !batch.onlyWaits()) {
                timer = Threads.after(COMMIT_WAIT_MS, this::sendSoon);
            } else {
                sendSoon();
            }
        }
    }

    /** Each batch calls this for every answer, after it has counted it. */
    void noteAnswer(Batch batch) {
        if (batch.attempts.size() > 2) {
            busyUntilMs = batch.progressMs + COMMIT_WAIT_MS;
        }
        if (batch.answers == 1) {
            commitsQuickly = batch.progressMs - batch.acknowledgedMs < COMMIT_WAIT_MS;
        }
        if (batch == awaited) {
            timer.cancel(false);
            sendSoon();
        }
    }

    private void sendSoon() {
        awaited = null;
        timer = Threads.after(Math.max(0, throttledMs + THROTTLE_PAUSE_MS - Time.now()), this::sendNext);
    }

    private void sendNext() {
        List<Attempt> attempts = new ArrayList<>();
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        while (!queue.isEmpty() && attempts.size() < LINES_MAX && body.size() + queue.peek().line.length <= BYTES_MAX) {
            Attempt attempt = queue.remove();
            if (!probe.allowsBatches(attempt)) {
                attempt.takeBack();
            } else if (!attempt.ended) {
                attempts.add(attempt);
                body.writeBytes(attempt.line);
            }
        }
        if (!attempts.isEmpty()) {
            long unacknowledged = lastSent - lastAcknowledged;
            timer = Threads.after(Math.min(WAIT_MS_MAX, WAIT_MS_MIN << Math.min(unacknowledged, 5)), this::sendSoon);
            awaited = new Batch(target, attempts, ++lastSent);
            awaited.send(body.toByteArray());
        }
    }
}
