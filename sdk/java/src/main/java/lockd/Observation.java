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
    /** The gateway starts a stream within a second. After each failure, it gets another second. */
    private static final long START_MS = 2000;

    private final Gateways gateways;
    private final CompletableFuture<?> closed;
    private final String name;
    private final Consumer<? super Optional<Leader>> listener;
    private Failures failures;
    private Credentials.Token token; // of the current stream
    private String revision = ""; // of the last complete event; empty to start with the current state
    private boolean started;
    private Optional<Leader> current = Optional.empty();

    Observation(Gateways gateways, CompletableFuture<?> closed, String name,
            Consumer<? super Optional<Leader>> listener) {
        this.gateways = gateways;
        this.closed = closed;
        this.name = name;
        this.listener = listener;
        this.failures = new Failures(gateways, true);
    }

    void run() throws LockdException, InterruptedException {
        for (Target next = gateways.first(); !closed.isDone();) {
            Target target = next;
            Request request = Request.read(Request.Kind.OBSERVE,
                    revision.isEmpty() ? Map.of("name", name) : Map.of("name", name, "since", revision));
            int credentialsVersion = gateways.credentials.version.get();
            Gateway gateway = target.gateway;
            token = gateways.credentials.tokenFor(gateway, started, true);
            Lines lines = new Lines();
            CompletableFuture<Reply> response = gateway.send(gateway.poolFor(false), target, request, token,
                    lines::subscriberFor, () -> { });
            Reply failure;
            try {
                failure = follow(target, lines, response);
            } finally {
                lines.subscription.thenAccept(Flow.Subscription::cancel);
                response.cancel(true);
            }
            if (closed.isDone()) {
                return;
            }
            if (request.isAnsweredBy(failure)) {
                throw failure.toException(request);
            }
            if (gateways.credentials.noteReply(gateway, token, started, failure)) {
                continue;
            }
            next = gateways.after(target);
            if (credentialsVersion != gateways.credentials.version.get() && !failure.misconfigured()) {
                continue; // a stream ends with its credentials
            }
            failures.add(target, request, failure, credentialsVersion);
            if (failures.arePermanent()) {
                Time.await(Time.FOREVER_MS, CompletableFuture.anyOf(gateways.credentials.refresh(), closed));
            }
            if (failures.arePermanent() && !closed.isDone()) {
                throw failures.toReport().toException(request);
            }
            Time.await(failures.backoffMs(Failures.BACKOFF_MS_MAX), closed);
        }
    }

    /** Reports the events of one stream, and returns why it has ended. */
    private Reply follow(Target target, Lines lines, CompletableFuture<Reply> response) throws InterruptedException {
        long timeoutMs = START_MS + Math.min(1000L * failures.count, Attempt.TIMEOUT_MS);
        String id = revision;
        String data = "";
        while (true) {
            CompletableFuture<String> next = lines.request();
            Time.await(timeoutMs, CompletableFuture.anyOf(next, response, closed));
            if (!next.isDone() || closed.isDone()) {
                return response.getNow(Reply.silence(target));
            }
            timeoutMs = SILENCE_MS_MAX;
            String line = next.join();
            if (line.matches("id: ?[0-9]+")) {
                id = line.substring("id:".length()).strip();
                target.gateway.hasAnswered = true;
                gateways.credentials.noteAccepted(token);
            } else if (line.startsWith("data:")) {
                data += line.substring("data:".length());
            } else if (line.startsWith(": unavailable") && gateways.targets().size() > 1) {
                return Reply.failure("UNREACHABLE", target + ": the gateway cannot reach the cluster", null,
                        Reply.Fault.NONE);
            } else if (line.equals(":")) { // a heartbeat; a resumed stream may have no event for days
                gateways.credentials.noteAccepted(token);
                failures = new Failures(gateways, true);
            } else if (line.isEmpty()) {
                if (!dispatch(id, data)) {
                    return Reply.failure("PROTOCOL", target + ": invalid event", null, Reply.Fault.NONE);
                }
                id = revision;
                data = "";
            }
        }
    }

    /** Returns false if the event is invalid. */
    private boolean dispatch(String id, String data) {
        Optional<Leader> leader;
        try {
            Map<?, ?> event = data.isEmpty() ? Map.of() : Json.decode(data);
            String kind = Json.text(event, "event");
            if (!kind.equals("leader") && !kind.equals("vacant")) {
                // The current state follows a gap, and must not be skipped after a reconnect.
                revision = kind.equals("gap") ? "" : id;
                return true;
            }
            leader = kind.equals("leader") ? Optional.of(new Leader(event)) : Optional.empty();
        } catch (IllegalArgumentException invalid) {
            return false;
        }
        revision = id;
        failures = new Failures(gateways, true);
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
