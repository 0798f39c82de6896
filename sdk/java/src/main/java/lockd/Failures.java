// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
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
    private final Set<Gateway> misconfigured = new HashSet<>();

    Failures(Gateways gateways) {
        this.gateways = gateways;
    }

    /** Reports the failure, and directs other requests away from the target. */
    void add(Target target, Request request, Reply reply) {
        count++;
        gateways.avoid(target);
        gateways.errors.report(reply.toException(request.operation()));
        if (mostInformative == null || rank(reply) >= rank(mostInformative)) {
            mostInformative = reply;
        }
        // Only the URL decides, because a name such as localhost can have an address at which nothing ever listens.
        if (target.isAddress()) {
            last = misconfigured.contains(target.gateway()) ? last : reply;
            return;
        }
        last = reply;
        if (reply.misconfigured() && !(reply.fault() == Reply.Fault.UNROUTED && target.gateway().hasAnswered)) {
            misconfigured.add(target.gateway());
        } else {
            misconfigured.remove(target.gateway());
        }
    }

    /** Returns a clause for an error message, or "". After a pause of the process, any request is overdue. */
    static String explain(Reply reply, boolean afterPause) {
        return reply == null || afterPause && reply.code() == 0 ? ""
                : "; " + CAUSES.get(rank(reply)) + reply.error().getMessage();
    }

    private static int rank(Reply reply) {
        return reply.code() != 0 ? 2 : reply.fault() == Reply.Fault.SILENT ? 1 : 0;
    }

    /** Returns whether every target has failed, and every URL because of its configuration. */
    boolean arePermanent() {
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
