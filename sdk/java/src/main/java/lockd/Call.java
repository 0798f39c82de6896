// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Repeats a request through the gateways until it has an answer. The event loop owns the private fields.
 *
 * <p>A slow attempt is not cancelled when the next one starts. The delay between them can therefore be short enough for
 * a frozen gateway without making a slow cluster unusable.
 *
 * <p>An error such as a full heap can abort any action of the event loop, or end its thread. The watchdog therefore
 * checks a call that lasts long, and the call begins again if there has been such an error.
 */
final class Call {
    private static final long CHECK_INTERVAL_MS = 1000;
    private static final int SHORT_LIST_MAX = 100; // early copies of a longer list would be a considerable load
    private static final int BUSY_FACTOR = 3; // if no gateway answers, they are more likely busy than hung
    private static final Runnable NOTHING = () -> { };
    private static final Future<?> NO_TIMER = CompletableFuture.completedFuture(null);

    final Gateways gateways;
    /** The answer, or the last failure with the code 0. */
    final CompletableFuture<Reply> result = new CompletableFuture<>();
    final Failures failures;
    /** Whether a copy of the request other than the answered one may have taken effect, or may still. */
    volatile boolean repeated;
    volatile long finishedMs = Time.FOREVER_MS;
    boolean continues; // it serves a lease, or a waiter that may be queued

    private final boolean isRenewal;
    private final List<Attempt> unanswered = new ArrayList<>(1);
    private final AtomicBoolean awaitsAdmission = new AtomicBoolean();
    private final AtomicInteger droppedLeases = new AtomicInteger();
    private final Watchdog.Alarm alarm;
    private final long endMs;
    private volatile boolean cancelled;
    private long begunMs = Time.now();
    private Request request; // of the next attempt
    private List<RenewedLease> leases = List.of(); // that a renewal extends
    private boolean needsAdmission;
    private boolean lacksPermit; // a long poll is gathered into a batch, or else becomes a short poll
    private boolean atLimit; // in this round; never for a waiter, which could lose its position by a delayed retry
    private int attempts;
    private int undelivered; // attempts of a release that cannot have ended the lease
    private Attempt latest; // or null, like the next three fields
    private Attempt previous;
    private Window.Slot slot; // for which the next attempt waits
    private Window.Slot turn; // in the gradual start
    private Runnable leaveAdmission = NOTHING;
    private Runnable leaveRetry = NOTHING;
    private Future<?> timer = NO_TIMER; // of the next attempt
    private Future<?> limit = NO_TIMER;

    private Call(Gateways gateways, Request request, long limitMs, boolean isCampaign) {
        this.gateways = gateways;
        this.request = request;
        this.failures = new Failures(gateways, isCampaign);
        this.isRenewal = request.kind() == Request.Kind.RENEW;
        this.continues = request.isFromHolder();
        this.endMs = begunMs + limitMs;
        Runnable recover = this::recover;
        this.alarm = Watchdog.RECOVERY.new Alarm(() -> {
            Threads.offer(Threads.LOOP, recover);
            return checkAfter(Time.now());
        });
    }

    static Call start(Gateways gateways, Request request, long limitMs) {
        return new Call(gateways, request, limitMs, false).submit();
    }

    /** Starts a renewal, which has no time limit. Only for the event loop. */
    static Call startRenewal(Gateways gateways, Request request, List<RenewedLease> leases) {
        Call call = new Call(gateways, request, Time.FOREVER_MS, false);
        call.leases = leases;
        call.submit();
        for (int i = 0; i < leases.size(); i++) { // an iterator would need memory
            leases.get(i).beginRenewal(call, call.begunMs);
        }
        return call;
    }

    /** The first call of an acquire needs admission, except for a long poll, which would keep its place there. */
    static Call startAcquire(Gateways gateways, Request request, long limitMs, boolean isNew, boolean holdsOthers,
            boolean lacksPermit, boolean isCampaign) {
        Call call = new Call(gateways, request, limitMs, isCampaign);
        call.continues = !isNew || holdsOthers;
        call.lacksPermit = lacksPermit;
        call.needsAdmission = isNew && !request.isLongPoll();
        call.awaitsAdmission.set(call.needsAdmission);
        return call.submit();
    }

    /** Returns the time of the next check. It is the same for all calls and leases, so the watchdog rarely runs. */
    static long checkAfter(long ms) {
        return ms - ms % CHECK_INTERVAL_MS + CHECK_INTERVAL_MS;
    }

    /** Returns true if the call has not been admitted. It then never sends anything. */
    boolean preventAdmission() {
        return awaitsAdmission.getAndSet(false);
    }

    /** Cancels a renewal once none of its leases needs it. */
    void dropLease() {
        if (droppedLeases.incrementAndGet() == leases.size()) {
            cancel();
        }
    }

    void cancel() {
        cancelled = true;
        if (!result.isDone()) {
            Threads.LOOP.execute(this::giveUp);
        }
    }

    /** Waits for the result. If {@code stop} completes first, this cancels the call and returns CLOSED. */
    Reply await(CompletableFuture<?> stop) throws InterruptedException {
        try {
            Time.await(Time.FOREVER_MS, CompletableFuture.anyOf(result, stop));
            return stop.isDone() ? Reply.closed() : result.join();
        } finally {
            cancel();
        }
    }

    void conclude(Attempt attempt, Reply reply) {
        if (result.isDone()) {
            return;
        }
        if (turn != null && turn.isAdmitted() && reply.isResponse()) {
            gateways.start.noteResponse(Time.now() - attempt.connectedMs);
            if (!request.isAnsweredBy(reply)) {
                turn.leave(); // otherwise finish() first returns the borrowed connections
            }
        }
        if (request.isAnsweredBy(reply)) {
            gateways.prefer(attempt.target, attempt.startedMs);
            finish(reply, attempts - undelivered > 1);
            return;
        }
        boolean wasRejected = reply.fault() == Reply.Fault.THROTTLED || reply.misconfigured();
        undelivered += request.kind() == Request.Kind.RELEASE && wasRejected ? 1 : 0;
        atLimit |= request.kind() == Request.Kind.ACQUIRE && !continues && reply.isAtLimit();
        failures.add(attempt.target, request, reply, attempt.credentialsVersion);
        if (!isRenewal && failures.arePermanent() && gateways.credentials.hasFiles()) {
            if (!attempt.failed) {
                timer.cancel(false); // a slow read is no silence of the gateway
            }
            gateways.credentials.refresh().thenRun(() -> Threads.LOOP.execute(() -> retryOrFail(attempt, reply)));
        } else {
            retryOrFail(attempt, reply);
        }
    }

    private void retryOrFail(Attempt attempt, Reply reply) {
        if (result.isDone()) {
            return;
        }
        if (isRenewal ? reply.fault() == Reply.Fault.LIST_REFUSED : failures.arePermanent()) {
            finish(isRenewal ? reply : failures.toReport(), attempts > 1);
        } else if (!attempt.failed) {
            attempt.failed = true;
            timer.cancel(false);
            long pauseMs = failures.backoffMs(isRenewal ? request.hedgeMs() / 4 : Failures.BACKOFF_MS_MAX);
            pauseMs += pauseMs > 0 && reply.fault() == Reply.Fault.THROTTLED ? hedgeMs() : 0;
            timer = Threads.after(pauseMs, this::retry);
        }
    }

    /** Makes an attempt again that has had no effect and so does not count, unless the next one is already due. */
    void restart(Attempt attempt) {
        if (!result.isDone() && !attempt.failed) {
            timer.cancel(false);
            attempts--;
            latest = previous;
            attempt();
        }
    }

    private Call submit() {
        alarm.set(checkAfter(begunMs + request.waitMs()));
        try {
            gateways.addUser();
            Threads.LOOP.execute(this::begin);
        } catch (RuntimeException | Error error) {
            preventAdmission();
            cancelled = true;
            throw error;
        }
        return this;
    }

    private void begin() {
        if (result.isDone() || cancelled) {
            return;
        }
        begunMs = Time.now();
        stopWaiting();
        limit = Threads.after(endMs - begunMs, this::giveUp);
        if (needsAdmission) {
            turn = gateways.start.newSlot();
            gateways.start.enter(turn, endMs, this::awaitAdmission);
        } else {
            attemptFirst();
        }
    }

    private void awaitAdmission() {
        leaveAdmission = gateways.admission.enter(() -> {
            if (awaitsAdmission.getAndSet(false)) {
                needsAdmission = false;
                attemptFirst();
            }
        });
    }

    /** A lock is granted on a connection that can renew it, and a renewal waits behind one short poll at most. */
    private void attemptFirst() {
        if (request.kind() == Request.Kind.ACQUIRE && gateways.borrower == null
                && (!request.isLongPoll() || gateways.renewals.isEmpty())) {
            gateways.borrower = this;
        }
        attempt();
    }

    boolean isUrgent() {
        return expiresWithin(2);
    }

    boolean usesHolderPool() {
        return request.isFromHolder() || gateways.borrower == this;
    }

    /** At the end of a lease, there is no time to wait for a handshake that may be at a hung gateway. */
    void limitHandshake(Window.Slot place) {
        if (isUrgent()) {
            place.expireAfter(request.hedgeMs() / 4 * gateways.targets().size());
        } else {
            place.expireWithBackoff(gateways.handshakeMs());
        }
    }

    private void recover() {
        if (cancelled || Time.now() >= endMs) {
            giveUp();
        } else if (Threads.failedMs >= begunMs && !result.isDone()) {
            failures.last = Reply.failure("UNREACHABLE", "this process had an error: " + Threads.failure,
                    Threads.failure, Reply.Fault.NONE);
            gateways.errors.report(failures.last.toException(request));
            List.copyOf(unanswered).forEach(Attempt::cancel);
            begin();
        }
    }

    /** Sends the request to the next target, in a batch or through its window. */
    private void attempt() {
        Attempt poll = request.isLongPoll() ? newAttempt() : null;
        if (poll != null && (lacksPermit || !poll.handshakes.hasRoom())) {
            if ((lacksPermit || PollPermit.areWaitersMany()) && poll.gather()) {
                track(poll);
                return;
            }
            request = request.waitingAtMost(Request.SHORT_POLL_MS);
        }
        Window window = gateways.windowFor(request);
        // A load balancer can repeat a single request on another gateway, but not a line of a batch.
        boolean staysSingle = latest != null && latest.wasAcknowledged() && attempts >= gateways.targets().size()
                && window.hasRoom();
        Attempt attempt = newAttempt();
        if (awaitsConnection(attempt.target)) {
            attempt.ended = true; // it is not sent, and becomes overdue
            track(attempt);
        } else if (!staysSingle && attempt.joinBatch()) {
            track(attempt);
        } else {
            slot = window.newSlot();
            slot.enter(() -> attemptWithSlot(staysSingle));
        }
    }

    /**
     * Returns whether an attempt would repeat a renewal at a target to which the client is still connecting. Another
     * handshake would delay a busy gateway further. It can help only if a load balancer has chosen a hung gateway, so
     * it is left for the end of the lease.
     */
    private boolean awaitsConnection(Target target) {
        Gateway gateway = target.gateway;
        return isRenewal && (gateway.poolFor(true).isConnecting(target) || gateway.forBatches.isConnecting(target))
                && attempts >= gateways.targets().size() && !isUrgent();
    }

    /** Returns whether a lease of this renewal is valid, but for less than that many hedge delays. */
    private boolean expiresWithin(int hedges) {
        long nowMs = Time.now();
        return isRenewal && leases.stream().anyMatch(
                lease -> lease.validUntilMs > nowMs && lease.validUntilMs < nowMs + hedges * request.hedgeMs());
    }

    /** The target may have changed during the wait, or its probe may have succeeded. */
    private void attemptWithSlot(boolean staysSingle) {
        Attempt attempt = newAttempt();
        track(attempt);
        if (!staysSingle && attempt.joinBatch()) {
            slot.leave();
        } else {
            attempt.sendSingle(slot);
        }
        slot = null;
    }

    private Attempt newAttempt() {
        return new Attempt(this, latest == null ? gateways.first() : gateways.after(latest.target), request);
    }

    private void track(Attempt attempt) {
        attempts++;
        previous = latest;
        latest = attempt;
        unanswered.removeIf(earlier -> earlier.ended);
        unanswered.add(attempt);
        boolean endsFirstRound = request.kind() == Request.Kind.ACQUIRE && !continues && attempts > 1
                && attempts == gateways.targets().size();
        timer = Threads.after(request.waitMs() + hedgeMs() * (endsFirstRound ? BUSY_FACTOR : 1), this::hedge);
    }

    /**
     * The delay is short for a renewal whose lease is about to end. A load balancer can send every second attempt to a
     * hung gateway, so a few attempts are not enough.
     */
    private long hedgeMs() {
        return request.hedgeMs() / (attempts > 2 && expiresWithin(leases.size() > SHORT_LIST_MAX ? 2 : 6) ? 5 : 1);
    }

    private void hedge() {
        long leftMs = latest.progressMs() + (latest.isBacklogged() ? request.hedgeMs() : hedgeMs()) - Time.now();
        if (leftMs > 0) {
            timer = Threads.after(Math.min(leftMs, hedgeMs()), this::hedge);
            return;
        }
        latest.failed = true;
        if (latest.awaitsPlace()) {
            latest.cancel();
        }
        failures.add(latest.target, request, Reply.silence(latest.target), latest.credentialsVersion);
        latest.pool().noteOverdue(latest.target, latest.startedMs);
        retry();
    }

    /** A retry may need a new connection, so it gets the short wait that makes it enter the window. */
    private void retry() {
        boolean slowsDown = !isRenewal && attempts % gateways.targets().size() == 0;
        request = new Request(request.kind(), request.fields(), Math.min(request.waitMs(), Request.SHORT_POLL_MS),
                Math.min(Request.HEDGE_MS_MAX, request.hedgeMs() * (slowsDown ? 2 : 1)));
        if (slowsDown && atLimit) {
            atLimit = false;
            leaveRetry = gateways.admission.enterRetry(this::attempt);
        } else {
            attempt();
        }
    }

    private void giveUp() {
        if (!result.isDone()) {
            LockdException error = failures.last != null ? failures.toReport().error()
                    : new LockdException("UNREACHABLE", awaitsAdmission.get()
                            ? "earlier acquires of this client are still unanswered"
                            : "no gateway has responded in time", null, null, true);
            finish(new Reply(0, 0, Map.of(), error, Reply.Fault.NONE), attempts > 0);
        }
    }

    private void stopWaiting() {
        gateways.borrower = gateways.borrower == this ? null : gateways.borrower; // before the next one is admitted
        if (slot != null) {
            slot.leave();
        }
        limit.cancel(false);
        timer.cancel(false);
        leaveAdmission.run();
        if (turn != null) {
            turn.leave();
        }
        leaveRetry.run();
    }

    private void finish(Reply reply, boolean hasOtherCopies) {
        stopWaiting();
        // An overtaken attempt continues. Cancelling it would close its connection, and handshakes are slow in a JVM.
        for (Attempt attempt : unanswered) {
            if (reply.code() == 0 || attempt.isQueued() || attempt.awaitsPlace()) {
                attempt.cancel();
            } else {
                // The copies that a load balancer has sent to a hung gateway must not delay other requests.
                attempt.leaveWindow();
            }
        }
        repeated = hasOtherCopies;
        finishedMs = Time.now();
        alarm.cancel();
        result.complete(reply);
        gateways.removeUser();
    }
}
