// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/** The consecutive failed attempts of one request. */
final class Failures {
    static final long BACKOFF_MS_MIN = 50;
    static final long BACKOFF_MS_MAX = 1000;

    private static final List<String> CAUSES = List.of("no connection: ", "no connection or no quorum: ", "");

    int count;
    volatile Reply last; // or null
    volatile Reply mostInformative; // or null

    private final Gateways gateways;
    private final boolean isEndless;
    private final Map<Gateway, Integer> misconfigured = new HashMap<>(); // with the version of the credentials
    private final Map<Target, Reply> limits = new HashMap<>();

    /** A campaign or an observation is endless. It waits for new credentials as in an outage. */
    Failures(Gateways gateways, boolean isEndless) {
        this.gateways = gateways;
        this.isEndless = isEndless;
    }

    /** Reports the failure, and directs other requests away from the target. */
    void add(Target target, Request request, Reply reply, int credentialsVersion) {
        count++;
        limits.compute(target, (any, earlier) -> reply.isAtLimit() ? reply : null);
        if (reply.misconfigured()) {
            target.gateway().noteRefusal();
        }
        target.gateway().resolver.noteFailure(request.fields().containsKey("token"));
        gateways.avoid(target);
        gateways.errors.report(reply.toException(request));
        if (mostInformative == null || rank(reply) >= rank(mostInformative)) {
            mostInformative = reply;
        }
        // Only the URL decides, because a name such as localhost can have an address at which nothing ever listens.
        if (target.isAddress()) {
            last = misconfigured.containsKey(target.gateway()) ? last : reply;
            return;
        }
        last = reply;
        if (reply.misconfigured() && !mayPass(target, reply)) {
            misconfigured.put(target.gateway(), credentialsVersion);
        } else {
            misconfigured.remove(target.gateway());
        }
    }

    /** Returns the failure for the caller. A gateway that is down must not hide the limit that another one reports. */
    Reply toReport() {
        return limits.values().stream().findAny().orElse(last);
    }

    private boolean mayPass(Target target, Reply reply) {
        if (reply.fault() == Reply.Fault.UNAUTHENTICATED && isEndless && gateways.credentials.hasIdentityFiles()) {
            return gateways.all.stream().anyMatch(gateway -> gateway.hasAnswered);
        }
        return reply.fault() == Reply.Fault.UNROUTED && target.gateway().hasAnswered;
    }

    /** Returns a clause for an error message, or "". After a pause of the process, any request is overdue. */
    static String explain(Reply reply, boolean afterPause) {
        return reply == null || afterPause && reply.code() == 0 ? ""
                : "; " + CAUSES.get(rank(reply)) + reply.error().getMessage();
    }

    private static int rank(Reply reply) {
        return reply.code() != 0 ? 2 : reply.fault() == Reply.Fault.SILENT ? 1 : 0;
    }

    /** Returns whether every target has failed, and every URL because of its configuration or current credentials. */
    boolean arePermanent() {
        misconfigured.values().removeIf(version -> version != gateways.credentials.version.get());
        return misconfigured.size() == gateways.all.size() && count >= gateways.targets().size();
    }

    /** Returns the pause before the next attempt. There is one only after each round through the targets. */
    long backoffMs(long maxMs) {
        int targets = gateways.targets().size();
        if (count % targets != 0) {
            return 0;
        }
        long ms = Math.min(maxMs, BACKOFF_MS_MIN << Math.min(count / targets - 1, 10));
        return ThreadLocalRandom.current().nextLong(ms / 2, ms + 1);
    }
}
