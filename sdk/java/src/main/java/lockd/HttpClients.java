// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.net.http.HttpClient;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Function;
import javax.net.ssl.SSLContext;

/** Creates the HTTP clients of one pool, and shuts down those that the application has not supplied. */
final class HttpClients {
    private final SSLContext tls;
    private final Function<HttpClient.Builder, HttpClient> factory; // the application's, or null
    /** With the selector thread of each, or null. The garbage collector may end a client that was replaced. */
    private final Map<HttpClient, Thread> own = new WeakHashMap<>();
    private final Map<HttpClient, Long> retiredUntilMs = new WeakHashMap<>();
    private Thread latestSelector; // or null if it is unknown

    HttpClients(SSLContext tls, Function<HttpClient.Builder, HttpClient> factory) {
        this.tls = tls;
        this.factory = factory;
    }

    /** HTTP/1.1 gives each request its own connection, so that none waits for another. */
    HttpClient create() {
        // The client's many small tasks never block. An unbounded pool would start a thread for each on a busy host.
        Executor tasks = Threads.pool(1, 1, new LinkedBlockingQueue<>(), "lockd-http")::execute;
        HttpClient.Builder builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).executor(tasks)
                .sslContext(tls);
        HttpClient http = factory == null ? builder.build() : factory.apply(builder);
        latestSelector = selectorOf(http);
        if (factory == null) {
            own.put(http, latestSelector);
        } else if (http.followRedirects() != HttpClient.Redirect.NEVER) {
            throw new IllegalArgumentException("the HTTP client follows redirects, which could expose the bearer "
                    + "token; use HttpClient.Redirect.NEVER");
        }
        return http;
    }

    /** Any error in a client's selector thread ends that thread. All later requests then fail or hang. */
    boolean hasLatestFailed() {
        return latestSelector != null && !latestSelector.isAlive();
    }

    /** Lets a replaced client finish its attempts. An event stream resumes with the next client. */
    void retire(HttpClient http) {
        if (own.containsKey(http)) {
            retiredUntilMs.put(http, Time.now() + 2 * Attempt.TIMEOUT_MS);
        }
    }

    void shutDownRetired() {
        retiredUntilMs.entrySet().removeIf(retired -> {
            boolean isDue = Time.now() >= retired.getValue();
            if (isDue) {
                shutDown(retired.getKey(), own.remove(retired.getKey()));
            }
            return isDue;
        });
    }

    void shutDown() {
        own.forEach(HttpClients::shutDown);
        own.clear();
    }

    private static void shutDown(HttpClient http, Thread selector) {
        try {
            HttpClient.class.getMethod("shutdownNow").invoke(http);
        } catch (ReflectiveOperationException beforeJava21) {
            if (selector != null) {
                selector.interrupt(); // it closes the connections and ends
            }
        }
    }

    /** Finds the thread that a new client has started, by the number at the end of the client's description. */
    private static Thread selectorOf(HttpClient http) {
        String name = http.toString().replaceFirst(".*\\((\\d+)\\)$", "HttpClient-$1-SelectorManager");
        Thread[] threads = new Thread[2 * Thread.activeCount()];
        for (int i = Thread.enumerate(threads) - 1; i >= 0; i--) {
            if (threads[i].getName().equals(name)) {
                return threads[i];
            }
        }
        return null;
    }
}
