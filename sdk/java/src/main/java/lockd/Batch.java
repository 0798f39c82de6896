// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** One HTTP request that carries several attempts. The event loop owns it. */
final class Batch implements BatchStream.Listener {
    /** A batch of cancelled attempts is aborted within this time. Most end earlier, and so keep their connection. */
    private static final long CHECK_INTERVAL_MS = 250;

    final long number; // in the order of sending
    final List<Attempt> attempts;
    boolean acknowledged;
    long acknowledgedMs;
    int answers;
    long progressMs = Time.now(); // when the batch was sent, or the latest line of its response arrived

    private final Target target;
    private final BatchStream stream;
    private final long deadlineMs = progressMs + Request.SHORT_POLL_MS + Attempt.TIMEOUT_MS;
    private Future<?> timer;

    Batch(Target target, List<Attempt> attempts, long number) {
        this.number = number;
        this.target = target;
        this.attempts = attempts;
        this.stream = new BatchStream(target, this);
    }

    void send(byte[] body) {
        Credentials.Token token = target.gateway.credentials.tokenFor(target.gateway,
                attempts.stream().allMatch(attempt -> attempt.call.continues), false);
        attempts.forEach(attempt -> attempt.batch = this);
        attempts.forEach(attempt -> attempt.token = token);
        timer = Threads.after(CHECK_INTERVAL_MS, this::check);
        stream.send("", token, body);
    }

    /** Returns whether every attempt is an acquire that may wait for its lock. */
    boolean onlyWaits() {
        return attempts.stream().allMatch(attempt -> attempt.request.waitMs() > 0);
    }

    @Override
    public void onLine(Map<?, ?> line) {
        progressMs = Time.now();
        if (acknowledged) {
            answer(line);
        } else if (Json.number(line, "accepted") == attempts.size()) {
            acknowledged = true;
            acknowledgedMs = progressMs;
            target.batcher.noteAcknowledgement(this);
            target.batcher.proceedAfter(this);
        } else {
            throw new IllegalArgumentException("the acknowledgement has the wrong number of lines");
        }
    }

    @Override
    public void onEnd(int code, Supplier<Reply> failure) {
        timer.cancel(false);
        // A missing route existed at the probe, and may return.
        boolean refused = code != 0 && code != Reply.OK && code != Reply.NOT_FOUND && Reply.isClientError(code);
        if (!acknowledged) {
            target.batcher.noteFailure(this, code, refused);
        }
        for (Attempt attempt : attempts) {
            if (refused) {
                attempt.takeBack();
            } else if (!attempt.ended) {
                attempt.conclude(failure.get());
            }
        }
        attempts.clear(); // a call that continues must not retain the others
    }

    private void answer(Map<?, ?> line) {
        long index = Json.number(line, "index");
        int code = (int) Json.number(line, "status");
        if (index < 0 || index >= attempts.size()) {
            throw new IllegalArgumentException("the batch has no line " + index);
        }
        answers++;
        target.batcher.noteAnswer(this);
        Attempt attempt = attempts.get((int) index);
        attempt.conclude(Reply.of(target, attempt.request, attempt.startedMs, code,
                line.get("body") instanceof Map<?, ?> body ? body : null));
    }

    private void check() {
        if (Time.now() >= deadlineMs) {
            stream.abort();
            onEnd(0, () -> null);
        } else if (answers < attempts.size() && attempts.stream().allMatch(attempt -> attempt.ended)) {
            stream.abort();
            if (!acknowledged) {
                target.batcher.proceedAfter(this);
            }
        } else {
            timer = Threads.after(Math.min(CHECK_INTERVAL_MS, deadlineMs - Time.now()), this::check);
        }
    }
}
