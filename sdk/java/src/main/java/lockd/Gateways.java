// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Future;

/** Chooses the target and the window of each attempt of one client. */
final class Gateways {
    private static final long READ_INTERVAL_MS = 1000;
    private static final long HANDSHAKE_MS = 1000;

    final List<Gateway> all;
    final Credentials credentials;
    final ErrorLog errors;
    final Admission admission = new Admission();
    final RecentWaits recentWaits = new RecentWaits();
    final Renewals renewals = new Renewals(this);
    final GradualStart start = new GradualStart();
    final Spare spare = new Spare(this);
    Call borrower; // the acquire that uses the connections of holders, or null; owned by the event loop

    private final Window acquireWindow = new Window(Descriptors.WINDOW_SIZE);
    private final Window renewalWindow = new Window(Descriptors.WINDOW_SIZE);
    private final Window releaseWindow = new Window(Descriptors.WINDOW_SIZE);
    private Target preferred; // of the next request; protected by this object's monitor
    private int users = 1; // the open client, its calls, observers and renewed leases; likewise
    private Future<?> readTimer; // of the credential files, or null; likewise
    private boolean closed; // owned by the event loop

    Gateways(List<Gateway> all, Credentials credentials, ErrorLog errors) {
        this.all = all;
        this.credentials = credentials;
        this.errors = errors;
        this.preferred = all.get(0).byUrl;
    }

    /** Returns the URLs, each after its addresses if it spreads clients over them, and then the other addresses. */
    List<Target> targets() {
        List<Target> targets = new ArrayList<>();
        all.forEach(gateway -> targets.add(gateway.byUrl));
        all.forEach(gateway -> targets.addAll(gateway.spreads ? targets.indexOf(gateway.byUrl) : targets.size(),
                gateway.resolver.alternatives()));
        return targets;
    }

    synchronized Target first() {
        List<Target> addresses = preferred.gateway.resolver.alternatives();
        preferred = addresses.contains(preferred) ? preferred : preferred.gateway.byUrl;
        // A load balancer that routes by the Host header can reject every address, and still serve the name.
        if (!preferred.isAddress() && preferred.gateway.spreads
                && addresses.stream().anyMatch(address -> address.hasAnswered || address.failedMs < 0)) {
            preferred = addresses.stream().min(Comparator.comparingLong(address -> address.failedMs)).orElseThrow();
        }
        all.forEach(gateway -> gateway.resolver.noteRequest());
        return preferred;
    }

    /** Returns the next target, or the first if the name no longer has this address. */
    Target after(Target target) {
        List<Target> targets = targets();
        return targets.get((targets.indexOf(target) + 1) % targets.size());
    }

    /** How long a handshake keeps its place. Behind one load balancer, only another leads past a hung gateway. */
    long handshakeMs() {
        return (targets().size() > 1 ? 4 : 1) * HANDSHAKE_MS;
    }

    /** A late answer does not lead back to a target that has failed since, for example because it is draining. */
    synchronized void prefer(Target target, long startedMs) {
        preferred = startedMs >= target.refusedMs ? target : preferred;
        target.hasAnswered = true;
        target.gateway.hasAnswered = true;
        target.gateway.resolver.noteAnswer();
    }

    /** Directs further requests away from a target that has failed. */
    synchronized void avoid(Target target, Reply reply) {
        target.failedMs = Time.now();
        target.refusedMs = reply.fault() == Reply.Fault.SILENT ? target.refusedMs : target.failedMs;
        preferred = target.equals(preferred) ? after(target) : preferred;
    }

    /** Ends the probes. The connections are closed when the last call has ended and no lease is renewed. */
    void close() {
        all.forEach(gateway -> gateway.closed = true);
        Threads.LOOP.execute(() -> {
            if (!closed) {
                closed = true;
                targets().forEach(target -> target.batcher.probe.stop());
                removeUser();
            }
        });
    }

    synchronized void addUser() {
        if (users++ == 0) {
            all.forEach(gateway -> gateway.setUnused(false));
        }
        if (credentials.hasFiles() && (readTimer == null || readTimer.isDone())) {
            readTimer = Threads.after(0, this::readWhileInUse);
        }
    }

    private synchronized void readWhileInUse() {
        readTimer = null;
        if (users > (closed ? 0 : 1)) {
            readTimer = Threads.after(READ_INTERVAL_MS, this::readWhileInUse);
            credentials.readSoon();
        }
    }

    synchronized void removeUser() {
        if (--users == 0) {
            all.forEach(gateway -> gateway.setUnused(true));
        }
    }

    Window windowFor(Request request) {
        if (request.isLongPoll()) {
            return new Window(1); // an earlier poll has left an idle connection
        }
        return switch (request.kind()) {
            case RENEW, CHANGE -> renewalWindow;
            case RELEASE -> releaseWindow;
            default -> acquireWindow;
        };
    }
}
