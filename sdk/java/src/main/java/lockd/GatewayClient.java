// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** The client that reaches a cluster through its gateways. */
final class GatewayClient extends LockdClient {
    private static final long READ_MS_MAX = 10_000;
    private static final long CLOSE_MS_MAX = 2000;

    private final Gateways gateways;
    private final Releases releases;
    /** An acquire registers before it checks `closed`, so close() cannot miss it. */
    private final Set<CompletableFuture<?>> acquires = ConcurrentHashMap.newKeySet();

    static {
        Preloader.loadClasses();
    }

    GatewayClient(Gateways gateways) {
        this.gateways = gateways;
        this.releases = new Releases(gateways);
    }

    @Override
    public Lease acquire(String name, LockOptions options) throws LockdException, InterruptedException {
        holds.rejectSelfDeadlock(name, options);
        LockOptions effective = options.periodMs > 0 ? options.failOnCooldown(true) : options;
        CompletableFuture<Void> ended = new CompletableFuture<>();
        acquires.add(ended);
        try {
            return register(options.moreNames.isEmpty()
                    ? new Acquisition(gateways, releases, closed, name, effective, Time.now()).run(false)
                    : LeaseGroup.acquire(gateways, releases, closed, name, effective));
        } finally {
            acquires.remove(ended);
            ended.complete(null);
        }
    }

    @Override
    public Optional<Leader> leader(String name) throws LockdException, InterruptedException {
        Request request = Request.read(Request.Kind.READ, Map.of("name", name));
        Reply reply = closed.isDone() ? Reply.closed() : Call.start(gateways, request, READ_MS_MAX).await(closed);
        if (reply.error() != null) {
            throw reply.toException(request);
        }
        return Leader.of(reply);
    }

    @Override
    public void observe(String name, Consumer<? super Optional<Leader>> listener)
            throws LockdException, InterruptedException {
        try {
            gateways.addUser();
            new Observation(gateways, closed, name, Objects.requireNonNull(listener, "listener")).run();
        } finally {
            gateways.removeUser();
        }
    }

    @Override
    public void close() {
        super.close();
        long untilMs = Time.now() + CLOSE_MS_MAX;
        for (Set<CompletableFuture<?>> work = unfinished(); !work.isEmpty() && Time.now() < untilMs;
                work = unfinished()) {
            Time.awaitUninterruptibly(untilMs - Time.now(),
                    CompletableFuture.allOf(work.toArray(new CompletableFuture<?>[0])));
        }
        releases.stop();
        gateways.close();
        for (Lease lease : leases) {
            if (!lease.scoped) {
                lease.stopRenewing();
            }
        }
    }

    @Override
    void reportLoss(LockLostException loss) {
        gateways.errors.warn(loss);
    }

    /** Each stage registers the next before it ends, so reading them in this order misses none. */
    private Set<CompletableFuture<?>> unfinished() {
        Set<CompletableFuture<?>> work = new HashSet<>(acquires);
        leases.forEach(lease -> work.add(lease.released));
        work.addAll(releases.pending);
        holds.unreleased().forEach(own -> work.remove(own.released));
        return work;
    }
}
