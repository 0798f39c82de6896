// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodySubscriber;
import java.net.http.HttpResponse.BodySubscribers;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/** Follows the server-sent events of an election, and resumes after the last event through any gateway. */
final class Observation {
    /** The gateway sends a comment after 5 s without an event. */
    private static final long SILENCE_MS_MAX = 7000;
    /** Added to the usual patience, because the gateway may check the access rules for this long. */
    private static final long START_MS = 1000;

    private final Gateways.Attempts attempts;
    private final CompletableFuture<?> closed;
    private final String name;
    private final Consumer<? super Optional<Leader>> listener;
    private String revision = "0"; // of the last complete event; 0 starts with the current state
    private boolean started;
    private Optional<Leader> current = Optional.empty();

    Observation(Gateways gateways, CompletableFuture<?> closed, String name,
            Consumer<? super Optional<Leader>> listener) {
        this.attempts = gateways.attempts(closed);
        this.closed = closed;
        this.name = name;
        this.listener = listener;
    }

    void run() throws LockdException, InterruptedException {
        while (!closed.isDone()) {
            long sentMs = Time.now();
            Lines lines = new Lines();
            CompletableFuture<HttpResponse<String>> response =
                    attempts.open("observe" + Gateways.nameQuery(name) + "&since=" + revision, lines::subscriberFor);
            try {
                if (follow(lines, response)) {
                    continue;
                }
                Reply reply = attempts.conclude(response, sentMs, any -> {
                    throw new IllegalArgumentException("the event stream has ended");
                });
                if (attempts.isPermanent(reply) && !closed.isDone()) {
                    throw reply.toException("observe " + name);
                }
            } finally {
                lines.subscription.thenAccept(Flow.Subscription::cancel);
                response.cancel(true);
            }
            attempts.backOff(Time.FOREVER_MS);
        }
    }

    /** Reports the events of one stream. Returns true to try another gateway, and false if the stream has failed. */
    private boolean follow(Lines lines, CompletableFuture<?> response) throws InterruptedException {
        long timeoutMs = START_MS + attempts.patienceMs();
        String id = revision;
        String data = "";
        while (true) {
            CompletableFuture<String> next = lines.request();
            Time.await(timeoutMs, CompletableFuture.anyOf(next, response, closed));
            if (!next.isDone() || closed.isDone()) {
                return false;
            }
            timeoutMs = SILENCE_MS_MAX;
            String line = next.join();
            if (line.matches("id: ?[0-9]+")) {
                id = line.substring("id:".length()).strip();
            } else if (line.startsWith("data:")) {
                data += line.substring("data:".length());
            } else if (line.equals(":")) {
                attempts.succeeded();
            } else if (line.startsWith(": unavailable") && attempts.leaveIsolated()) {
                return true;
            } else if (line.isEmpty()) {
                if (!data.isEmpty() && !report(data)) {
                    return false;
                }
                revision = id;
                data = "";
            }
        }
    }

    /** Returns false if the event is invalid. */
    private boolean report(String data) {
        Optional<Leader> leader;
        try {
            Map<?, ?> event = Json.decode(data);
            String kind = Json.text(event, "event");
            if (!kind.equals("leader") && !kind.equals("vacant")) {
                return true; // the current state follows a gap
            }
            leader = kind.equals("leader") ? Optional.of(new Leader(event)) : Optional.empty();
        } catch (IllegalArgumentException invalid) {
            return false;
        }
        attempts.succeeded();
        if (!started || !leader.equals(current)) {
            started = true;
            current = leader;
            listener.accept(leader);
        }
        return true;
    }

    /** Delivers one line per request, so that a slow listener slows the stream and fills no buffer. */
    private static final class Lines implements Flow.Subscriber<String> {
        final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
        private volatile CompletableFuture<String> next;

        BodySubscriber<String> subscriberFor(HttpResponse.ResponseInfo response) {
            return response.statusCode() == Reply.OK
                    ? BodySubscribers.fromLineSubscriber(this, ended -> "{}", StandardCharsets.UTF_8, null)
                    : BodySubscribers.ofString(StandardCharsets.UTF_8);
        }

        CompletableFuture<String> request() {
            next = new CompletableFuture<>();
            subscription.thenAccept(stream -> stream.request(1));
            return next;
        }

        @Override
        public void onSubscribe(Flow.Subscription stream) {
            subscription.complete(stream);
        }

        @Override
        public void onNext(String line) {
            next.complete(line);
        }

        @Override
        public void onError(Throwable error) {
            // The response's future reports the error.
        }

        @Override
        public void onComplete() {
            // The response's future reports the end.
        }
    }
}
