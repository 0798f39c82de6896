// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.lang.System.Logger.Level;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/** HTTP requests with failover between gateways. Concurrent requests never wait for each other's connections. */
final class Gateways {
    /** Longer than the gateway's default timeout, so that its explanation of an outage arrives. */
    static final long ATTEMPT_MS_MAX = 6000;

    private static final long ATTEMPT_MS_MIN = 1000;
    private static final long BACKOFF_MS_MIN = 50;
    private static final long BACKOFF_MS_MAX = 1000;

    /** Unbounded, so that a blocked callback delays no renewal. Idle threads end, so it needs no shutdown. */
    final Executor executor = new ThreadPoolExecutor(0, Integer.MAX_VALUE, 5, TimeUnit.SECONDS,
            new SynchronousQueue<>(), work -> {
                Thread thread = new Thread(null, work, "lockd", 0, false);
                thread.setDaemon(true);
                return thread;
            });

    private final List<String> urls;
    private final String bearerToken; // or null
    private final HttpClient http;
    private final AtomicInteger preferred = new AtomicInteger();
    private final Set<String> failing = ConcurrentHashMap.newKeySet(); // URLs whose failure has been logged

    Gateways(List<String> urls, String bearerToken, SSLContext tls) {
        this.urls = urls;
        this.bearerToken = bearerToken;
        HttpClient.Builder builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).executor(executor)
                .followRedirects(HttpClient.Redirect.NEVER).connectTimeout(Duration.ofMillis(ATTEMPT_MS_MAX));
        http = (tls == null ? builder : builder.sslContext(tls)).build();
    }

    static String nameQuery(String name) {
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(name)) {
            throw new IllegalArgumentException("the name is not valid Unicode: it contains an unpaired surrogate");
        }
        return "?name=" + URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    }

    /** Begins an operation. Once {@code stop} has completed, its requests and pauses end at once. */
    Attempts attempts(CompletableFuture<?> stop) {
        return new Attempts(stop);
    }

    /** The requests of one operation, on one thread. After a failure, the next request goes to the next gateway. */
    final class Attempts {
        private final CompletableFuture<?> stop;
        private int index = preferred.get();
        private int failures; // since the last success
        private int misconfigured; // consecutive gateways with a rejected certificate or without TLS

        private Attempts(CompletableFuture<?> stop) {
            this.stop = stop;
        }

        /** {@code check} throws IllegalArgumentException if a response with status 200 lacks a field. */
        Reply post(String action, Map<String, ?> body, long timeoutMs, Consumer<Reply> check)
                throws InterruptedException {
            return exchange(request("lease/" + action).header("Content-Type", "application/json")
                    .POST(HttpRequest.BodyPublishers.ofString(Json.encode(body))), timeoutMs, check);
        }

        Reply get(String path, long timeoutMs, Consumer<Reply> check) throws InterruptedException {
            return exchange(request(path), timeoutMs, check);
        }

        /** Starts a request for a stream. The caller cancels it, and passes its result to {@link #conclude}. */
        CompletableFuture<HttpResponse<String>> open(String path, HttpResponse.BodyHandler<String> handler) {
            return http.sendAsync(request(path).build(), handler);
        }

        /** Returns the result of a request, which counts as failed if it is still pending. */
        Reply conclude(CompletableFuture<HttpResponse<String>> pending, long sentMs, Consumer<Reply> check) {
            if (stop.isDone()) {
                return Reply.failure(sentMs, 0, "CLOSED", "the client is closed", null);
            }
            Reply reply = decode(pending, sentMs, check);
            if (reply.isTransient()) {
                failed(reply.error());
            } else if (reply.error() == null) {
                succeeded();
            }
            misconfigured = isUntrusted(reply.error()) || isPlaintext(reply.error()) ? misconfigured + 1 : 0;
            return reply;
        }

        void succeeded() {
            failures = 0;
            preferred.set(index);
            failing.remove(urls.get(index));
        }

        void failed(LockdException error) {
            if (failing.add(urls.get(index))) {
                // A log handler can block, and a renewal must not.
                executor.execute(() -> System.getLogger("lockd").log(Level.WARNING, error.getMessage()));
            }
            preferred.compareAndSet(index, (index + 1) % urls.size());
            failures++;
            index = (index + 1) % urls.size();
        }

        /** Moves on from a gateway that has lost the cluster. Returns false if there is no other gateway. */
        boolean leaveIsolated() {
            if (urls.size() == 1) {
                return false;
            }
            failed(new LockdException("UNREACHABLE", urls.get(index) + ": the gateway cannot reach the cluster", null));
            return true;
        }

        boolean hasTriedAll() {
            return failures >= urls.size();
        }

        /** Returns whether repeating a failed request is useless until the request or the configuration changes. */
        boolean isPermanent(Reply reply) {
            return !reply.isTransient() || misconfigured >= urls.size() || stop.isDone();
        }

        /** Returns how long a gateway may take. It starts short to skip a frozen gateway, and grows for slow ones. */
        long patienceMs() {
            return Math.min(ATTEMPT_MS_MAX, ATTEMPT_MS_MIN * (1 + failures / urls.size()));
        }

        /** Pauses for at most {@code limitMs} each time that every gateway has failed. */
        void backOff(long limitMs) throws InterruptedException {
            if (failures > 0 && failures % urls.size() == 0) {
                long ms = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN << Math.min(failures / urls.size(), 10));
                Time.await(Math.min(limitMs, ThreadLocalRandom.current().nextLong(ms / 2, ms)), stop);
            }
        }

        private HttpRequest.Builder request(String path) {
            HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(urls.get(index) + "/v1/" + path));
            return bearerToken == null ? request : request.header("Authorization", "Bearer " + bearerToken);
        }

        /** HttpClient's own timeout ends with the response's headers, so it would not limit a stalled body. */
        private Reply exchange(HttpRequest.Builder request, long timeoutMs, Consumer<Reply> check)
                throws InterruptedException {
            long sentMs = Time.now();
            CompletableFuture<HttpResponse<String>> pending = stop.isDone() ? new CompletableFuture<>()
                    : http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString(StandardCharsets.UTF_8));
            try {
                Time.awaitEither(sentMs + timeoutMs - Time.now(), pending, stop);
                return conclude(pending, sentMs, check);
            } finally {
                pending.cancel(true);
            }
        }

        private Reply decode(CompletableFuture<HttpResponse<String>> pending, long sentMs, Consumer<Reply> check) {
            String url = urls.get(index);
            if (!pending.isDone()) {
                return Reply.failure(sentMs, 0, "UNREACHABLE", url + ": no response in time", null);
            }
            try {
                Reply reply = Reply.of(url, sentMs, pending.join().statusCode(), pending.join().body());
                if (reply.code() == Reply.OK) {
                    check.accept(reply);
                }
                return reply;
            } catch (CompletionException error) {
                String hint = isUntrusted(error) ? "; check the CA file and the gateway's certificate"
                        : isPlaintext(error) ? "; this gateway does not serve HTTPS, so check the URL" : "";
                return Reply.failure(sentMs, 0, "UNREACHABLE", url + ": " + error.getCause() + hint, error.getCause());
            } catch (IllegalArgumentException error) {
                return Reply.failure(sentMs, 0, "PROTOCOL", url + ": invalid response: " + error.getMessage(), error);
            }
        }
    }

    private static boolean isUntrusted(Throwable error) {
        return error != null && (error instanceof CertificateException || isUntrusted(error.getCause()));
    }

    /** The JDK has no exception class for a peer that answers without TLS. */
    private static boolean isPlaintext(Throwable error) {
        return error instanceof SSLException && String.valueOf(error.getMessage()).contains("plaintext")
                || error != null && isPlaintext(error.getCause());
    }
}
