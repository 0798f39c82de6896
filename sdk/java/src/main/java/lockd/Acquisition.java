// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

/**
 * One wait for a lock. It repeats a request with the same ID, which finds the same queue position or grant through any
 * gateway, and withdraws the ID if it ends without a lease.
 */
final class Acquisition {
    /** The cluster keeps the queue position of a silent waiter for this time or the TTL, whichever is shorter. */
    private static final long QUEUE_TTL_MS = 10_000;
    /** Of a waiter with neither a permit nor batches. The cluster keeps an unclaimed grant for 2 s. */
    private static final long SHORT_POLL_INTERVAL_MS = 1000;
    /** How long after the end of a limited wait a response is still awaited. */
    private static final long GRACE_MS = 500;
    /** Any call lasts long enough for a failover. */
    private static final long CALL_MS_MIN = 5000;

    private final Gateways gateways;
    private final Releases releases;
    private final CompletableFuture<?> stop; // ends the wait as if the client was closed
    private final String name;
    private final LockOptions options;
    private final long maxWaitMs;
    private final long waitEndMs;
    private final long callEndMs;
    private final PollPermit permit = new PollPermit();
    private String id = UUID.randomUUID().toString();
    private boolean mayBeQueued; // the cluster may have a waiter or a grant with this ID
    private boolean mayArrive; // a copy of the request is unanswered, and could reach the cluster later
    private boolean holdsOthers; // the call has acquired earlier names
    private boolean lacksPermit;
    private boolean isLongPoll; // of the latest request
    private Object grantedToken; // in the latest answer, or null
    private LockdException warning; // why the wait may be long, or null

    Acquisition(Gateways gateways, Releases releases, CompletableFuture<?> stop, String name, LockOptions options,
            long beginMs) {
        this.gateways = gateways;
        this.releases = releases;
        this.stop = stop;
        this.name = name;
        this.options = options;
        this.maxWaitMs = options.periodMs > 0 ? 0 : options.maxWaitMs;
        this.waitEndMs = beginMs + maxWaitMs;
        long limitMs = options.periodMs == 0 ? maxWaitMs + GRACE_MS
                : options.maxWaitMs < Time.FOREVER_MS ? options.maxWaitMs : 0;
        this.callEndMs = beginMs + Math.max(limitMs, CALL_MS_MIN);
    }

    RenewedLease run(boolean afterOthers) throws LockdException, InterruptedException {
        holdsOthers = afterOthers;
        if (options.fields.containsKey("ttl_ms")) {
            options.marginMs(Math.max(0, options.expectedTtlMs())); // rejects an invalid margin before the wait
        }
        try {
            Grant grant = poll();
            RenewedLease lease = RenewedLease.start(gateways, releases, name, options, grant, id, mayArrive);
            mayBeQueued = false;
            return lease;
        } finally {
            permit.release();
            withdraw();
        }
    }

    private Grant poll() throws LockdException, InterruptedException {
        long beganMs = Time.now();
        long pollMs = gateways.recentWaits.takeFirstPollMs(name);
        if (pollMs > Request.SHORT_POLL_MS && !permit.request()) {
            pollMs = Request.SHORT_POLL_MS;
        }
        while (true) {
            Reply reply = send(pollMs);
            reportLostGrant(reply);
            if (reply.isConflict("CANCELLED", "RECALLED")) {
                // The request has lost its position or its grant, for example while this process was paused.
                gateways.errors.warn(reply.toException(Request.Kind.ACQUIRE, name));
                withdraw();
                id = UUID.randomUUID().toString();
                pollMs = Request.SHORT_POLL_MS;
                Time.await(Failures.BACKOFF_MS_MIN, stop);
            } else if (reply.error() != null) {
                throw failure(reply);
            } else if (Boolean.FALSE.equals(reply.body().get("held"))) {
                if (warning == null && reply.body().get("warning") instanceof String text) {
                    warning = new LockdException("HELD", ErrorLog.printable(text), null, name, false);
                    gateways.errors.report(warning);
                }
                if (Time.now() >= waitEndMs) {
                    throw timeout(warning);
                }
                Time.await(reply.sentMs() + Math.min(pollMs, Failures.BACKOFF_MS_MIN) - Time.now(), stop);
                pollMs = awaitNextPoll(reply.sentMs());
            } else if (!options.isExclusive() && !options.mode().equals(reply.body().get("mode"))) {
                throw new LockdException("PROTOCOL", "cannot acquire " + name + ": it was not granted in "
                        + options.mode() + " mode; upgrade lockd-web", null, name, false);
            } else if (isUsable(reply)) {
                if (isLongPoll) {
                    gateways.recentWaits.add(name, beganMs);
                }
                return Grant.of(reply);
            }
        }
    }

    /** Returns how long the next poll may wait for the lock. */
    private long awaitNextPoll(long sentMs) throws InterruptedException {
        // This leaves time for a failover before the queue position expires.
        long longPollMs = Math.min(options.expectedTtlMs(), QUEUE_TTL_MS) / 3;
        if (lacksPermit) {
            permit.await(Math.min(sentMs + Math.min(SHORT_POLL_INTERVAL_MS, longPollMs), waitEndMs) - Time.now(), stop);
        }
        lacksPermit = !permit.request();
        return longPollMs;
    }

    private Reply send(long pollMs) throws InterruptedException {
        if (stop.isDone()) {
            return Reply.closed();
        }
        Map<String, Object> fields = options.requestFields();
        fields.putIfAbsent("label", DefaultLabel.TEXT);
        fields.putAll(identity());
        long waitMs = maxWaitMs == 0 ? 0 : Math.max(1, Math.min(pollMs, waitEndMs - Time.now()));
        boolean wasQueued = mayBeQueued;
        Request request = new Request(Request.Kind.ACQUIRE, fields, waitMs,
                Request.hedgeMsFor(options.expectedTtlMs()));
        isLongPoll = request.isLongPoll();
        Call call = Call.startAcquire(gateways, request, callEndMs - Time.now(), !wasQueued, holdsOthers,
                lacksPermit && wasQueued, options.isCampaign);
        Reply reply;
        try {
            reply = call.await(stop);
        } finally {
            mayBeQueued = !call.preventAdmission();
        }
        mayArrive |= call.repeated;
        mayBeQueued &= wasQueued || call.repeated || reply.error() == null || stop.isDone();
        return reply;
    }

    /** A grant that arrived too late to be used may have ended before the repeated request could renew it. */
    private void reportLostGrant(Reply reply) {
        Object token = Boolean.FALSE.equals(reply.body().get("held")) ? null : reply.body().get("token");
        if (grantedToken != null && reply.error() == null && !grantedToken.equals(token)) {
            gateways.errors.warn(new LockLostException(CancelReason.LOST, "the lock " + name + " was lost: its lease "
                    + "was not renewed in time, because the grant arrived late", null, name, false));
        }
        grantedToken = token;
    }

    /** Returns false if the response was delayed for most of the lease. Repeating the request then renews it. */
    private boolean isUsable(Reply reply) {
        Grant grant = Grant.of(reply);
        long neededMs = options.marginMs(grant.ttlMs()) + grant.ttlMs() / 10;
        if (grant.endMs() - reply.sentMs() <= neededMs) {
            throw new IllegalArgumentException("the safety margin is too long for a lease of "
                    + (grant.endMs() - reply.sentMs()) + " ms; lower the margin or raise the TTL");
        }
        return grant.endMs() - Time.now() > neededMs;
    }

    private LockdException failure(Reply reply) {
        if (reply.isConflict("HELD", "RESTING")) {
            String status = reply.error().status();
            String message = "cannot acquire " + name + ": " + reply.error().getMessage();
            return options.periodMs > 0 ? new SkippedException(status, message, name)
                    : new NotAcquiredException(status, message, null, name, false);
        }
        boolean timedOut = maxWaitMs > 0 && reply.code() == 0 && !reply.misconfigured() && !stop.isDone();
        return timedOut ? timeout(reply.error()) : reply.toException(Request.Kind.ACQUIRE, name);
    }

    private NotAcquiredException timeout(LockdException cause) {
        return new NotAcquiredException("WAIT_EXPIRED", "cannot acquire " + name + " within " + maxWaitMs
                + " ms" + (cause == null ? "" : ": " + cause.getMessage()), cause, name,
                cause != null && cause.isUnavailable());
    }

    /** Removes the request from the queue or releases its grant, and makes the cluster refuse late copies. */
    private void withdraw() {
        if (mayBeQueued) {
            Releases.awaitBriefly(releases.start(identity(), options.expectedTtlMs(), null).result);
        }
        mayBeQueued = false;
        mayArrive = false;
    }

    private Map<String, String> identity() {
        return Map.of("name", name, "request_id", id);
    }
}
