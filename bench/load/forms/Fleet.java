// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;

/** Fleet GATEWAYS LOCKS CLIENTS TTL_S PREFIX: the generator of bench/http-fleet for Java. */
public final class Fleet {
    private static final int WARM_UP_CLIENTS = 200;
    private static final AtomicBoolean HAS_FAILED = new AtomicBoolean();

    private Fleet() { }

    public static void main(String[] arguments) throws Exception {
        int locks = Integer.parseInt(arguments[1]);
        int clients = Integer.parseInt(arguments[2]);
        LockOptions options = LockOptions.defaults().ttl(Duration.ofSeconds(Long.parseLong(arguments[3])));
        LockdClient.Builder builder = LockdClient.builder(arguments[0].split(",")).onError(error -> { })
                .sslContext(trust(Path.of(System.getenv("SSL_CERT_FILE"))))
                .bearerToken(System.getenv("LOCKD_BEARER_TOKEN"));
        warmUp(builder, Math.min(clients, WARM_UP_CLIENTS), arguments[4] + "/warm-up");
        List<Holder> holders = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            holders.add(new Holder(builder.build(), arguments[4] + "/" + i, options));
        }

        System.out.println("{\"ready\": true}");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        ExecutorService threads = Executors.newFixedThreadPool(Integer.parseInt(input.readLine()));
        List<Future<?>> starts = new ArrayList<>();
        holders.forEach(holder -> starts.add(threads.submit(() -> holder.acquireAll(locks))));
        threads.shutdown();
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            report(starts, line.equals("pending") ? List.of() : holders);
        }
        System.exit(0);
    }

    /** Otherwise, a cold start would mostly measure the loading and compilation of classes. */
    private static void warmUp(LockdClient.Builder builder, int clients, String name) throws Exception {
        for (int i = 0; i < clients; i++) {
            try (LockdClient client = builder.build()) {
                client.acquire(name, LockOptions.defaults()).close();
            }
        }
    }

    private static SSLContext trust(Path caFile) throws Exception {
        KeyStore roots = KeyStore.getInstance(KeyStore.getDefaultType());
        roots.load(null, null);
        try (InputStream file = Files.newInputStream(caFile)) {
            roots.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(file));
        }
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(roots);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, factory.getTrustManagers(), null);
        return context;
    }

    private static void report(List<Future<?>> starts, List<Holder> holders) throws Exception {
        int pending = starts.size();
        for (Future<?> start : starts) {
            if (start.isDone()) {
                start.get(); // throws if a thread could not be started
                pending--;
            }
        }
        List<Long> counts = holders.stream().map(Holder::countLost).toList();
        System.out.println("{\"pending\": " + pending + ", \"lost\": " + counts.stream().reduce(0L, Long::sum)
                + ", \"intact\": " + counts.stream().filter(count -> count == 0).count() + "}");
    }

    /** The leases of one client. */
    private static final class Holder {
        private final LockdClient client;
        private final String prefix;
        private final LockOptions options;
        private final Queue<Lease> leases = new ConcurrentLinkedQueue<>();
        private final AtomicInteger failed = new AtomicInteger();

        Holder(LockdClient client, String prefix, LockOptions options) {
            this.client = client;
            this.prefix = prefix;
            this.options = options;
        }

        void acquireAll(int locks) {
            List<CompletableFuture<Void>> calls = new ArrayList<>();
            for (int i = 1; i < locks; i++) {
                String name = prefix + "/" + i;
                calls.add(CompletableFuture.runAsync(() -> acquire(name), call -> new Thread(call).start()));
            }
            acquire(prefix + "/0");
            calls.forEach(CompletableFuture::join);
        }

        private void acquire(String name) {
            try {
                leases.add(client.acquire(name, options));
            } catch (LockdException | InterruptedException failure) {
                if (!HAS_FAILED.getAndSet(true)) {
                    System.err.println(failure);
                }
                failed.incrementAndGet();
            }
        }

        long countLost() {
            return failed.get() + leases.stream().filter(lease -> !lease.isValid()).count();
        }
    }
}
