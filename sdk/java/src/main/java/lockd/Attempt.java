// SPDX-License-Identifier: Apache-2.0
package lockd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.http.HttpResponse.BodyHandlers;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/** One copy of a request, which goes to one target, alone or in a batch. The event loop owns it. */
final class Attempt {
    /** How long an attempt may last beyond its own wait. */
    static final long TIMEOUT_MS = 10_000;
    private static final long SLOW_HANDSHAKE_MS = 500;

    final Target target;
    final Request request;
    final long startedMs = Time.now();
    final int credentialsVersion; // the request has these credentials or later ones
    final Call call;
    final Window handshakes;
    Credentials.Token token; // null until the attempt is sent
    final Runnable onConnection = () -> Threads.LOOP.execute(this::noteConnection); // runs on any thread
    long connectedMs = startedMs;
    byte[] line; // null unless the batcher has taken the attempt
    Batch batch; // null until the batcher has sent it
    boolean failed; // the call has reported it, and has scheduled the next one
    boolean ended;

    private final Pool singles;
    private int load; // its part of the batcher's load
    private CompletableFuture<Reply> single; // or null
    private Window.Slot slot; // of the single request
    private Window.Slot place; // for its handshake, or null
    private long placedMs; // when it got that place
    private long behindOthersMs; // until when it has waited for that place while the target was answering

    Attempt(Call call, Target target, Request request) {
        this.call = call;
        this.target = target;
        this.request = request;
        this.handshakes = target.handshakesFor(call.usesHolderPool());
        this.singles = target.gateway.poolFor(call.usesHolderPool());
        this.credentialsVersion = target.gateway.credentials.version.get();
    }

    /** Returns false if the attempt must be sent as a single request. */
    boolean joinBatch() {
        return countIf(request.canBeBatched() && target.batcher.add(this));
    }

    /** Returns false if the long poll cannot be batched. */
    boolean gather() {
        return countIf(target.batcher.gather(this));
    }

    private boolean countIf(boolean addsLoad) {
        load = addsLoad ? Batcher.loadOf(request) : 0;
        target.batcher.load += load;
        return addsLoad;
    }

    void sendSingle(Window.Slot admitted) {
        slot = admitted;
        if (countIf(request.canBeBatched())) {
            target.batcher.noteSingleSent();
        }
        slot.expireWithBackoff(Window.STAY_MS);
        if (singles.discardIfSilent(target)) {
            handshakes.noteResult(false);
        }
        place = (call.isUrgent() ? target.urgentHandshakes : handshakes).newSlot();
        place.enter(this::send);
    }

    private void send() {
        behindOthersMs = progressMs();
        placedMs = Time.now();
        if (place.isAdmitted()) {
            call.limitHandshake(place);
        }
        token = target.gateway.credentials.tokenFor(target.gateway, call.continues, true);
        single = request.isLongPoll() && target.gateway.hasJdkClient ? LongPoll.start(this)
                : target.gateway.send(singles, target, request, token, BodyHandlers.ofString(UTF_8), onConnection);
        Future<?> timeout = Threads.after(request.waitMs() + TIMEOUT_MS, () -> {
            single.cancel(true);
            conclude(null); // an error may have lost the action below
            slot.leave();
        });
        single.whenComplete((reply, cancelled) -> Threads.LOOP.execute(() -> {
            timeout.cancel(false);
            handshakes.noteResult(reply != null && reply.code() != 0);
            if (reply != null && request.canBeBatched()) {
                target.batcher.noteSingle(reply);
            }
            conclude(reply);
            slot.leave();
        }));
    }

    /** A slow handshake shows that the gateway is busy, so it keeps its place for twice its time again. */
    private void noteConnection() {
        connectedMs = Time.now();
        if (place != null) {
            long tookMs = connectedMs - placedMs;
            Threads.after(tookMs > SLOW_HANDSHAKE_MS ? 2 * tookMs : 0, place::leave);
            place = null;
        }
    }

    /** Passes the first result to the call. It is null after a timeout, which the call has usually reported. */
    void conclude(Reply reply) {
        if (reply != null && target.gateway.credentials.noteReply(target.gateway, token, call.continues, reply)) {
            takeBack();
        } else if (end() && (reply != null || !failed)) {
            call.conclude(this, reply != null ? reply : Reply.silence(target));
        }
    }

    /** Returns a request that no gateway has run to the call. */
    void takeBack() {
        if (end()) {
            call.restart(this);
        }
    }

    void cancel() {
        if (end() && single != null) {
            single.cancel(true);
        }
        leaveWindow();
    }

    void leaveWindow() {
        if (slot != null) {
            slot.leave();
        }
    }

    /** Returns whether the attempt waits behind other requests, so that an early copy would only add load. */
    boolean isBacklogged() {
        return isQueued() || wasAcknowledged() && target.batcher.hasBacklog();
    }

    boolean isQueued() {
        return line != null && batch == null;
    }

    boolean awaitsPlace() {
        return place != null && single == null;
    }

    boolean wasAcknowledged() {
        return batch != null && batch.acknowledged;
    }

    /** Returns when the target last showed that it is working toward the answer. */
    long progressMs() {
        if (isQueued()) {
            return Math.max(startedMs, target.batcher.acknowledgedMs);
        }
        return batch != null ? batch.progressMs
                : Math.max(startedMs, awaitsPlace() ? handshakes.answeredMs : behindOthersMs);
    }

    Pool pool() {
        return line != null ? target.gateway.forBatches : singles;
    }

    private boolean end() {
        if (ended) {
            return false;
        }
        ended = true;
        target.batcher.load -= load;
        if (place != null) {
            place.leave();
        }
        return true;
    }
}
