// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;

/** Forms GATEWAY: the generator of the workload "forms" for Java (bench/README.md). */
public final class Forms {
    private Forms() { }

    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        ExecutorService threads = Executors.newCachedThreadPool();
        try (LockdClient client = LockdClient.builder(arguments[0]).build()) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                measure(client, threads, Integer.parseInt(words[0]), Long.parseLong(words[1]));
            }
        } finally {
            threads.shutdownNow();
        }
    }

    private static void measure(LockdClient client, ExecutorService threads, int callers, long durationMs)
            throws Exception {
        long cpuBeganMs = cpuMs();
        long beganNs = System.nanoTime();
        List<Callable<Long>> calls = new ArrayList<>();
        for (int i = 0; i < callers; i++) {
            String name = "bench/java/" + i;
            calls.add(() -> call(client, name, beganNs + durationMs * 1_000_000));
        }
        long done = 0;
        for (Future<Long> call : threads.invokeAll(calls)) {
            done += call.get();
        }
        System.out.printf(Locale.ROOT, "{\"done\": %d, \"seconds\": %f, \"cpu_ms\": %d}%n", done,
                (System.nanoTime() - beganNs) / 1e9, cpuMs() - cpuBeganMs);
    }

    private static long call(LockdClient client, String name, long endNs) throws Exception {
        long done = 0;
        do {
            client.withLock(name, LockOptions.defaults(), Lease::isCancelled);
            done++;
        } while (System.nanoTime() - endNs < 0);
        return done;
    }

    private static long cpuMs() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
    }
}
