// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The monotonic clock, and waits that it limits. All times are in milliseconds. */
final class Time {
    /** About a century. Adding it to the clock cannot overflow. */
    static final long FOREVER_MS = 100L * 365 * 24 * 60 * 60 * 1000;

    private static final long ORIGIN_NS = System.nanoTime();
    private static final Clock CLOCK = new Clock(() -> (System.nanoTime() - ORIGIN_NS) / 1_000_000,
            System::currentTimeMillis, "/proc/uptime");

    private Time() {
    }

    static long now() {
        return CLOCK.now();
    }

    /** Rounds up, so that a short duration does not become 0, which has its own meaning in requests. */
    static long millis(Duration duration) {
        long ms = Math.max(-FOREVER_MS, Math.min(FOREVER_MS, TimeUnit.MILLISECONDS.convert(duration)));
        return ms < FOREVER_MS && duration.compareTo(Duration.ofMillis(ms)) > 0 ? ms + 1 : ms;
    }

    /** Waits until the future has completed in any way. Returns false after the timeout. */
    static boolean await(long timeoutMs, CompletableFuture<?> future) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        try {
            future.get(timeoutMs, TimeUnit.MILLISECONDS);
            return true;
        } catch (ExecutionException failed) {
            return true;
        } catch (TimeoutException late) {
            return false;
        }
    }

    /** Like {@link #await}, but an interrupt only sets the thread's flag. */
    static boolean awaitUninterruptibly(long timeoutMs, CompletableFuture<?> future) {
        long until = now() + timeoutMs;
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return await(until - now(), future);
                } catch (InterruptedException deferred) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
