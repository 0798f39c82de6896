// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import javax.net.ssl.SSLContext;

/**
 * A client of a lockd cluster. It repeats requests through the next gateway if one fails or freezes, and stays usable
 * after any outage. Share one client between threads.
 *
 * <p>A unit test can mock this class, or extend it. If {@link #acquire} returns a {@link FakeLease}, the inherited
 * methods work without a server.
 */
public abstract class LockdClient implements AutoCloseable {
    final CompletableFuture<Void> closed = new CompletableFuture<>();
    final Set<Lease> leases = ConcurrentHashMap.newKeySet(); // that have not been released
    final Holds holds = new Holds();

    /** Creates a substitute for unit tests. A real client comes from {@link #builder}. */
    protected LockdClient() {
    }

    /**
     * Begins to configure a client.
     *
     * @param gateways the base URLs of one or more lockd-web instances, such as {@code http://127.0.0.1:7680};
     *     each address of a DNS name counts as a gateway
     * @return a builder
     * @throws IllegalArgumentException if a URL is invalid, or none is given
     */
    public static Builder builder(String... gateways) {
        return new Builder(List.of(gateways));
    }

    /**
     * Acquires a lock, runs a task, and releases the lock. The lease is renewed until the task has ended.
     *
     * <p>The task runs on the calling thread. When the {@linkplain Lease#onCancel cancellation signal} fires, the
     * thread is interrupted. It is interrupted again if the lock is lost while the task drains. These interrupts are
     * cleared when the task ends.
     *
     * <p>To cancel the call, interrupt the thread. This ends the wait, or fires the signal. If the task still returns a
     * result, so does this call, and the thread's interrupt flag is set. After I/O on an NIO channel, and until its
     * next call of {@link Lease#isCancelled}, a task must not discard an interrupt; and if the signal has already
     * interrupted it, the application's interrupt is cleared too. {@link #close} has neither restriction.
     *
     * @param <T> the type of the result
     * @param <E> the task's checked exception
     * @param name the name of the lock
     * @param options the options
     * @param task the code to run
     * @return the task's result
     * @throws E if the task throws it
     * @throws NotAcquiredException if the lock was not acquired within {@link LockOptions#maxWait}
     * @throws SkippedException if the task was not run because of {@link LockOptions#oncePer}; if it was run, the
     *     cooldown starts even if it throws
     * @throws LockLostException if the lock was lost or revoked before the task ended, even if the task returned
     * @throws LockdException if the request is invalid or denied, or the client is closed; with the status
     *     {@code RECALLED} if a recall made the task throw an exception that reports its interruption
     * @throws InterruptedException if the call was cancelled
     * @throws IllegalStateException if the thread would wait for itself; see {@link #acquire}
     */
    public <T, E extends Exception> T withLock(String name, LockOptions options, Task<T, E> task)
            throws E, LockdException, InterruptedException {
        TaskRun<T, E> run;
        try (Interrupts interrupts = new Interrupts(options.interrupts)) {
            run = run(name, options, task, interrupts);
        }
        return run.result();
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
     * @throws IllegalArgumentException if {@code oncePer} is set
     */
    public <T, E extends Exception> T lead(String name, LockOptions options, Task<T, E> task)
            throws E, LockdException, InterruptedException {
        if (options.periodMs > 0) {
            throw new IllegalArgumentException("lead() cannot be combined with oncePer(); use withLock()");
        }
        LockOptions campaign = options.forCampaign();
        TaskRun<T, E> term;
        try (Interrupts interrupts = new Interrupts(options.interrupts)) {
            do {
                term = run(name, campaign, task, interrupts);
                if (term.wasDeposed() && term.lease.isLost()) {
                    reportLoss(term.lease.lossException(null));
                }
            } while (term.wasDeposed() && !Time.await(Failures.BACKOFF_MS_MIN, closed));
        } catch (InterruptedException cancelled) {
            Thread.interrupted(); // the exception reports the interrupt, so the flag must not
            throw cancelled;
        } catch (LockdException error) {
            if (closed.isDone()) {
                return null;
            }
            throw error;
        }
        if (term.hasStoppedCleanly() && Thread.interrupted()) {
            throw new InterruptedException();
        }
        return term.hasStoppedCleanly() && closed.isDone() ? null : term.result();
    }

    /**
     * Returns a reentrant {@link java.util.concurrent.locks.Lock}, without contacting a gateway.
     *
     * @param name the name of the lock
     * @param options the options; {@code maxWait}, {@code failOnCooldown} and {@code interruptOnCancel} do not apply
     * @return the lock
     * @throws IllegalArgumentException if {@code moreNames} or {@code oncePer} is set
     */
    public LeaseLock reentrantLock(String name, LockOptions options) {
        return new LeaseLock(this, name, options);
    }

    /**
     * Waits for a lock. The caller must watch {@link Lease#onCancel} or {@link Lease#isCancelled}, and close the lease.
     * Prefer {@link #withLock} unless the work outlasts one block of code.
     *
     * <p>If the thread already holds one of the locks in any mode through this client's {@link #withLock},
     * {@link #lead} or {@link #reentrantLock}, the call fails at once: with NotAcquiredException if its wait is
     * limited, and otherwise with IllegalStateException.
     *
     * @param name the name of the lock
     * @param options the options
     * @return the lease
     * @throws NotAcquiredException if the lock was not acquired within {@link LockOptions#maxWait}
     * @throws LockdException if the request is invalid or denied, or the client is closed
     * @throws InterruptedException if the thread is interrupted; the request is withdrawn
     */
    public abstract Lease acquire(String name, LockOptions options) throws LockdException, InterruptedException;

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
    public abstract Optional<Leader> leader(String name) throws LockdException, InterruptedException;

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
    public abstract void observe(String name, Consumer<? super Optional<Leader>> listener)
            throws LockdException, InterruptedException;

    /**
     * Cancels all calls, and fires the cancellation signal of all leases. It waits up to 2 s until the other threads
     * have released their locks and the cluster has confirmed all releases. It never releases a lock itself.
     *
     * <p>Afterwards, a task or a {@link LeaseLock} keeps its lock until it ends or is unlocked. A lease from
     * {@link #acquire} is no longer renewed, and expires unless it is released. This method suits a shutdown hook.
     */
    @Override
    public void close() {
        closed.complete(null);
        leases.forEach(lease -> lease.signal(CancelReason.CANCELLED, false));
    }

    /** Reports a loss that no call will throw. */
    void reportLoss(LockLostException loss) {
    }

    /** Makes close() signal the lease. */
    final Lease register(Lease lease) {
        try {
            if (leases.add(lease)) {
                lease.released.thenRun(() -> leases.remove(lease));
            }
        } catch (Error error) {
            lease.close();
            throw error;
        }
        if (closed.isDone()) {
            lease.signal(CancelReason.CANCELLED, false);
        }
        return lease;
    }

    /** Acquires a lock that the current thread will release. */
    final Holds.Hold hold(String name, LockOptions options) throws LockdException, InterruptedException {
        if (closed.isDone()) {
            throw Reply.closed().toException(Request.Kind.ACQUIRE, name);
        }
        holds.rejectSelfDeadlock(name, options); // the acquire() of a substitute does not check this
        Lease lease = register(acquire(name, options));
        try {
            return holds.add(lease, name, options);
        } catch (Error error) {
            lease.close();
            throw error;
        }
    }

    private <T, E extends Exception> TaskRun<T, E> run(String name, LockOptions options, Task<T, E> task,
            Interrupts interrupts) throws LockdException, InterruptedException {
        Objects.requireNonNull(task, "task");
        TaskRun<T, E> run = new TaskRun<>(); // first, so that a full heap leaves no lock held
        Holds.Hold hold = hold(name, options);
        try {
            run.run(hold.lease, task, interrupts);
            return run;
        } finally {
            holds.remove(hold);
        }
    }

    /** The settings of a client. */
    public static final class Builder {
        private final List<String> urls;
        private String bearerToken;
        private Path tokenFile;
        private Path ca;
        private Path certificate;
        private Path key;
        private SSLContext tls;
        private boolean shuffles;
        private boolean allowsPlaintext;
        private Consumer<? super LockdException> errorHook;
        private Function<HttpClient.Builder, HttpClient> httpFactory; // or null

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
         * Authenticates with the bearer token in a file, such as a Kubernetes service account token.
         *
         * <p>The client reads the file again in the background: every second while it is in use, and after a refusal.
         * If the file stays unusable, it keeps the last valid contents and reports that once to {@link #onError}.
         *
         * @param file contains only the token
         * @return this builder
         */
        public Builder bearerTokenFile(Path file) {
            tokenFile = Objects.requireNonNull(file, "file");
            return this;
        }

        /**
         * Verifies the gateways' certificates with a private CA, instead of the JVM's default CAs. The file is read
         * again like that of {@link #bearerTokenFile}.
         *
         * @param file one or more certificates in PEM format
         * @return this builder
         */
        public Builder caFile(Path file) {
            ca = Objects.requireNonNull(file, "file");
            return this;
        }

        /**
         * Authenticates with a client certificate, such as one from {@code lockctl cert}. The files are read again like
         * that of {@link #bearerTokenFile}.
         *
         * @param certificateFile the certificate and any intermediate certificates, in PEM format
         * @param keyFile its unencrypted private key, in PEM format (PKCS #8, PKCS #1 or SEC 1); can be the same file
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
         * Receives the failures that the client handles itself, such as each attempt at an unreachable gateway. By
         * default, at most one in 10 s is logged as a warning to the {@link System.Logger} named {@code lockd}. A loss
         * from which a call recovers, as {@link LockdClient#lead} does, is always reported, and only once.
         *
         * @param hook runs on one background thread; other failures are dropped while 4,096 are waiting for it
         * @return this builder
         */
        public Builder onError(Consumer<? super LockdException> hook) {
            errorHook = Objects.requireNonNull(hook, "hook");
            return this;
        }

        /**
         * Creates the HTTP clients, for example to set a proxy or to add tracing. Each gateway has one for waiters,
         * one for holders and one for batches. The package replaces a client if its connections seem dead, but never
         * closes one that this function has returned.
         *
         * <p>The function may ignore its argument and return the application's client. Renewals then depend on that
         * client's executor and connections, and the TLS settings of this builder do not apply. With another TLS
         * context, the addresses of a DNS name do not count as separate gateways.
         *
         * @param factory receives a builder with the package's settings, and returns a client that follows no redirects
         * @return this builder
         */
        public Builder httpClient(Function<HttpClient.Builder, HttpClient> factory) {
            httpFactory = Objects.requireNonNull(factory, "factory");
            return this;
        }

        /**
         * Spreads clients over the gateways. By default, the order of the URLs is the order of preference.
         *
         * @param shuffle whether each client puts the URLs in a random order when it is created
         * @return this builder
         */
        public Builder shuffleGateways(boolean shuffle) {
            shuffles = shuffle;
            return this;
        }

        /**
         * Permits a bearer token with http gateways outside loopback or behind a proxy, for example in a service mesh
         * that encrypts the traffic. {@code LOCKD_ALLOW_PLAINTEXT=1} in the environment has the same effect.
         *
         * @param allow whether {@link #build} accepts such a gateway
         * @return this builder
         */
        public Builder allowPlaintext(boolean allow) {
            allowsPlaintext = allow;
            return this;
        }

        /**
         * Creates the client, without contacting a gateway.
         *
         * @return the client
         * @throws IOException if a token, certificate or key file cannot be used
         * @throws IllegalStateException if both a TLS context and its files, or a token and its file, were given;
         *     or if a token would leave the host in clear text, without {@link #allowPlaintext}
         * @throws IllegalArgumentException if an HTTP client follows redirects
         */
        public LockdClient build() throws IOException {
            boolean hasFiles = ca != null || certificate != null;
            if (hasFiles && tls != null) {
                throw new IllegalStateException("sslContext() cannot be combined with caFile() or clientCertificate()");
            }
            if (bearerToken != null && tokenFile != null) {
                throw new IllegalStateException("bearerToken() cannot be combined with bearerTokenFile()");
            }
            ErrorLog errors = new ErrorLog(errorHook);
            SSLContext context = hasFiles || tls != null ? tls : defaultTls();
            Credentials credentials = new Credentials(bearerToken, context, errors);
            credentials.follow(tokenFile, ca, certificate, key);
            List<Gateway> gateways = new ArrayList<>();
            urls.forEach(url -> gateways.add(new Gateway(url, credentials, httpFactory)));
            if (bearerToken != null || tokenFile != null) {
                gateways.forEach(this::checkEncryption);
            }
            if (shuffles) {
                Collections.shuffle(gateways);
            }
            return new GatewayClient(new Gateways(gateways, credentials, errors));
        }

        private void checkEncryption(Gateway gateway) {
            if (!allowsPlaintext && !"1".equals(System.getenv("LOCKD_ALLOW_PLAINTEXT")) && gateway.isExposed()) {
                throw new IllegalStateException("the bearer token would reach " + gateway.url + " or its proxy in clear"
                        + " text; use https://, or set allowPlaintext() or LOCKD_ALLOW_PLAINTEXT=1 if the network"
                        + " encrypts the traffic");
            }
        }

        private static SSLContext defaultTls() throws IOException {
            try {
                return SSLContext.getDefault();
            } catch (NoSuchAlgorithmException error) {
                throw new IOException("cannot set up TLS: " + error.getMessage(), error);
            }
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
