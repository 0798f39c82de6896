// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/** The consecutive failed attempts of one request. */
final class Failures {
    static final long BACKOFF_MS_MIN = 50;
    static final long BACKOFF_MS_MAX = 1000;

    int count;
    volatile Reply last; // or null
    volatile Reply mostSpecific; // or null

    private final Gateways gateways;
    private final boolean isEndless;
    private final Map<Gateway, Integer> misconfigured = new HashMap<>(); // with the version of the credentials
    private final Map<Target, Reply> latest = new LinkedHashMap<>(); // the most recent is last

    /** A campaign or an observation is endless. It waits for new credentials as in an outage. */
    Failures(Gateways gateways, boolean isEndless) {
        this.gateways = gateways;
        this.isEndless = isEndless;
    }

    /** Reports the failure, and directs other requests away from the target. */
    void add(Target target, Request request, Reply reply, int credentialsVersion) {
        count++;
        Reply earlier = latest.remove(target); // a gateway without a quorum is silent between its statuses
        boolean keeps = reply.fault() == Reply.Fault.SILENT && earlier != null && earlier.specificity() == 2;
        latest.put(target, keeps ? earlier : reply);
        mostSpecific = latest.values().stream().reduce(Failures::moreSpecific).orElseThrow();
        if (reply.misconfigured()) {
            target.gateway.noteRefusal();
        }
        target.gateway.resolver.noteFailure(request.fields().containsKey("token"));
        // An overdue acquire may only be waiting for a handshake, and must not lead renewals off their connection.
        if (reply.fault() != Reply.Fault.SILENT || request.kind() != Request.Kind.ACQUIRE) {
            gateways.avoid(target, reply);
        }
        gateways.errors.report(reply.toException(request));
        // Only the URL decides, because a name such as localhost can have an address at which nothing ever listens.
        if (target.isAddress()) {
            last = misconfigured.containsKey(target.gateway) ? last : reply;
            return;
        }
        last = reply;
        if (reply.misconfigured() && !reply.lacksKey() && !mayPass(target, reply)) {
            misconfigured.put(target.gateway, credentialsVersion);
        } else {
            misconfigured.remove(target.gateway);
        }
    }

    /** Returns the failure for the caller. A gateway that is down must not hide the cause that another one reports. */
    Reply toReport() {
        return mostSpecific == null ? last : moreSpecific(mostSpecific, last);
    }

    private static Reply moreSpecific(Reply earlier, Reply later) {
        return earlier.specificity() > later.specificity() ? earlier : later;
    }

    private boolean mayPass(Target target, Reply reply) {
        if (reply.fault() == Reply.Fault.UNAUTHENTICATED && isEndless && gateways.credentials.hasIdentityFiles()) {
            return gateways.all.stream().anyMatch(gateway -> gateway.hasAnswered);
        }
        return reply.isFromProxy() && target.gateway.hasAnswered;
    }

    /** Returns a clause for an error message, or "". After a pause of the process, any request is overdue. */
    static String explain(Reply reply, boolean afterPause) {
        if (reply == null || afterPause && reply.code() == 0) {
            return "";
        }
        String cause = reply.fault() == Reply.Fault.SILENT ? "no connection or no quorum: " : "no connection: ";
        return "; " + (reply.code() != 0 ? "" : cause) + reply.error().getMessage();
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
