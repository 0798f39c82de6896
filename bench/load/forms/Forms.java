// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;

/** Forms GATEWAY [LOCKS]: the generator of the workloads "forms" and "held" for Java (bench/README.md). */
public final class Forms {
    private static final int ACQUIRING_THREADS = 1000;

    private Forms() { }

    public static void main(String[] arguments) throws Exception {
        LockdClient.Builder builder = LockdClient.builder(arguments[0]);
        if (arguments[0].startsWith("https:")) {
            builder.caFile(Path.of(System.getenv("SSL_CERT_FILE")));
        }
        try (LockdClient client = builder.bearerToken(System.getenv("LOCKD_BEARER_TOKEN")).build()) {
            if (arguments.length > 1) {
                hold(client, Integer.parseInt(arguments[1]));
            } else {
                serve(client);
            }
        }
    }

    private static void hold(LockdClient client, int locks) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(ACQUIRING_THREADS);
        List<Future<Lease>> calls = new ArrayList<>();
        for (int i = 0; i < locks; i++) {
            String name = "bench/java/" + i;
            calls.add(threads.submit(() -> client.acquire(name, LockOptions.defaults())));
        }
        List<Lease> leases = new ArrayList<>();
        for (Future<Lease> call : calls) {
            try {
                leases.add(call.get());
            } catch (ExecutionException failure) {
                System.err.println(failure.getCause());
            }
        }
        System.out.println("{\"acquired\": " + leases.size() + "}");
        System.in.readAllBytes();
        System.out.println("{\"lost\": " + leases.stream().filter(Lease::isCancelled).count() + "}");
        threads.shutdown();
    }

    private static void serve(LockdClient client) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                measure(client, threads, Integer.parseInt(words[0]), Integer.parseInt(words[2]),
                        Long.parseLong(words[1]), Long.parseLong(words[3]));
            }
        } finally {
            threads.shutdownNow();
        }
    }

    private static void measure(LockdClient client, ExecutorService threads, int callers, int locks, long durationMs,
            long workMs) throws Exception {
        long jitBeganMs = jitMs();
        long cpuBeganMs = cpuMs();
        long beganNs = System.nanoTime();
        List<Callable<Long>> calls = new ArrayList<>();
        for (int i = 0; i < callers; i++) {
            String name = "bench/java/" + i % locks;
            calls.add(() -> call(client, name, beganNs + durationMs * 1_000_000, workMs));
        }
        long done = 0;
        for (Future<Long> call : threads.invokeAll(calls)) {
            done += call.get();
        }
        System.out.printf(Locale.ROOT, "{\"done\": %d, \"seconds\": %f, \"cpu_ms\": %d, \"jit_ms\": %d}%n", done,
                (System.nanoTime() - beganNs) / 1e9, cpuMs() - cpuBeganMs, jitMs() - jitBeganMs);
    }

    private static long call(LockdClient client, String name, long endNs, long workMs) throws Exception {
        long done = 0;
        do {
            client.withLock(name, LockOptions.defaults(), lease -> {
                if (workMs > 0) {
                    Thread.sleep(workMs);
                }
                return lease.isCancelled();
            });
            done++;
        } while (System.nanoTime() - endNs < 0);
        return done;
    }

    private static long jitMs() {
        return ManagementFactory.getCompilationMXBean().getTotalCompilationTime();
    }

    private static long cpuMs() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
    }
}
