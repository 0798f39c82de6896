// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodySubscriber;
import java.net.http.HttpResponse.BodySubscribers;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** The HTTP exchange of a batch or a probe. It occupies a thread only until the response's headers have arrived. */
final class BatchStream implements BodySubscriber<String> {
    private static final int LINE_BYTES_MAX = 1 << 20;

    /** Runs on the event loop, and not after abort(). */
    interface Listener {
        /** An IllegalArgumentException ends the exchange. */
        void onLine(Map<?, ?> line);

        /** Receives the HTTP status or 0 if the connection has failed, and the result for any unanswered line. */
        void onEnd(int code, Supplier<Reply> failure);
    }

    private final Target target;
    private final Listener listener;
    private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
    // The event loop owns the following fields.
    private final ByteArrayOutputStream partialLine = new ByteArrayOutputStream();
    private Future<?> work = CompletableFuture.completedFuture(null);
    private boolean ended;

    BatchStream(Target target, Listener listener) {
        this.target = target;
        this.listener = listener;
    }

    void send(String query, Credentials.Token token, byte[] body) {
        target.gateway.forBatches.discardIfSilent(target);
        work = Threads.WORKERS.submit(() -> exchange(query, token, body));
    }

    void abort() {
        ended = true;
        work.cancel(true);
        subscription.thenAcceptAsync(Flow.Subscription::cancel, Threads.WORKERS);
    }

    @Override
    public CompletionStage<String> getBody() {
        return CompletableFuture.completedFuture("");
    }

    @Override
    public void onSubscribe(Flow.Subscription stream) {
        stream.request(Long.MAX_VALUE);
        subscription.complete(stream);
    }

    @Override
    public void onNext(List<ByteBuffer> buffers) {
        for (ByteBuffer buffer : buffers) {
            byte[] bytes = new byte[buffer.remaining()];
            buffer.get(bytes);
            Threads.LOOP.execute(() -> receive(bytes));
        }
    }

    @Override
    public void onError(Throwable error) {
        Threads.LOOP.execute(() -> end(0, () -> Reply.of(target, error)));
    }

    @Override
    public void onComplete() {
        Threads.LOOP.execute(() -> end(Reply.OK, () -> Reply.invalid(target, "the batch has ended early", null)));
    }

    private void exchange(String query, Credentials.Token token, byte[] body) {
        try {
            HttpRequest.Builder message = HttpRequest.newBuilder(URI.create(target.url + "/v1/lease/batch" + query))
                    .header("Content-Type", "application/jsonl").POST(HttpRequest.BodyPublishers.ofByteArray(body));
            int code = target.gateway.forBatches.send(target, target.gateway.withHeaders(target, token, message),
                    response -> response.statusCode() == Reply.OK ? this : BodySubscribers.replacing(""),
                    () -> { }).statusCode();
            if (code == Reply.UNAUTHORIZED) {
                target.gateway.noteRefusal();
            }
            if (code != Reply.OK) {
                Threads.LOOP.execute(() -> end(code, () -> Reply.failure("UNREACHABLE",
                        target + ": a batch has failed with HTTP status " + code, null, Reply.Fault.of(code))));
            }
        } catch (IOException | InterruptedException | RuntimeException | Error error) {
            onError(error);
        }
    }

    private void receive(byte[] bytes) {
        try {
            int begin = 0;
            for (int i = 0; i < bytes.length && !ended; i++) {
                if (bytes[i] == '\n') {
                    partialLine.write(bytes, begin, i - begin);
                    begin = i + 1;
                    target.gateway.forBatches.noteResponse();
                    listener.onLine(Json.decode(partialLine.toString(StandardCharsets.UTF_8)));
                    partialLine.reset();
                }
            }
            if (partialLine.size() > LINE_BYTES_MAX) {
                throw new IllegalArgumentException("a line is too long");
            }
            partialLine.write(bytes, begin, bytes.length - begin);
        } catch (IllegalArgumentException error) {
            end(Reply.OK, () -> Reply.invalid(target, error.getMessage(), error));
            abort();
        } catch (Error error) {
            abort(); // further bytes would continue the wrong line
            throw error;
        }
    }

    private void end(int code, Supplier<Reply> failure) {
        if (!ended) {
            ended = true;
            listener.onEnd(code, failure);
        }
    }
}
