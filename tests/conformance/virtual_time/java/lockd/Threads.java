// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;

/** Replaces the package's class. Only one thread runs at a time, and the clock advances when none can. */
final class Threads {
    static final ScheduledThreadPoolExecutor LOOP = executor(action -> after(0, action));
    static final ExecutorService WORKERS = executor(work -> after(0, () -> startWorker(work)));
    static final Executor BEFORE_EXIT = WORKERS;
    static long nowMs;
    static long failedMs = -1;

    private static final TreeMap<Long, Queue<FutureTask<?>>> TIMERS = new TreeMap<>();
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();
    private static final Semaphore LOOP_TURN = new Semaphore(0);

    private Threads() {
    }

    static Future<?> after(long delayMs, Runnable action) {
        FutureTask<?> timer = new FutureTask<>(action, null);
        TIMERS.computeIfAbsent(nowMs + Math.max(0, delayMs), due -> new ArrayDeque<>()).add(timer);
        return timer;
    }

    static boolean offer(Executor executor, Runnable action) {
        executor.execute(action);
        return true;
    }

    static ExecutorService pool(int core, int max, BlockingQueue<Runnable> queue, String name) {
        return LOOP;
    }

    static void runUntil(long endMs) throws Exception {
        while (!TIMERS.isEmpty() && TIMERS.firstKey() < endMs) {
            nowMs = TIMERS.firstKey();
            for (FutureTask<?> timer : TIMERS.remove(nowMs)) {
                timer.run();
                if (!timer.isCancelled()) {
                    timer.get();
                }
            }
        }
    }

    /** Suspends the calling worker until the action that the consumer receives has been run. */
    static void suspend(Consumer<Runnable> resumption) {
        Semaphore turn = new Semaphore(0);
        resumption.accept(() -> after(0, () -> {
            turn.release();
            LOOP_TURN.acquireUninterruptibly();
        }));
        LOOP_TURN.release();
        turn.acquireUninterruptibly();
    }

    private static void startWorker(Runnable work) {
        THREADS.execute(() -> {
            try {
                work.run();
            } finally {
                LOOP_TURN.release();
            }
        });
        LOOP_TURN.acquireUninterruptibly();
    }

    private static ScheduledThreadPoolExecutor executor(Executor target) {
        return new ScheduledThreadPoolExecutor(0) {
            @Override
            public void execute(Runnable action) {
                target.execute(action);
            }

            @Override
            public Future<?> submit(Runnable action) {
                FutureTask<?> task = new FutureTask<>(action, null);
                target.execute(task);
                return task;
            }

            @Override
            public <T> Future<T> submit(Callable<T> action) {
                FutureTask<T> task = new FutureTask<>(action);
                target.execute(task);
                return task;
            }
        };
    }
}
