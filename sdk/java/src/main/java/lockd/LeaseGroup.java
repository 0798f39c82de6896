// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * Several locks that are held together. Its signals fire with those of any part. A part fires them under its own mutex,
 * so this class never calls a part under the group's.
 */
final class LeaseGroup extends Lease {
    private final List<RenewedLease> parts;

    private LeaseGroup(Lease named, List<RenewedLease> parts) {
        super(named.name(), named.token());
        this.parts = parts;
        for (RenewedLease part : parts) {
            part.when(part.loss, () -> signal(part.loss.join(), true));
            part.when(part.cancellation, () -> signal(part.cancellation.join(), false));
        }
        CompletableFuture.allOf(parts.stream().map(part -> part.released).toArray(CompletableFuture<?>[]::new))
                .thenRun(() -> released.complete(null));
    }

    /** Acquires the lock and those of LockOptions.moreNames(), one after another. */
    static Lease acquire(Gateways gateways, Releases releases, CompletableFuture<?> closed, String name,
            LockOptions options) throws LockdException, InterruptedException {
        List<String> names = options.namesWith(name);
        long beginMs = Time.now();
        while (true) {
            List<RenewedLease> parts = new ArrayList<>(names.size());
            CompletableFuture<String> signal = new CompletableFuture<>(); // with the name of any part
            CompletableFuture<?> stop = CompletableFuture.anyOf(closed, signal);
            LeaseGroup group = null;
            try {
                for (String next : names) {
                    // The time must not run while the call waits for a later lock. Any recall signals the group.
                    LockOptions own = parts.size() == names.size() - 1 ? options : options.maxHold(Duration.ZERO);
                    RenewedLease part = new Acquisition(gateways, releases, stop, next, own, beginMs)
                            .run(!parts.isEmpty());
                    parts.add(part);
                    part.when(part.cancellation, () -> signal.complete(next));
                }
                if (parts.stream().noneMatch(Lease::isCancelled)) {
                    group = new LeaseGroup(parts.get(names.indexOf(name)), parts);
                    return group;
                }
            } catch (LockdException error) {
                if (closed.isDone() || !signal.isDone()) {
                    throw error;
                }
            } finally {
                signal.complete(name); // `closed` then forgets `stop`
                if (group == null) {
                    RenewedLease.releaseAll(parts, 0, true);
                }
            }
            // Taking an earlier lock again while holding a later one could deadlock, so the call starts again.
            List<RenewedLease> lost = parts.stream().filter(Lease::isLost).toList();
            lost.forEach(part -> gateways.errors.warn(part.lossException(null)));
            if (lost.isEmpty()) {
                gateways.errors.report(new LockdException("CANCELLED",
                        "acquiring " + names + " again: " + signal.join() + " was recalled", null, signal.join(),
                        false));
            }
            Time.await(Failures.BACKOFF_MS_MIN, closed);
        }
    }

    @Override
    public Map<String, Long> tokens() {
        return parts.stream().collect(Collectors.toUnmodifiableMap(Lease::name, Lease::token));
    }

    @Override
    public boolean isValid() {
        for (int i = 0; i < parts.size(); i++) { // an iterator would need memory
            parts.get(i).isValid();
        }
        return super.isValid();
    }

    @Override
    public void setValue(String value) throws LockdException, InterruptedException {
        for (RenewedLease part : parts) {
            if (!isValid()) {
                throw lossException(null);
            }
            part.setValue(value);
        }
    }

    @Override
    public void release(Duration cooldown) throws LockdException {
        releaseParts(cooldownMs(cooldown));
        if (isLost()) {
            throw lossException(null);
        }
        for (RenewedLease part : parts) {
            part.checkConfirmation();
        }
    }

    @Override
    public void close() {
        releaseParts(RenewedLease.REST_OF_PERIOD);
    }

    @Override
    void stopRenewing() {
        parts.forEach(Lease::stopRenewing);
    }

    @Override
    boolean isLost() {
        return parts.stream().anyMatch(Lease::isLost);
    }

    @Override
    LockLostException lossException(Throwable cause) {
        return parts.stream().filter(Lease::isLost).findFirst().map(part -> part.lossException(cause))
                .orElseGet(() -> super.lossException(cause));
    }

    private void releaseParts(long cooldownMs) {
        isValid(); // fires a signal that is overdue
        RenewedLease.releaseAll(parts, cooldownMs, false);
    }
}
