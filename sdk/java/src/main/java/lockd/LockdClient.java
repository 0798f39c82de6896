// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;

/**
 * A client of a lockd cluster. It repeats requests through the next gateway if one fails or freezes, and stays usable
 * after any outage. Share one client between threads. Locks are not reentrant.
 *
 * <p>The first failure of a gateway is logged as a warning to the {@link System.Logger} named {@code lockd}.
 */
public final class LockdClient implements AutoCloseable {
    private static final long READ_MS_MAX = 10_000;

    private final Gateways gateways;
    private final Releases releases;
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private final Set<Call> calls = ConcurrentHashMap.newKeySet();
    private final Set<Lease> acquired = ConcurrentHashMap.newKeySet(); // by acquire(), and not yet released

    private LockdClient(Gateways gateways) {
        this.gateways = gateways;
        this.releases = new Releases(gateways);
    }

    /**
     * Begins to configure a client.
     *
     * @param gateways the base URLs of one or more lockd-web instances, such as {@code http://127.0.0.1:7680}
     * @return a builder
     * @throws IllegalArgumentException if a URL is invalid, or none is given
     */
    public static Builder builder(String... gateways) {
        return new Builder(List.of(gateways));
    }

    /**
     * Acquires a lock, runs a task, and releases the lock. The lease is renewed until the task has ended.
     *
     * <p>The task runs on a new thread. When the {@linkplain Lease#onCancel cancellation signal} fires, that thread is
     * interrupted. It is interrupted again if the lock is lost while the task drains.
     *
     * <p>To cancel the call, interrupt the calling thread. This ends the wait, or fires the signal and waits for the
     * task. If the task still returns a result, so does this call, and the thread's interrupt flag stays set.
     *
     * @param <T> the type of the result
     * @param <E> the task's checked exception
     * @param name the name of the lock
     * @param options the options
     * @param task the code to run
     * @return the task's result
     * @throws E if the task throws it
     * @throws NotAcquiredException if the lock was not acquired within {@link LockOptions#maxWait}
     * @throws LockLostException if the lock was lost or revoked before the task ended, even if the task returned
     * @throws LockdException if the request is invalid or denied, or the client is closed; with the status
     *     {@code RECALLED} if a recall made the task throw an exception that reports its interruption
     * @throws InterruptedException if the call was cancelled
     */
    public <T, E extends Exception> T withLock(String name, LockOptions options, Task<T, E> task)
            throws E, LockdException, InterruptedException {
        return run(name, options, task).result();
    }

    /**
     * Runs a task whenever this client is elected. The call campaigns through any outage, and runs the task like
     * {@link #withLock}. If the task returns or reports its interruption after a recall, a revocation or a loss, the
     * call releases the lock and campaigns again. If the task ends in any other way, so does the call.
     *
     * <p>To cancel the call, interrupt the calling thread or close the client. This fires the signal, waits for the
     * task and releases the lock.
     *
     * @param <T> the type of the result
     * @param <E> the task's checked exception
     * @param name the name of the election
     * @param options the options; {@code maxWait} and {@code failOnCooldown} do not apply
     * @param task the leader's work
     * @return the result of a task that returned without a signal, or null once the client is closed
     * @throws E if the task throws it
     * @throws LockdException if the request is invalid or denied
     * @throws InterruptedException if the call was cancelled
     */
    public <T, E extends Exception> T lead(String name, LockOptions options, Task<T, E> task)
            throws E, LockdException, InterruptedException {
        LockOptions campaign = options.maxWait(Duration.ofMillis(Time.FOREVER_MS)).failOnCooldown(false);
        while (true) {
            TaskRun<T, E> term;
            try {
                term = run(name, campaign, task);
            } catch (LockdException error) {
                if (closed.isDone()) {
                    return null;
                }
                throw error;
            }
            if (term.hasStoppedCleanly() && Thread.interrupted()) {
                throw new InterruptedException();
            }
            if (term.hasStoppedCleanly() && closed.isDone()) {
                return null;
            }
            if (!term.wasDeposed()) {
                return term.result();
            }
        }
    }

    /**
     * Waits for a lock. The caller must watch {@link Lease#onCancel} or {@link Lease#isCancelled}, and close the lease.
     * Prefer {@link #withLock} unless the work must stay on the calling thread or outlast one block of code.
     *
     * @param name the name of the lock
     * @param options the options
     * @return the lease
     * @throws NotAcquiredException if the lock was not acquired within {@link LockOptions#maxWait}
     * @throws LockdException if the request is invalid or denied, or the client is closed
     * @throws InterruptedException if the thread is interrupted; the request is withdrawn
     */
    public Lease acquire(String name, LockOptions options) throws LockdException, InterruptedException {
        Call call = new Call();
        try {
            Lease lease = obtain(name, options);
            acquired.add(lease);
            lease.released.thenRun(() -> acquired.remove(lease));
            return lease;
        } finally {
            call.end();
        }
    }

    /**
     * Acquires a lock like {@link #acquire} if it is available now.
     *
     * @param name the name of the lock
     * @param options the options; {@code maxWait} does not apply
     * @return the lease, or nothing if the lock is held or has a cooldown
     * @throws LockdException if the request is invalid or denied, the cluster is unreachable, or the client is closed
     * @throws InterruptedException if the thread is interrupted; the request is withdrawn
     */
    public Optional<Lease> tryAcquire(String name, LockOptions options) throws LockdException, InterruptedException {
        try {
            return Optional.of(acquire(name, options.maxWait(Duration.ZERO)));
        } catch (NotAcquiredException unavailable) {
            return Optional.empty();
        }
    }

    /**
     * Reads the leader of an election, which is the holder of the lock with that name.
     *
     * @param name the name of the election
     * @return the leader, or nothing if the lock is free
     * @throws LockdException if the request is invalid or denied, gets no result for 10 s, or the client is closed
     * @throws InterruptedException if the thread is interrupted
     */
    public Optional<Leader> leader(String name) throws LockdException, InterruptedException {
        Gateways.Attempts attempts = gateways.attempts(closed);
        long untilMs = Time.now() + READ_MS_MAX;
        while (true) {
            Reply reply = attempts.get("election" + Gateways.nameQuery(name),
                    Math.min(attempts.patienceMs(), untilMs - Time.now()), LockdClient::leaderOf);
            if (reply.code() == Reply.OK) {
                return leaderOf(reply);
            }
            attempts.backOff(untilMs - Time.now());
            if (attempts.isPermanent(reply) || Time.now() >= untilMs) {
                throw reply.toException("read the leader of " + name);
            }
        }
    }

    /**
     * Reports the current leader of an election, and then each change of the leader or its value. The call continues
     * through any outage, and returns when the client is closed. After a long outage, it may skip to the current state.
     *
     * @param name the name of the election
     * @param listener runs on the calling thread, and receives nothing while the election has no leader; an exception
     *     that it throws ends the call
     * @throws LockdException if the request is invalid or denied
     * @throws InterruptedException if the thread is interrupted
     */
    public void observe(String name, Consumer<? super Optional<Leader>> listener)
            throws LockdException, InterruptedException {
        new Observation(gateways, closed, name, Objects.requireNonNull(listener, "listener")).run();
    }

    /**
     * Cancels all calls, waits for running tasks to end, and releases all locks. During an outage, it waits about 3 s
     * for the releases, and then leaves the leases to expire. Afterwards, no thread of the client keeps the JVM alive.
     * This method is suitable for a shutdown hook. If a task calls it, it returns at once and closes in the background.
     */
    @Override
    public void close() {
        closed.complete(null);
        if (TaskRun.IN_TASK.get()) {
            gateways.executor.execute(this::close);
            return;
        }
        calls.forEach(call -> call.ended.join());
        acquired.forEach(lease -> lease.startRelease(0));
        releases.close();
    }

    private <T, E extends Exception> TaskRun<T, E> run(String name, LockOptions options, Task<T, E> task)
            throws LockdException, InterruptedException {
        Objects.requireNonNull(task, "task");
        Call call = new Call();
        try {
            TaskRun<T, E> run = new TaskRun<>(obtain(name, options));
            run.run(task, options, closed);
            return run;
        } finally {
            call.end();
        }
    }

    private Lease obtain(String name, LockOptions options) throws LockdException, InterruptedException {
        Objects.requireNonNull(name, "name");
        if (closed.isDone()) {
            throw new LockdException("CLOSED", "cannot acquire " + name + ": the client is closed", null);
        }
        Grant grant = new Acquisition(gateways, releases, closed, name, options).run();
        Lease lease = new Lease(gateways, releases, name, options, grant);
        gateways.executor.execute(lease::keepAlive);
        return lease;
    }

    private static Optional<Leader> leaderOf(Reply reply) {
        if (!reply.body().containsKey("leader")) {
            throw new IllegalArgumentException("the leader is missing");
        }
        return reply.body().get("leader") instanceof Map<?, ?> json ? Optional.of(new Leader(json)) : Optional.empty();
    }

    /** A call that may hold a lock. It registers before it checks `closed`, so close() cannot miss it. */
    private final class Call {
        final CompletableFuture<Void> ended = new CompletableFuture<>();

        Call() {
            calls.add(this);
        }

        void end() {
            calls.remove(this);
            ended.complete(null);
        }
    }

    /** The settings of a client. */
    public static final class Builder {
        private final List<String> urls;
        private String bearerToken;
        private Path ca;
        private Path certificate;
        private Path key;
        private SSLContext tls;

        private Builder(List<String> urls) {
            if (urls.isEmpty()) {
                throw new IllegalArgumentException("no gateway is given; pass the URL of at least one lockd-web");
            }
            this.urls = urls.stream().map(Builder::baseUrl).toList();
        }

        /**
         * Authenticates as a user of lockd-web. The token is sent only to the given gateways, never to the target of a
         * redirect.
         *
         * @param token the bearer token; null or an empty string for none
         * @return this builder
         * @throws IllegalArgumentException if the token contains anything but printable ASCII characters
         */
        public Builder bearerToken(String token) {
            String stripped = token == null ? "" : token.strip(); // a token from a file often ends with a newline
            // HttpClient's own check would quote the token in its message.
            if (!stripped.matches("[!-~]*")) {
                throw new IllegalArgumentException("the bearer token must be printable ASCII without spaces");
            }
            bearerToken = stripped.isEmpty() ? null : stripped;
            return this;
        }

        /**
         * Verifies the gateways' certificates with a private CA, instead of the JVM's default CAs.
         *
         * @param file one or more certificates in PEM format
         * @return this builder
         */
        public Builder caFile(Path file) {
            ca = Objects.requireNonNull(file, "file");
            return this;
        }

        /**
         * Authenticates with a client certificate, such as one from {@code lockctl cert}. The files are read once.
         *
         * @param certificateFile the certificate and any intermediate certificates, in PEM format
         * @param keyFile its unencrypted private key, in PEM format (PKCS #8)
         * @return this builder
         */
        public Builder clientCertificate(Path certificateFile, Path keyFile) {
            certificate = Objects.requireNonNull(certificateFile, "certificateFile");
            key = Objects.requireNonNull(keyFile, "keyFile");
            return this;
        }

        /**
         * Uses the application's TLS context, instead of {@link #caFile} and {@link #clientCertificate}.
         *
         * @param context the context
         * @return this builder
         */
        public Builder sslContext(SSLContext context) {
            tls = Objects.requireNonNull(context, "context");
            return this;
        }

        /**
         * Creates the client, without contacting a gateway.
         *
         * @return the client
         * @throws IOException if a certificate or key file cannot be used
         * @throws IllegalStateException if both a TLS context and files were given
         */
        public LockdClient build() throws IOException {
            boolean hasFiles = ca != null || certificate != null;
            if (hasFiles && tls != null) {
                throw new IllegalStateException("sslContext() cannot be combined with caFile() or clientCertificate()");
            }
            return new LockdClient(new Gateways(urls, bearerToken, hasFiles ? Pem.context(ca, certificate, key) : tls));
        }

        private static String baseUrl(String text) {
            if (text.contains("@")) {
                throw new IllegalArgumentException("a gateway URL must not contain credentials; use bearerToken()");
            }
            String problem = "invalid gateway URL '" + text + "': expected http[s]://HOST[:PORT][/PATH]";
            try {
                URI url = new URI(text.strip());
                if (url.getHost() == null || url.getPort() > 65535 || !String.valueOf(url.getScheme()).matches("https?")
                        || url.getRawQuery() != null || url.getRawFragment() != null) {
                    throw new IllegalArgumentException(problem);
                }
                return url.toString().replaceFirst("/+$", "");
            } catch (URISyntaxException error) {
                throw new IllegalArgumentException(problem, error);
            }
        }
    }
}
