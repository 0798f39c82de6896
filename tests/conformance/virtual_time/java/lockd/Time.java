// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Replaces the package's class with virtual time. Interrupts have no effect. */
final class Time {
    private Time() {
    }

    static long now() {
        return Threads.nowMs;
    }

    static long millis(Duration duration) {
        return duration.toMillis();
    }

    static boolean await(long timeoutMs, CompletableFuture<?> future) {
        CompletableFuture<Void> timeout = new CompletableFuture<>();
        Threads.after(timeoutMs, () -> timeout.complete(null));
        Threads.suspend(resume -> CompletableFuture.anyOf(future, timeout).whenComplete((any, error) -> resume.run()));
        return future.isDone();
    }

    static boolean awaitUninterruptibly(long timeoutMs, CompletableFuture<?> future) {
        return await(timeoutMs, future);
    }
}
