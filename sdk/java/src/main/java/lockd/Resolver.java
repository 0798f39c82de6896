// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.UnknownHostException;
import java.util.List;

/**
 * Keeps the addresses of a DNS name. They expire unless a lookup or an answer of the gateway confirms them, because
 * another host may get them.
 */
final class Resolver {
    private static final long LOOKUP_INTERVAL_MS = 1000; // while attempts fail
    private static final long REFRESH_INTERVAL_MS = 10_000; // while the client sends requests
    private static final long LIFETIME_MS = 30_000;
    private static final long PATIENCE_MS = 1000; // lookups that fail or hang for this time are a DNS outage

    interface Lookup {
        List<Target> find(List<Target> known) throws UnknownHostException;
    }

    private final Lookup lookup; // null if the client must not choose addresses
    private volatile List<Target> found = List.of();
    private volatile long lookedUpMs = -LIFETIME_MS; // when the latest lookup ended; FOREVER_MS while one is running
    private long expiryMs;
    private long outageFromMs = Time.FOREVER_MS; // is earlier until a lookup succeeds

    Resolver(Lookup lookup) {
        this.lookup = lookup;
    }

    /** Returns the addresses to try besides the name. */
    synchronized List<Target> alternatives() {
        return (found.size() > 1 || Time.now() >= outageFromMs) && Time.now() < expiryMs ? found : List.of();
    }

    /**
     * After an idle time, the lookup follows the request. If it ran beside that of the HTTP client, one of them could
     * get the expired entry of the JVM's cache while the other is removing it.
     */
    synchronized void noteRequest() {
        if (found.isEmpty() || Time.now() < expiryMs) {
            refresh(REFRESH_INTERVAL_MS);
        }
    }

    synchronized void noteAnswer() {
        if (Time.now() < expiryMs) {
            expiryMs = Time.now() + LIFETIME_MS;
        } else if (!found.isEmpty()) {
            refresh(REFRESH_INTERVAL_MS);
        }
    }

    /** Restores expired addresses if a DNS outage would otherwise cost a holder its lock. */
    synchronized void noteFailure(boolean ofHolder) {
        refresh(LOOKUP_INTERVAL_MS);
        if (ofHolder && Time.now() >= outageFromMs) {
            expiryMs = Time.now() + LIFETIME_MS;
        }
    }

    /** Starts a lookup in the background, unless one has ended within the interval. */
    private synchronized void refresh(long intervalMs) {
        if (lookup == null || Time.now() < lookedUpMs + intervalMs) {
            return;
        }
        if (outageFromMs == Time.FOREVER_MS || Time.now() >= lookedUpMs + LIFETIME_MS) { // an old failure says nothing
            outageFromMs = Time.now() + PATIENCE_MS;
        }
        lookedUpMs = Time.now();
        Threads.WORKERS.execute(this::lookUp);
    }

    private void lookUp() {
        lookedUpMs = Time.FOREVER_MS; // only here, because the worker may fail to start
        try {
            adopt(lookup.find(found));
        } catch (UnknownHostException ignored) {
            // The attempts that go to the name report this.
        } finally {
            lookedUpMs = Time.now();
        }
    }

    private synchronized void adopt(List<Target> addresses) {
        found = addresses;
        expiryMs = Time.now() + LIFETIME_MS;
        outageFromMs = Time.FOREVER_MS;
    }
}
