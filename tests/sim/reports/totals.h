/* SPDX-License-Identifier: Apache-2.0 */
/* What really happened in a run. A run of many seeds in which a fault never struck proves nothing about that fault, so
 * lockd-sim calls such a run void and fails. */
#ifndef TESTS_SIM_TOTALS_H
#define TESTS_SIM_TOTALS_H

#include <stdint.h>

/* X(name, text) */
#define TOTALS_MAP(X)                                                                                                  \
	X(crashes, "crashes")                                                                                          \
	X(restarts, "restarts")                                                                                        \
	X(stops, "graceful stops")                                                                                     \
	X(pauses, "pauses")                                                                                            \
	X(suspensions, "machines suspended")                                                                           \
	X(suspensions_leading, "of them leaders")                                                                      \
	X(saves, "saves")                                                                                              \
	X(saves_lost, "saves lost in crashes")                                                                         \
	X(saves_torn, "hard state kept, rows lost")                                                                    \
	X(saves_slowed, "saves slowed down")                                                                           \
	X(saves_slowed_leading, "of them a leader's")                                                                  \
	X(disk_failures, "failed disks")                                                                               \
	X(old_copies, "data folders put back to older copies")                                                         \
	X(old_copies_found, "of them found out")                                                                       \
	X(clones, "copies started beside their nodes")                                                                 \
	X(clones_found, "of them told so")                                                                             \
	X(damages, "damaged data folders")                                                                             \
	X(damages_leading, "of them a leader's")                                                                       \
	X(damages_again, "of them before the node was back")                                                           \
	X(replacements, "damaged nodes taken back")                                                                    \
	X(false_calls, "false calls in the name of a store")                                                           \
	X(disk_faults, "faults that only the disk probe finds")                                                        \
	X(disk_full, "full disks")                                                                                     \
	X(saves_reserved, "saves into the reserve of one")                                                             \
	X(cuts_one_way, "one-way cuts")                                                                                \
	X(cuts_two_way, "two-way cuts")                                                                                \
	X(strandings, "leaders cut off with clients")                                                                  \
	X(deserters, "clients lost together")                                                                          \
	X(crashes_on_ack, "crashes behind a keep-alive")                                                               \
	X(race_operations, "operations in races around one session")                                                   \
	X(isolations, "isolations")                                                                                    \
	X(frames, "peer frames")                                                                                       \
	X(drops, "peer frames lost")                                                                                   \
	X(duplicates, "peer frames doubled")                                                                           \
	X(reorders, "peer frames delayed")                                                                             \
	X(breaks, "client connections broken")                                                                         \
	X(confined, "clients that reach one node alone")                                                               \
	X(passed, "client connections passed on")                                                                      \
	X(sessions_given_up, "sessions given up by their clients")                                                     \
	X(elections, "elections won")                                                                                  \
	X(elections_beside, "elections beside an older leader")                                                        \
	X(elections_transferred, "of them handed over")                                                                \
	X(configurations, "configurations committed")                                                                  \
	X(configurations_joint, "of them joint")                                                                       \
	X(changes, "changes of members made")                                                                          \
	X(changes_refused, "changes of members refused")                                                               \
	X(transfers, "transfers of leadership made")                                                                   \
	X(transfers_refused, "transfers of leadership refused")                                                        \
	X(wishes_repeated, "wishes asked for again")                                                                   \
	X(wipes, "removed machines installed anew")                                                                    \
	X(leases, "leases begun")                                                                                      \
	X(leases_lost, "leases that ran out on a leader")                                                              \
	X(truncations, "log truncations")                                                                              \
	X(checkpoints, "checkpoints")                                                                                  \
	X(checkpoints_failed, "checkpoints failed")                                                                    \
	X(trims, "log trims")                                                                                          \
	X(snapshots_sent, "snapshots sent")                                                                            \
	X(snapshots_failed, "snapshots failed")                                                                        \
	X(snapshots_installed, "snapshots installed")                                                                  \
	X(entries, "entries committed")                                                                                \
	X(requests, "client requests")                                                                                 \
	X(retries, "requests sent again")                                                                              \
	X(answers, "requests answered")                                                                                \
	X(grants, "grants")                                                                                            \
	X(grants_by_majorities, "grants required while a minority was down")                                           \
	X(waits, "grants after a wait")                                                                                \
	X(grants_shared, "grants beside others")                                                                       \
	X(grants_of_many, "grants of several locks")                                                                   \
	X(rests, "locks that began to rest")                                                                           \
	X(orders, "orders of operators")                                                                               \
	X(rules, "changes of rules made")                                                                              \
	X(rules_refused, "changes of rules that would have shut out their author")                                     \
	X(rules_delayed, "delayed changes of rules that were refused")                                                 \
	X(denied, "requests refused by the rules")                                                                     \
	X(turned_away, "waiters refused by later rules when their turn came")                                          \
	X(claims, "sessions whose program became known")                                                               \
	X(inherited, "sessions inherited")                                                                             \
	X(reads, "reads checked")                                                                                      \
	X(reads_following, "linearizable reads of followers")                                                          \
	X(reads_session, "session reads")                                                                              \
	X(reads_stale, "stale reads")                                                                                  \
	X(reads_refused, "reads refused")                                                                              \
	X(backups, "backups taken")                                                                                    \
	X(backups_following, "of them of followers")                                                                   \
	X(backups_broken, "backups broken off")                                                                        \
	X(keep_alives, "keep-alives acknowledged")                                                                     \
	X(promises, "promises of time checked")                                                                        \
	X(client_crashes, "client crashes")                                                                            \
	X(expiries, "sessions expired")                                                                                \
	X(expiries_inherited, "sessions expired by the leader before")                                                 \
	X(crashes_in_saves, "crashes in the middle of a vote")                                                         \
	X(wait_timeouts, "waits expired")                                                                              \
	X(lates, "lates on record")                                                                                    \
	X(events, "observer events")                                                                                   \
	X(gaps, "observer gaps")                                                                                       \
	X(busy, "BUSY answers")                                                                                        \
	X(raises, "machine versions raised")                                                                           \
	X(verdicts, "verdicts on state hashes")                                                                        \
	X(steps, "node steps")

/* Of seeds in which slots move. X(name, text) */
#define TOTALS_MOVE_MAP(X)                                                                                             \
	X(groups_added, "groups added")                                                                                \
	X(moves, "slots moved")                                                                                        \
	X(moves_back, "of them to where they had been")                                                                \
	X(moves_in_parcels, "of them in several parcels")                                                              \
	X(declined_by_request, "moves declined for a request of several slots")                                        \
	X(moved_grants, "grants moved")                                                                                \
	X(moved_shared, "of them shared")                                                                              \
	X(moved_kept, "of them kept")                                                                                  \
	X(moved_seats, "seats moved")                                                                                  \
	X(moved_rests, "rests moved")                                                                                  \
	X(moved_results, "results moved")                                                                              \
	X(guests, "guests split off")                                                                                  \
	X(guests_moved_on, "guests that moved on")                                                                     \
	X(guests_marked, "guests that came with marks of silence")                                                     \
	X(guests_found, "guests found by their clients")                                                               \
	X(guests_made, "empty guests made")                                                                            \
	X(guests_expired, "guests expired")                                                                            \
	X(split_expired, "sessions expired after a split")                                                             \
	X(moved_when_applied, "requests that their slot had left in the log")                                          \
	X(late_copies, "late copies for a slot that had come back")                                                    \
	X(snapshots_with_parcels, "snapshots installed with parcels in them")                                          \
	X(deaths_at_aim, "leaders killed at AIM")                                                                      \
	X(deaths_at_grow, "leaders killed at GROW")                                                                    \
	X(deaths_at_begin, "leaders killed at BEGIN")                                                                  \
	X(deaths_at_prepare, "leaders killed at PREPARE")                                                              \
	X(deaths_at_depart, "leaders killed at DEPART")                                                                \
	X(deaths_at_parcel, "leaders killed at PARCEL")                                                                \
	X(deaths_at_discard, "leaders killed at DISCARD")                                                              \
	X(deaths_at_end, "leaders killed at END")

/* Of seeds whose groups live on some of the voters. X(name, text) */
#define TOTALS_COPIES_MAP(X)                                                                                           \
	X(copies_set, "copies set")                                                                                    \
	X(reads_of_bystanders, "reads answered by bystanders")                                                         \
	X(snapshots_of_bystanders, "snapshots installed by bystanders")

/* Of seeds with up to eight groups. X(name, text) */
#define TOTALS_RECOVERY_MAP(X)                                                                                         \
	X(moves_concurrent, "moves begun while another was open")                                                      \
	X(outages_of_sources, "quorums lost by the source of a move")                                                  \
	X(outages_of_targets, "quorums lost by the target of a move")                                                  \
	X(moves_in_outages, "moves completed during such an outage")                                                   \
	X(recoveries, "forced recoveries")                                                                             \
	X(recoveries_in_moves, "forced recoveries with an open move")                                                  \
	X(restores, "backups of all groups restored")                                                                  \
	X(restores_in_moves, "restores with an open move")                                                             \
	X(recovered_grants, "grants found after a recovery")                                                           \
	X(recovered_from_chunks, "locks whose slot was recovered from chunks")                                         \
	X(recovered_empty, "locks whose slot was in no group of the input")                                            \
	X(moves_after_recovery, "moves in recovered clusters")                                                         \
	X(declined_by_quorum, "moves declined because the target did not respond")

/* Of the programs that use the client library. */
#define TOTALS_LIBRARY_MAP(X)                                                                                          \
	X(library_grants, "grants")                                                                                    \
	X(library_cache_hits, "of them from the cache")                                                                \
	X(library_acquires_timed_out, "acquires that timed out")                                                       \
	X(library_cancelled, "acquires that were cancelled")                                                           \
	X(library_releases_timed_out, "releases that timed out")                                                       \
	X(library_downgrades_timed_out, "downgrades that timed out")                                                   \
	X(library_silences_ended, "silent connections that answered again")                                             \
	X(library_followers_silenced, "connections to followers silenced")                                             \
	X(library_windows_widened, "windows widened after an overload")                                                \
	X(library_value_changes, "value changes")                                                                      \
	X(library_value_changes_timed_out, "value changes that timed out")                                             \
	X(library_mixed_releases, "locks of holds released by name")                                                   \
	X(library_partial_releases, "of them from shared holds of several locks")                                      \
	X(library_direct_calls, "direct calls")                                                                        \
	X(library_runs, "functions run by lockd_run() or lockd_lead()")                                                \
	X(library_rival_tries, "try-locks of cached locks by a rival")                                                 \
	X(library_detaches, "detaches checked")                                                                        \
	X(library_recalls, "recalls reported")                                                                         \
	X(library_revocations, "revocations reported")                                                                 \
	X(library_bursts, "bursts of waiters")                                                                         \
	X(library_probes, "sessions probed while they had waiters")                                                    \
	X(library_inherited, "holds inherited")                                                                        \
	X(library_inherits_timed_out, "handovers that timed out")                                                      \
	X(library_closes_during_calls, "sessions closed during other calls")                                           \
	X(library_expiries, "sessions expired")                                                                        \
	X(library_reads, "reads of held locks")                                                                        \
	X(library_watched, "grants seen by watches")                                                                   \
	X(library_with_tunnels, "programs with tunnels")                                                               \
	X(library_behind_balancer, "programs behind a load balancer")                                                  \
	X(library_interruptions, "interruptions of connections")                                                       \
	X(library_late_outputs, "stalled connections that deliver after their close")                                  \
	X(library_pauses, "programs paused")                                                                           \
	X(library_clients_closed, "sessions checked after their client was closed")                                    \
	X(library_crashes, "programs crashed")

#define TOTALS_LEASE_MAP(X)                                                                                            \
	X(named_leases_granted, "leases granted")                                                                      \
	X(named_leases_polled, "of them after a poll that ended in the queue")                                         \
	X(named_leases_held_back, "steps in which a leader held back the command of a waiter")                         \
	X(named_leases_claimed_early, "steps in which a release waited for an early claim")                            \
	X(named_leases_withdrawn, "waits withdrawn")                                                                   \
	X(named_leases_withdrawn_by_id, "requests withdrawn by their callers")                                         \
	X(named_leases_left, "requests neither repeated nor withdrawn")                                                \
	X(named_leases_overlapped, "acquires repeated during an earlier call")                                         \
	X(named_leases_abandoned, "grants abandoned by gateways")                                                      \
	X(named_leases_unclaimed, "grants that expired unclaimed")                                                     \
	X(named_leases_shortened, "TTLs shortened")                                                                    \
	X(named_leases_lengthened, "TTLs lengthened")                                                                  \
	X(named_leases_values, "values changed")                                                                       \
	X(named_leases_outdated, "updates with an outdated version")                                                   \
	X(named_leases_renewed, "renewals")                                                                            \
	X(named_leases_lost, "renewals of leases that had ended")                                                      \
	X(named_leases_moved, "leases moved with their slots")

#define TOTALS_MODE_MAP(X)                                                                                             \
	X(modes_shared, "shared leases granted beside other holders")                                                  \
	X(modes_permits, "permits granted beside other holders")

#define TOTALS_SWITCHOVER_MAP(X)                                                                                       \
	X(switchovers_overtaking, "targets that overtook a waiter")                                                    \
	X(switchovers_replaced, "targets replaced by a later one")                                                     \
	X(switchovers_moved, "targets moved with their slots")                                                         \
	X(switchovers_granted, "targets granted the lock")

/* Of the seeds with slow disturbances. */
#define TOTALS_NOWAIT_MAP(X)                                                                                           \
	X(nowait_releases, "releases")                                                                                 \
	X(nowait_refusals, "releases refused with BUSY")                                                               \
	X(nowait_try_locks, "try-locks right after a release")                                                         \
	X(nowait_reads, "reads right after a release")

#define TOTALS_SLOW_MAP(X)                                                                                             \
	X(leaders_crashed, "leaders crashed")                                                                          \
	X(single_links_broken, "single broken links")                                                                  \
	X(double_links_broken, "pairs of broken links")                                                                \
	X(groups_checked_across_links, "checks of a group during a broken link")                                       \
	X(slow_storage, "periods of slow syncs on all nodes")                                                          \
	X(slow_elections, "leaders crashed during slow syncs")                                                         \
	X(stalled_storage, "stalls of all disks")                                                                      \
	X(stalled_leaders, "stalls of the leader's disk")                                                              \
	X(stalled_renewals, "renewals of leases by name that timed out in a stall")                                    \
	X(client_outages, "network outages of a client")                                                               \
	X(slow_lookups, "periods of slow name resolution")                                                             \
	X(last_good_addresses, "connection attempts that used the last good address")                                  \
	X(nodes_frozen, "frozen nodes")                                                                                \
	X(nodes_powered_off, "machines that lost power without resets")                                                \
	X(links_tcp_only, "links that pass only TCP handshakes")                                                       \
	X(links_greetings_only, "links that pass only greetings")                                                      \
	X(links_lossy, "links with heavy packet loss")                                                                 \
	X(connections_forgotten, "times that a firewall forgot all connections")                                       \
	X(snapshots_slowed, "snapshots on slow links")                                                                 \
	X(stops_approved, "approved stops")                                                                            \
	X(stops_refused, "refused stops")                                                                              \
	X(covered_runs, "runs in which no holder may lose a lock")

#define TOTALS_SLOW_LEADER_MAP(X) X(slow_leader_checks, "checks that a node with a slow disk does not lead")

#define TOTALS_SPARE_MAP(X)                                                                                            \
	X(voters_replaced, "voters replaced")                                                                          \
	X(voters_replaced_in_groups, "of them with several groups")                                                    \
	X(replaced_voters_promoted, "replaced voters that became voters again")                                        \
	X(voters_restored, "swaps back")                                                                               \
	X(voters_restored_in_groups, "of them with several groups")                                                    \
	X(sites_lost, "pairs of voters cut off together")                                                              \
	X(swaps_demanded, "faults that required a swap")                                                               \
	X(swaps_forbidden, "faults that allowed no swap")

#define TOTALS_SETTLING_MAP(X)                                                                                         \
	X(roles_awaited, "runs that had to wait for the chosen roles")                                                 \
	X(leaders_awaited, "runs that had to wait for the chosen leaders")                                             \
	X(swap_backs_delayed, "swaps back with a check of a doubled delay")                                            \
	X(substitutes_replaced, "substitutes replaced by another spare")                                               \
	X(swaps_adopted, "operator changes that made a swap permanent")                                                \
	X(swaps_outlasting_changes, "operator changes that left a swap to be undone")                                  \
	X(handovers_bounded, "handovers by nodes that are slow only under load")                                       \
	X(handovers_repeated, "of them after the first round")                                                         \
	X(handovers_after_stalls, "of them with a disk that stalls")                                                   \
	X(handovers_among_slow_nodes, "of them while every node has such a disk")

#define TOTALS_SITES_MAP(X)                                                                                            \
	X(site_links_silent, "links that drop all packets")                                                            \
	X(site_links_one_way, "links that drop packets in one direction")                                              \
	X(site_links_rejecting, "links that reject connections")                                                       \
	X(site_links_of_clients, "links that are broken only for clients")                                             \
	X(site_links_to_one_node, "periods in which each program reaches one node")                                    \
	X(gateway_renewals, "renewals through a gateway that was cut off from a node")

/* Of lockd-sim-store alone. X(name, text) */
#define TOTALS_STORE_MAP(X)                                                                                            \
	X(store_boots, "boots compared")                                                                               \
	X(store_hashes, "state hashes compared")                                                                       \
	X(store_writes, "writes")                                                                                      \
	X(store_checkpoints, "checkpoints")                                                                            \
	X(store_snapshots, "snapshots compared")                                                                       \
	X(store_stops, "clean stops")                                                                                  \
	X(store_crashes, "crashes settled by a cut")                                                                   \
	X(points_opening, "points cut at while opening")                                                               \
	X(points_closing, "closing")                                                                                   \
	X(points_voting, "saving term and vote")                                                                       \
	X(points_truncating, "truncating")                                                                             \
	X(points_installing, "installing a snapshot")                                                                  \
	X(points_keeping, "installing one and keeping what follows")                                                   \
	X(points_trimming, "trimming")                                                                                 \
	X(points_founding, "founding")                                                                                 \
	X(points_writing, "writing anything else")                                                                     \
	X(points_idling, "copying the log back when idle")                                                             \
	X(points_checkpointing, "writing a checkpoint")                                                                \
	X(points_sending, "copying one")                                                                               \
	X(points_aside, "setting a folder aside")                                                                      \
	X(images, "images opened")                                                                                     \
	X(images_before, "of them as before the call")                                                                 \
	X(images_first, "with term and vote alone")                                                                    \
	X(images_after, "as after it")                                                                                 \
	X(flips, "bits turned")                                                                                        \
	X(flips_refused, "of them found")                                                                              \
	X(flips_harmless, "harmless")                                                                                  \
	X(flips_lagging, "paid for with an older checkpoint or base")                                                  \
	X(asides, "folders set aside")

/* All counts but those of the store. */
#define TOTALS_ALL(X, HEADING)                                                                                         \
	HEADING("of clusters") TOTALS_MAP(X)                                                                           \
	HEADING("of slots that move") TOTALS_MOVE_MAP(X)                                                               \
	HEADING("of groups on some of the voters") TOTALS_COPIES_MAP(X)                                                \
	HEADING("of outages and recoveries") TOTALS_RECOVERY_MAP(X)                                                    \
	HEADING("of programs that use the client library") TOTALS_LIBRARY_MAP(X)                                       \
	HEADING("of leases by name") TOTALS_LEASE_MAP(X)                                                               \
	HEADING("of shared leases and permits") TOTALS_MODE_MAP(X)                                                     \
	HEADING("of switchovers") TOTALS_SWITCHOVER_MAP(X)                                                             \
	HEADING("of slow disturbances") TOTALS_SLOW_MAP(X)                                                             \
	HEADING("of slow leaders") TOTALS_SLOW_LEADER_MAP(X)                                                           \
	HEADING("of three sites") TOTALS_SITES_MAP(X)                                                                  \
	HEADING("of releases without waiting") TOTALS_NOWAIT_MAP(X)                                                    \
	HEADING("of spares") TOTALS_SPARE_MAP(X)                                                                       \
	HEADING("of settling") TOTALS_SETTLING_MAP(X)
#define TOTALS_NO_HEADING(text)

struct totals {
#define TOTALS_FIELD(name, text) uint64_t name;
	TOTALS_ALL(TOTALS_FIELD, TOTALS_NO_HEADING)
	TOTALS_STORE_MAP(TOTALS_FIELD)
#undef TOTALS_FIELD
	uint64_t seeds;
	uint64_t virtual_us;
};

void totals_add(struct totals *sum, const struct totals *more);
void totals_print(const struct totals *totals);
/* Name of a count that is zero although there were enough seeds for it, or NULL. */
const char *totals_find_zero(const struct totals *totals);

#endif
