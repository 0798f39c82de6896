/* SPDX-License-Identifier: Apache-2.0 */
/* How long a slot would be in transit, as the source's leader estimates it before the export. No group can renew the
 * leases of the slot's holders during that time (docs/adr/0066-bounded-slot-transit.md). */
#ifndef LOCKD_NODE_SHARD_TRANSIT_H
#define LOCKD_NODE_SHARD_TRANSIT_H

#include "api/limits.h"
#include "lockd/node/node.h"

struct replica;

/* Three and a half log entries: they fit into one disk write, and the last has space for requests on other slots. */
enum { TRANSIT_CHUNKS_PER_BATCH = 7 * LIMIT_ENTRY_BYTES_MAX / 2 / LIMIT_PARCEL_BYTES };

/* Whether the target's leader, which imports from its own replica of the source, would see the export late. */
bool transit_importer_lags(const struct replica *source, const struct replica *target);
/* Whether holders with the default TTL could lose their locks. Costs about as much as the export.
 * `waited` is the time that the target has needed for PREPARE. */
bool transit_is_too_long(const struct replica *source, const struct replica *target, uint32_t slot, raft_usec waited);

#endif
