// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/** The current bearer token and TLS context of a client, which follow the changes of their files. */
final class Credentials {
    /** How long a refused call awaits the files before its next attempt. */
    private static final long READ_MS_MAX = 2000;
    /** A certificate and its key are often replaced one after the other, so only a lasting problem is reported. */
    private static final long REPORT_MS = 1500;
    private static final long TRIAL_INTERVAL_MS = 1000; // of a refused token, while the previous one works

    record Token(String text, int version) { }

    /** Increases whenever a new attempt may succeed where an earlier one was refused. */
    final AtomicInteger version = new AtomicInteger();
    volatile SSLContext tls;
    volatile KeyManager[] identity; // from files, or null
    volatile long tlsChangedMs;

    private final ErrorLog errors;
    private final List<Source> sources = new ArrayList<>();
    private volatile Token latest; // its text can be null; its version is 0 unless it is from a file
    private Token accepted; // most recently, or null; protected by this object's monitor, like the next three fields
    private Token earlier; // the accepted token before it, which another gateway may still need, or null
    private Token refused; // and not accepted since, or null
    private long trialMs;
    private TrustManager[] trust; // or null
    private CompletableFuture<Void> nextRead; // requested but not begun, or null; protected by this object's monitor
    private volatile boolean isReading;

    Credentials(String bearerToken, SSLContext tls, ErrorLog errors) {
        this.latest = new Token(bearerToken, 0);
        this.tls = tls;
        this.errors = errors;
    }

    /** Reads the files for the first time. Each path can be null. */
    void follow(Path token, Path ca, Path certificate, Path key) throws IOException {
        if (token != null) {
            sources.add(new Source(List.of(token),
                    files -> latest = new Token(files.get(0).bearerToken(), latest.version + 1)));
        }
        if (ca != null) {
            sources.add(new Source(List.of(ca), files -> setTls(identity, Pem.trust(files.get(0)))));
        }
        if (certificate != null) {
            sources.add(new Source(List.of(certificate, key),
                    files -> setTls(Pem.identity(files.get(0), files.get(1)), trust)));
        }
        for (Source source : sources) {
            source.read();
        }
    }

    boolean hasFiles() {
        return !sources.isEmpty();
    }

    boolean hasIdentityFiles() {
        return latest.version > 0 || identity != null;
    }

    /** A request that {@code continues} a lease, a wait or an observation keeps the token that works. */
    synchronized Token tokenFor(Gateway gateway, boolean continues, boolean mayBeTrial) {
        Token previous = fallbackAt(gateway);
        if (continues && previous != null && !(mayBeTrial && Time.now() >= trialMs)) {
            return previous;
        }
        trialMs = continues ? Time.now() + TRIAL_INTERVAL_MS : trialMs;
        return latest;
    }

    /** Returns null unless the latest token is refused, and the previous one may work. */
    private Token fallbackAt(Gateway gateway) {
        return latest != refused || Time.now() < gateway.fallbackMs ? null : isAccepted(refused) ? earlier : accepted;
    }

    private boolean isAccepted(Token token) {
        return accepted != null && Objects.equals(token.text, accepted.text);
    }

    synchronized void noteAccepted(Token used) {
        if (accepted == null || used.version > accepted.version) {
            earlier = isAccepted(used) ? earlier : accepted;
            accepted = used;
        }
        refused = used == refused ? null : refused;
    }

    /** Returns whether the token was refused, and the request must be repeated at once with another. */
    synchronized boolean noteReply(Gateway gateway, Token used, boolean continues, Reply reply) {
        LockdException error = reply.error();
        if (error == null || reply.code() == Reply.CONFLICT) {
            noteAccepted(used);
        }
        if (reply.fault() != Reply.Fault.UNAUTHENTICATED || reply.isCertificateError()) {
            return false;
        }
        readSoon();
        if (used != latest) {
            gateway.fallbackMs = used == fallbackAt(gateway) ? Time.now() + TRIAL_INTERVAL_MS : gateway.fallbackMs;
            return true;
        }
        if (refused != used && accepted != null && !isAccepted(used)) {
            errors.warn(new LockdException(error.status(), "the new bearer token is refused: " + error.getMessage()
                    + "; the previous token stays in use for held locks and waits", null));
        }
        refused = used;
        trialMs = Time.now() + TRIAL_INTERVAL_MS;
        return continues && fallbackAt(gateway) != null;
    }

    /** The result completes after a read that begins after this call. One worker reads at a time. */
    synchronized CompletableFuture<Void> readSoon() {
        if (nextRead == null) {
            nextRead = new CompletableFuture<>();
        }
        if (!isReading && hasFiles()) {
            try {
                Threads.WORKERS.execute(this::readWhileRequested);
                isReading = true;
            } catch (OutOfMemoryError noThread) {
                // The request must continue, and the next call tries again.
            }
        }
        return nextRead;
    }

    /** Like readSoon(), but a slow read counts as a change, because the files may hold valid credentials. */
    CompletableFuture<?> refresh() {
        CompletableFuture<Void> result = hasFiles() ? readSoon().copy() : CompletableFuture.completedFuture(null);
        Threads.after(READ_MS_MAX, () -> {
            version.addAndGet(result.isDone() ? 0 : 1);
            result.complete(null);
        });
        return result;
    }

    private void readWhileRequested() {
        try {
            for (CompletableFuture<Void> read = takeRequest(); read != null; read = takeRequest()) {
                sources.forEach(Source::update);
                read.complete(null);
            }
        } catch (OutOfMemoryError retriedLater) {
            isReading = false;
        }
    }

    private synchronized CompletableFuture<Void> takeRequest() {
        CompletableFuture<Void> read = nextRead;
        nextRead = null;
        isReading = read != null;
        return read;
    }

    /** A new context also keeps a resumed TLS session from presenting the previous certificate. */
    private void setTls(KeyManager[] newIdentity, TrustManager[] newTrust) throws IOException {
        tls = Pem.context(newIdentity, newTrust);
        tlsChangedMs = Time.now();
        identity = newIdentity;
        trust = newTrust;
    }

    private interface Loader {
        /** Changes nothing if it throws. */
        void load(List<CredentialFile> files) throws IOException;
    }

    /** The files of one credential. */
    private final class Source {
        private final List<Path> paths;
        private final Loader loader;
        private List<String> loaded = List.of();
        private long reportMs = -1; // negative while the files are valid

        Source(List<Path> paths, Loader loader) {
            this.paths = paths;
            this.loader = loader;
        }

        void read() throws IOException {
            List<CredentialFile> files = new ArrayList<>();
            for (Path path : paths) {
                files.add(CredentialFile.read(path));
            }
            List<String> texts = files.stream().map(CredentialFile::text).toList();
            if (!texts.equals(loaded)) {
                loader.load(files);
                loaded = texts;
                version.incrementAndGet();
            }
        }

        void update() {
            try {
                read();
                reportMs = -1;
            } catch (IOException | RuntimeException error) {
                if (reportMs < 0) {
                    reportMs = Time.now() + REPORT_MS;
                } else if (Time.now() >= reportMs) {
                    reportMs = Time.FOREVER_MS;
                    errors.warn(new LockdException("MISUSE", "cannot read " + paths + " again: " + error
                            + "; the client keeps the previous contents", error));
                }
            }
        }
    }
}
