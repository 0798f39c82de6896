// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;

/** Where an attempt goes: a gateway's own URL, or that URL with one of the addresses of its DNS name. */
final class Target {
    final Gateway gateway;
    final String url;
    final Batcher batcher = new Batcher(this);
    final Window probeHandshakes;
    final Window urgentHandshakes; // of renewals at the end of their leases
    /** Starts the long polls. That can block in a DNS lookup, which must not delay other targets. */
    final Executor polls = Threads.pool(1, 1, new LinkedBlockingQueue<>(), "lockd-polls");
    boolean hasAnswered; // at least once; protected by the monitor of Gateways, like the next two fields
    long failedMs = -1; // of the latest failure
    long refusedMs = -1; // of the latest failure other than silence

    private final Window holderHandshakes;
    private final Window otherHandshakes;

    Target(Gateway gateway, String url) {
        this.gateway = gateway;
        this.url = url;
        int handshakesMax = url.startsWith("https:") ? 1 : Integer.MAX_VALUE;
        probeHandshakes = new Window(handshakesMax);
        urgentHandshakes = new Window(handshakesMax);
        holderHandshakes = new Window(handshakesMax);
        otherHandshakes = new Window(handshakesMax);
    }

    Window handshakesFor(boolean isHolder) {
        return isHolder ? holderHandshakes : otherHandshakes;
    }

    boolean isAddress() {
        return !url.equals(gateway.url);
    }

    @Override
    public String toString() {
        return isAddress() ? gateway.url + " (" + url + ")" : url;
    }
}
