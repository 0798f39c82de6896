// SPDX-License-Identifier: Apache-2.0
package lockd;

/**
 * Passes one signal to the application, with resources that were obtained in advance. The action runs on a watchdog's
 * thread. If an earlier action blocks that thread, it runs on a worker too, so it must be idempotent.
 */
final class Delivery implements Runnable {
    private static final long PATIENCE_MS = 20;

    private final Watchdog.Alarm direct;
    private final Watchdog.Alarm fallback;

    Delivery(Watchdog watchdog, Runnable action) {
        fallback = Watchdog.RECOVERY.new Alarm(
                () -> Threads.offer(Threads.WORKERS, action) ? Watchdog.NEVER : Time.now() + PATIENCE_MS);
        direct = watchdog.new Alarm(() -> {
            fallback.cancel();
            Thread.interrupted(); // an earlier callback may have set the flag
            action.run();
            return Watchdog.NEVER;
        });
    }

    /** May be called once. */
    @Override
    public void run() {
        fallback.set(Time.now() + PATIENCE_MS);
        direct.set(0);
    }
}
