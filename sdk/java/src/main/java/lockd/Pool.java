// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/** Connections to a gateway, which an HttpClient keeps. */
final class Pool {
    private static final long REPLACEMENT_INTERVAL_MS = 1000;
    private static final long IDLE_CONNECTION_MS_MAX = 50; // for a request to get one
    private static final long MIGRATION_MS = 20_000; // over which the pools follow a new certificate

    /** Since when the requests for a target have been waiting, while none has got a connection or has ended. */
    private final Map<Target, Long> waitingSinceMs = new ConcurrentHashMap<>();
    /** When the latest overdue request for a target was sent. Owned by the event loop. */
    private final Map<Target, Long> overdueMs = new WeakHashMap<>();
    private final HttpClients clients; // protected by this object's monitor
    private final Credentials credentials;
    private volatile Object identity; // no connection of `http` has an earlier certificate
    private volatile boolean outdated;
    private long migrationMs = Time.FOREVER_MS; // protected by this object's monitor
    private volatile boolean unused; // the client is closed, and has no call or lease left
    private volatile HttpClient http; // null until it is needed
    private volatile long answeredMs = -1; // when the latest response arrived
    private long replacedMs = -1; // owned by the event loop, like the next field
    private long nextReplacementMs;

    Pool(HttpClients clients, Credentials credentials) {
        this.clients = clients;
        this.credentials = credentials;
    }

    synchronized HttpClient http() {
        HttpClient current = http;
        clients.shutDownRetired();
        if (identity != credentials.identity && migrationMs == Time.FOREVER_MS) {
            migrationMs = credentials.tlsChangedMs + ThreadLocalRandom.current().nextLong(MIGRATION_MS);
        }
        if (Time.now() >= migrationMs) {
            discardIfOutdated();
        }
        if (current == null || outdated || clients.hasLatestFailed()) {
            if (unused) {
                throw new IllegalStateException("the client is closed");
            }
            Object earliest = credentials.identity;
            HttpClient created = clients.create();
            if (outdated) {
                clients.retire(current);
            }
            identity = earliest;
            outdated = false;
            migrationMs = Time.FOREVER_MS;
            current = created;
            http = current;
        }
        return current;
    }

    /** This blocks, because the future of sendAsync() is completed in the common pool. An interrupt cancels it. */
    HttpResponse<String> send(Target target, HttpRequest request, HttpResponse.BodyHandler<String> handler,
            Runnable onConnection) throws IOException, InterruptedException {
        HttpClient used = http();
        try {
            if (request.bodyPublisher().filter(body -> body.contentLength() > 0).isPresent()) {
                waitingSinceMs.putIfAbsent(target, Time.now());
            }
            HttpResponse<String> response = used.send(watched(request, () -> {
                waitingSinceMs.remove(target);
                onConnection.run();
            }), handler);
            noteResponse();
            return response;
        } catch (IOException error) {
            // The selector thread of an application's wrapper is unknown, but newer JDKs report its end.
            if (http == used && String.valueOf(error.getMessage()).contains("selector manager closed")) {
                http = null;
            }
            throw error;
        } finally {
            waitingSinceMs.remove(target);
        }
    }

    boolean isConnecting(Target target) {
        return Time.now() - waitingSinceMs.getOrDefault(target, Time.FOREVER_MS) > IDLE_CONNECTION_MS_MAX;
    }

    /** An HttpClient does not report its handshakes, but it asks for the body only once it has a connection. */
    static HttpRequest watched(HttpRequest request, Runnable onConnection) {
        BodyPublisher body = request.bodyPublisher().orElseGet(BodyPublishers::noBody);
        if (body.contentLength() <= 0) {
            return request;
        }
        return HttpRequest.newBuilder(request, (name, value) -> true).POST(BodyPublishers.fromPublisher(subscriber -> {
            onConnection.run();
            body.subscribe(subscriber);
        }, body.contentLength())).build();
    }

    /** An unused pool closes its connections. It is used again if a holder releases its lease after that. */
    void setUnused(boolean isUnused) {
        unused = isUnused;
        if (isUnused) {
            Threads.WORKERS.execute(this::shutDownIfUnused);
        }
    }

    private synchronized void shutDownIfUnused() {
        if (unused) {
            clients.shutDown();
            http = null;
        }
    }

    /** Abandons the connections if any may have an earlier certificate. An HttpClient does not say which it uses. */
    void discardIfOutdated() {
        if (!outdated && http != null && identity != credentials.identity) {
            outdated = true;
            credentials.version.incrementAndGet();
        }
    }

    void noteResponse() {
        answeredMs = Time.now();
    }

    void noteOverdue(Target target, long sentMs) {
        overdueMs.put(target, sentMs);
    }

    /**
     * Precedes each request. Abandons the idle connections, and returns true, if there has been no response since an
     * overdue request for the target was sent. A network fault may have broken all of them. A gateway that is merely
     * busy has had time to answer by now, and keeps its connections, because new ones would add to its load.
     *
     * <p>An HttpClient cannot close its idle connections. It is replaced instead, and closes them when it is garbage
     * collected. One that has had no response has none. One that is connecting stays, or its handshake would be wasted.
     */
    boolean discardIfSilent(Target target) {
        Long sinceMs = overdueMs.remove(target);
        boolean discards = sinceMs != null && answeredMs < sinceMs && answeredMs > replacedMs
                && Time.now() >= nextReplacementMs && !isConnecting(target);
        if (discards) {
            replacedMs = Time.now();
            nextReplacementMs = replacedMs + REPLACEMENT_INTERVAL_MS;
            http = null;
        }
        return discards;
    }
}
