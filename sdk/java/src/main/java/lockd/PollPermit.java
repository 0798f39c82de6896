// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.LinkedList;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;

/**
 * Lets a waiter occupy its own connection with long polls. Permits are granted in the order of the waiters.
 * All clients share them, like the descriptors.
 */
final class PollPermit {
    private static final int MANY_WAITERS = 8;
    /** Its monitor protects all state. Removal from it needs no memory. */
    private static final Queue<PollPermit> QUEUE = new LinkedList<>();
    private static int free = Descriptors.LONG_POLLS_MAX;

    private final CompletableFuture<Void> granted = new CompletableFuture<>();
    private CompletableFuture<?> grantedOrStopped; // or null
    private boolean requested;

    /** Returns whether batches of long polls would save more connections than they and their probe need. */
    static boolean areWaitersMany() {
        synchronized (QUEUE) {
            return Descriptors.LONG_POLLS_MAX - free >= MANY_WAITERS;
        }
    }

    /** Returns whether the permit is granted. Otherwise it stays queued until release(). */
    boolean request() {
        synchronized (QUEUE) {
            if (!requested) {
                QUEUE.add(this);
                requested = true;
                grantNext();
            }
            return granted.isDone();
        }
    }

    void await(long limitMs, CompletableFuture<?> stop) throws InterruptedException {
        if (!request()) {
            if (grantedOrStopped == null) {
                grantedOrStopped = CompletableFuture.anyOf(granted, stop);
            }
            Time.await(limitMs, grantedOrStopped);
        }
    }

    /** May be called once. */
    void release() {
        synchronized (QUEUE) {
            if (granted.isDone()) {
                free++;
                grantNext();
            } else if (requested) {
                QUEUE.remove(this);
                granted.complete(null); // or `stop` would retain this object's futures
            }
        }
    }

    private static void grantNext() {
        if (free > 0 && !QUEUE.isEmpty()) {
            free--;
            QUEUE.remove().granted.complete(null);
        }
    }
}
