// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Renews the leases of one client in lists. Each run examines all leases. The watchdog causes one in every second,
 * which replaces any action that an error has lost or a system sleep has delayed.
 */
final class Renewals {
    private static final int ENTRIES_MAX = 1000;
    private static final int BYTES_MAX = (128 << 10) - "{\"leases\":[]}".length();
    private static final long FALLBACK_MS = 60_000; // without lists, after a gateway or a proxy has refused one

    private final Gateways gateways;
    private final Runnable run = this::run;
    private final Set<RenewedLease> leases = new LinkedHashSet<>(); // protected by the monitor, like the next two
    private long timerMs = Watchdog.NEVER;
    private boolean isWatched;
    private long listsFromMs; // owned by the event loop

    Renewals(Gateways gateways) {
        this.gateways = gateways;
    }

    synchronized void add(RenewedLease lease) {
        leases.add(lease);
        if (!isWatched) {
            Watchdog.RECOVERY.new Alarm(this::watch).set(Call.checkAfter(Time.now()));
            isWatched = true;
        }
    }

    synchronized void remove(RenewedLease lease) {
        leases.remove(lease);
    }

    synchronized boolean isEmpty() {
        return leases.isEmpty();
    }

    /** Causes a run at this time or earlier. A time after the watchdog's next two runs needs no timer yet. */
    synchronized void runBy(long ms) {
        if (ms < timerMs && ms < Call.checkAfter(Call.checkAfter(Time.now()))) {
            Threads.after(ms - Time.now(), run);
            timerMs = ms;
        }
    }

    private synchronized long watch() {
        Threads.offer(Threads.LOOP, run);
        isWatched = !leases.isEmpty();
        return isWatched ? Call.checkAfter(Time.now()) : Watchdog.NEVER;
    }

    private void run() {
        long nowMs = Time.now();
        List<RenewedLease> idle;
        synchronized (this) {
            timerMs = timerMs <= nowMs ? Watchdog.NEVER : timerMs;
            idle = leases.stream().filter(RenewedLease::awaitsRenewal).toList();
        }
        long joinUntilMs = nowMs + idle.stream().filter(lease -> lease.renewalDueMs <= nowMs && nowMs >= listsFromMs)
                .mapToLong(lease -> lease.ttlMs / 5).max().orElse(0);
        idle.stream().mapToLong(lease -> lease.renewalDueMs).filter(ms -> ms > joinUntilMs).min()
                .ifPresent(this::runBy);
        renew(idle.stream().filter(lease -> lease.renewalDueMs <= joinUntilMs).toList());
    }

    private void renew(List<RenewedLease> due) {
        int entriesMax = Time.now() < listsFromMs ? 1 : ENTRIES_MAX;
        List<String> entries = due.stream().map(lease -> Json.encode(lease.identity())).toList();
        for (int begin = 0, end = 0; begin < due.size(); begin = end) {
            for (int bytes = 0; end < Math.min(due.size(), begin + entriesMax); end++) {
                bytes += entries.get(end).getBytes(StandardCharsets.UTF_8).length + ", ".length();
                if (bytes > BYTES_MAX && end > begin) {
                    break;
                }
            }
            start(due.subList(begin, end), entries.subList(begin, end));
        }
    }

    private void start(List<RenewedLease> list, List<String> entries) {
        Map<String, Object> fields = list.get(0).identity();
        // A keep-alive is safe because this package never shortens a TTL.
        fields.putAll(list.size() > 1 ? Map.of("leases", entries) : Map.of("keep_alive", true));
        long hedgeMs = Request.hedgeMsFor(list.stream().mapToLong(lease -> lease.ttlMs).min().orElseThrow());
        Call.startRenewal(gateways, new Request(Request.Kind.RENEW, fields, 0, hedgeMs), list).result.thenAccept(
                list.size() > 1 ? reply -> conclude(list, reply) : reply -> list.get(0).concludeRenewal(reply, 0));
    }

    private void conclude(List<RenewedLease> list, Reply reply) {
        boolean isRefused = reply.code() == Reply.BAD_REQUEST || reply.fault() == Reply.Fault.LIST_REFUSED;
        listsFromMs = isRefused ? Time.now() + FALLBACK_MS : listsFromMs;
        List<RenewedLease> unanswered = new ArrayList<>();
        for (int i = 0; i < list.size(); i++) {
            long leaseMs = reply.body().get("leases_ms") instanceof List<?> all ? ((Double) all.get(i)).longValue() : 0;
            if (leaseMs > 0) {
                list.get(i).concludeRenewal(reply, leaseMs);
            } else if (leaseMs == 0) {
                renew(List.of(list.get(i)));
            } else {
                unanswered.add(list.get(i));
            }
        }
        Threads.after(reply.sentMs() + Failures.BACKOFF_MS_MIN - Time.now(), () -> renew(unanswered));
    }
}
