// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Repeats a request through the gateways until it has an answer. The event loop owns the private fields.
 *
 * <p>A slow attempt is not cancelled when the next one starts. The delay between them can therefore be short enough for
 * a frozen gateway without making a slow cluster unusable.
 */
final class Call {
    static final long ATTEMPT_MS_MAX = 10_000;

    /** The answer, or the last failure with the code 0. */
    final CompletableFuture<Reply> result = new CompletableFuture<>();
    final Failures failures;
    /** Whether a copy of the request other than the answered one may have taken effect, or may still. */
    volatile boolean repeated;

    private final Gateways gateways;
    private final boolean isRenewal;
    private final Set<CompletableFuture<Reply>> unanswered = new HashSet<>();
    private Request request; // of the next attempt
    private int attempts;
    private Target latest;
    private boolean latestFailed;
    private Window window; // that the call has joined last
    private Future<?> timer; // of the next attempt
    private Future<?> limit;

    private Call(Gateways gateways, Request request) {
        this.gateways = gateways;
        this.request = request;
        this.failures = new Failures(gateways);
        this.isRenewal = request.kind() == Request.Kind.RENEW;
    }

    static Call start(Gateways gateways, Request request, long limitMs) {
        Call call = new Call(gateways, request);
        Threads.LOOP.execute(() -> {
            call.limit = Threads.after(limitMs, call::giveUp);
            call.enqueue();
        });
        return call;
    }

    void cancel() {
        if (!result.isDone()) {
            Threads.LOOP.execute(this::giveUp);
        }
    }

    /** Waits for the result. If {@code stop} completes first, this cancels the call and returns CLOSED. */
    Reply await(CompletableFuture<?> stop) throws InterruptedException {
        try {
            Time.awaitEither(Time.FOREVER_MS, result, stop);
            return stop.isDone() ? Reply.closed() : result.join();
        } finally {
            cancel();
        }
    }

    /** Sends the request to the next target. The window calls this. */
    CompletableFuture<Reply> attempt() {
        Target target = attempts == 0 ? gateways.first() : gateways.after(latest);
        int number = ++attempts;
        long sentMs = Time.now();
        latest = target;
        latestFailed = false;
        timer = Threads.after(request.waitMs() + request.hedgeMs(), () -> hedge(sentMs));

        CompletableFuture<Reply> attempt =
                target.gateway().send(target, request, BodyHandlers.ofString(StandardCharsets.UTF_8));
        unanswered.add(attempt);
        Future<?> timeout = Threads.after(request.waitMs() + ATTEMPT_MS_MAX, () -> attempt.cancel(true));
        attempt.whenCompleteAsync((reply, cancelled) -> {
            timeout.cancel(false);
            unanswered.remove(attempt);
            if (reply != null && !result.isDone()) { // hedge() has already reported an attempt that times out
                conclude(number, target, reply);
            }
        }, Threads.LOOP);
        return attempt;
    }

    private void enqueue() {
        window = gateways.windowFor(request);
        window.add(this);
    }

    private void hedge(long sentMs) {
        latestFailed = true;
        failures.add(latest, request, Reply.silence(latest));
        latest.gateway().poolFor(request).discardIfSilent(sentMs);
        retry();
    }

    /** A retry may need a new connection, so it gets the short wait that makes it enter the window. */
    private void retry() {
        boolean slowsDown = !isRenewal && attempts % gateways.targets().size() == 0;
        request = new Request(request.kind(), request.fields(), Math.min(request.waitMs(), Request.SHORT_POLL_MS),
                Math.min(Request.HEDGE_MS_MAX, request.hedgeMs() * (slowsDown ? 2 : 1)));
        enqueue();
    }

    private void conclude(int number, Target target, Reply reply) {
        if (request.isAnsweredBy(reply)) {
            gateways.prefer(target);
            finish(reply, attempts > 1);
            return;
        }
        failures.add(target, request, reply);
        if (!isRenewal && failures.arePermanent()) {
            finish(failures.last, attempts > 1);
        } else if (number == attempts && !latestFailed) {
            latestFailed = true;
            timer.cancel(false);
            timer = Threads.after(failures.backoffMs(isRenewal ? request.hedgeMs() / 4 : Failures.BACKOFF_MS_MAX),
                    this::retry);
        }
    }

    private void giveUp() {
        if (!result.isDone()) {
            LockdException error = failures.last != null ? failures.last.error()
                    : new LockdException("UNREACHABLE", "no gateway has responded in time", null);
            finish(new Reply(0, 0, Map.of(), error, false), attempts > 0);
        }
    }

    private void finish(Reply reply, boolean hasOtherCopies) {
        window.remove(this);
        limit.cancel(false);
        if (timer != null) {
            timer.cancel(false);
        }
        // An overtaken attempt continues. Cancelling it would close its connection, and handshakes are slow in a JVM.
        if (reply.error() != null) {
            unanswered.forEach(attempt -> attempt.cancel(true));
        }
        repeated = hasOtherCopies;
        result.complete(reply);
    }
}
