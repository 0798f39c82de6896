// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * The package's threads. Nothing runs in the common pool, which the application can fill. Idle threads end, so
 * they need no shutdown.
 */
final class Threads {
    private static final long IDLE_S = 5;
    private static final long OFFER_PAUSE_MS = 250;

    /** Runs whatever may block. It is unbounded, so that a blocked callback delays no renewal. */
    static final ExecutorService WORKERS = pool(0, Integer.MAX_VALUE, new SynchronousQueue<>(), "lockd-worker");

    /** The only thread that is not a daemon. It ends as soon as it has no work. */
    static final Executor BEFORE_EXIT = new ThreadPoolExecutor(0, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>(),
            work -> {
                Thread thread = factory("lockd-release").newThread(work);
                thread.setDaemon(false);
                return thread;
            });

    /** The event loop, which runs timers and owns the state of calls and windows. Its actions never block. */
    static final ScheduledThreadPoolExecutor LOOP = new ScheduledThreadPoolExecutor(1, factory("lockd-loop")) {
        @Override
        public ScheduledFuture<?> schedule(Runnable action, long delay, TimeUnit unit) { // execute() calls this too
            return super.schedule(() -> {
                try {
                    action.run();
                } catch (RuntimeException | Error error) {
                    noteFailure(error);
                }
            }, delay, unit);
        }
    };

    /** The latest error that has aborted or prevented an action, usually for lack of memory or threads. */
    static volatile Throwable failure;
    static volatile long failedMs = -1;
    private static long nextOfferMs;

    static {
        LOOP.setKeepAliveTime(IDLE_S, TimeUnit.SECONDS);
        LOOP.allowCoreThreadTimeOut(true);
        LOOP.setRemoveOnCancelPolicy(true);
    }

    private Threads() {
    }

    /** Runs an action on the event loop after a delay. */
    static Future<?> after(long delayMs, Runnable action) {
        return LOOP.schedule(action, delayMs, TimeUnit.MILLISECONDS);
    }

    /**
     * Submits an action for Watchdog.RECOVERY, and returns false if it may not run. A failed allocation takes a full
     * garbage collection, so none is tried for a while after one.
     */
    static boolean offer(Executor executor, Runnable action) {
        try {
            if (Time.now() >= nextOfferMs) {
                executor.execute(action);
                return true;
            }
        } catch (RuntimeException | Error error) {
            noteFailure(error);
            nextOfferMs = Time.now() + OFFER_PAUSE_MS;
        }
        return false;
    }

    private static void noteFailure(Throwable error) {
        failure = error;
        failedMs = Time.now();
    }

    static ExecutorService pool(int core, int max, BlockingQueue<Runnable> queue, String name) {
        ThreadPoolExecutor pool = new ThreadPoolExecutor(core, max, IDLE_S, TimeUnit.SECONDS, queue, factory(name));
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    /** Returns whether the current thread is a virtual thread, which Java 17 does not have. */
    static boolean isVirtual() {
        try {
            return (Boolean) Thread.class.getMethod("isVirtual").invoke(Thread.currentThread());
        } catch (ReflectiveOperationException unsupported) {
            return false;
        }
    }

    static ThreadFactory factory(String name) {
        return work -> {
            Thread thread = new Thread(null, work, name, 0, false);
            thread.setDaemon(true);
            thread.setPriority(Thread.NORM_PRIORITY);
            return thread;
        };
    }
}
