// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodySubscribers;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * The HTTP exchange of a long poll, for which no thread waits.
 *
 * <p>The JDK completes the future of sendAsync() in the common pool, so the response is taken from the body handler.
 * Only that future reports a failed connection. While the pool is busy, the call notices this after its hedge delay.
 */
final class LongPoll {
    private final Attempt attempt;
    private final Pool pool;
    private final long sentMs = Time.now();
    private final CompletableFuture<Reply> reply = new CompletableFuture<>();

    private LongPoll(Attempt attempt) {
        this.attempt = attempt;
        this.pool = attempt.pool();
    }

    /** The exchange has no time limit. Cancelling the future aborts it. */
    static CompletableFuture<Reply> start(Attempt attempt) {
        LongPoll poll = new LongPoll(attempt);
        attempt.target.polls.execute(() -> {
            try {
                poll.send();
            } catch (RuntimeException | Error error) {
                poll.fail(error);
            }
        });
        return poll.reply;
    }

    private void send() {
        if (reply.isDone()) {
            return;
        }
        Target target = attempt.target;
        CompletableFuture<HttpResponse<String>> exchange = pool.http().sendAsync(
                Pool.watched(target.gateway.withHeaders(target, attempt.token, attempt.request.toHttp(target.url)),
                        attempt.onConnection),
                response -> BodySubscribers.mapping(BodySubscribers.ofString(StandardCharsets.UTF_8),
                        body -> answer(response.statusCode(), body)));
        exchange.whenComplete((response, error) -> {
            if (error != null) {
                fail(error instanceof CompletionException && error.getCause() != null ? error.getCause() : error);
            }
        });
        reply.whenComplete((answer, cancelled) -> {
            if (cancelled != null) {
                target.polls.execute(() -> exchange.cancel(true));
            } else {
                // Otherwise the JDK queues a task in the common pool, or starts a thread on a host with two processors.
                exchange.complete(null);
            }
        });
    }

    private String answer(int code, String body) {
        if (!reply.isDone()) {
            pool.noteResponse();
            reply.complete(Reply.of(attempt.target, attempt.request, sentMs, code, body));
        }
        return body;
    }

    private void fail(Throwable error) {
        reply.complete(Reply.of(attempt.target, error));
    }
}
