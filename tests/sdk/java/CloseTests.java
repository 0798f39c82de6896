// SPDX-License-Identifier: Apache-2.0
import java.io.File;
import java.net.http.HttpClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;

/** What remains of closed clients. It needs a JVM without other clients, and never asks for a garbage collection. */
final class CloseTests {
    private static final LockOptions OPTIONS = LockOptions.defaults().ttl(Duration.ofMinutes(10))
            .maxWait(Duration.ofSeconds(Suite.PATIENCE_S));
    private static final List<LockdClient> REACHABLE = new ArrayList<>();

    private CloseTests() {
    }

    public static void main(String[] arguments) throws Exception {
        Suite.run(CloseTests.class);
    }

    private static LockdClient.Builder builder() {
        return GatewayTests.builder(System.getenv("LOCKD_GATEWAYS").split(",")[0]);
    }

    private static LockdClient connect() throws Exception {
        REACHABLE.add(0, builder().build());
        return REACHABLE.get(0);
    }

    private static void awaitEndOfThreads(String pattern) throws Exception {
        Suite.eventually("the end of " + pattern, () -> Thread.getAllStackTraces().keySet().stream()
                .noneMatch(thread -> thread.getName().matches(pattern)));
    }

    private static int descriptors() {
        return new File("/proc/self/fd").list().length;
    }

    static void testClosedClientsLeaveNoThreadOrConnection() throws Exception {
        int before = descriptors();
        for (int i = 0; i < 30; i++) {
            try (LockdClient client = connect()) {
                client.withLock("closed", OPTIONS, Lease::token);
            }
        }
        awaitEndOfThreads("(HttpClient|lockd).*");
        Suite.check(descriptors() < before + 30, descriptors() - before + " more descriptors");
    }

    static void testLeaseCanBeReleasedAfterTheConnectionsAreClosed() throws Exception {
        LockdClient client = connect();
        Lease lease = client.acquire("closed", OPTIONS);
        client.close();
        client.close();
        awaitEndOfThreads("HttpClient.*");
        lease.release(Duration.ZERO);
        awaitEndOfThreads("HttpClient.*");
    }

    /** The tests run in the order of their names, and this one leaves a thread. */
    static void testSuppliedClientStaysUsable() throws Exception {
        HttpClient shared = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        for (int i = 0; i < 5; i++) {
            try (LockdClient client = builder().httpClient(ignored -> shared).build()) {
                client.withLock("closed", OPTIONS, Lease::token);
            }
        }
    }
}
