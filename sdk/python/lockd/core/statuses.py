# SPDX-License-Identifier: Apache-2.0
"""The statuses of <lockd/status.h>, for systems without the C library. A test compares the two."""

from __future__ import annotations

from lockd.library import library

_DONE, _NOT_DONE, _UNKNOWN = range(3)

STATUSES = {
    0: ("OK", _DONE, "done"),
    1: ("QUEUED", _DONE, "waiting in the queue"),
    2: ("HELD", _NOT_DONE, "the lock is held or has waiters"),
    3: ("WAIT_EXPIRED", _NOT_DONE, "the wait ended before the lock was granted"),
    4: ("CANCELLED", _NOT_DONE, "the request was cancelled"),
    5: ("NOT_HOLDER", _NOT_DONE, "the session does not hold the lock under this token"),
    6: ("NOT_FOUND", _NOT_DONE, "no such lock"),
    7: ("SESSION_EXPIRED", _NOT_DONE, "the session has expired or was ended"),
    8: ("STALE", _UNKNOWN, "the result of this request is no longer stored"),
    9: ("MISMATCH", _NOT_DONE, "the sequence number was used for a different request"),
    10: ("WINDOW", _NOT_DONE, "the session has too many outstanding requests"),
    11: ("INVALID", _NOT_DONE, "the request is invalid"),
    12: ("LIMIT", _NOT_DONE, "a resource limit has been reached"),
    13: ("BUSY", _NOT_DONE, "the node is overloaded"),
    14: ("NOT_LEADER", _NOT_DONE, "this node is not the leader"),
    15: ("LEADER_CHANGED", _UNKNOWN, "the leader changed before the request was committed"),
    17: ("PROTOCOL", _NOT_DONE, "no common protocol version"),
    18: ("WRONG_CLUSTER", _NOT_DONE, "the node belongs to another cluster"),
    19: ("DISK_FULL", _NOT_DONE, "the node's disk is full"),
    20: ("UNSETTLED", _NOT_DONE, "another membership change or leadership transfer is in progress"),
    21: ("NOT_READY", _NOT_DONE, "the members are not ready for this change"),
    22: ("RESTING", _NOT_DONE, "the lock is in cooldown and cannot be acquired yet"),
    23: ("DEADLOCK", _NOT_DONE, "waiting for the lock would cause a deadlock"),
    24: ("RECALLED", _NOT_DONE, "the session cannot be renewed until it releases its revoked locks"),
    25: ("TOO_OLD", _NOT_DONE, "a cluster member is too old for this request; upgrade all nodes"),
    26: ("DENIED", _NOT_DONE, "permission denied by the access rules"),
    27: ("LOCKED_OUT", _NOT_DONE, "this rule change would remove the caller's permission to undo it"),
    28: ("MOVED", _UNKNOWN, "the lock has moved to another group of the cluster"),
    29: ("INCOMPLETE", _UNKNOWN, "the change is recorded, but is not yet in force in every group"),
    64: ("DEADLINE", _UNKNOWN, "the request timed out before a reply arrived"),
    65: ("UNREACHABLE", _NOT_DONE, "no reachable node can serve the request"),
    66: ("CLOSED", _UNKNOWN, "the client handle was closed before a reply arrived"),
    67: ("NO_MEMORY", _NOT_DONE, "out of memory"),
    68: ("FORKED", _NOT_DONE, "the client handle belongs to the parent process"),
    69: ("MISUSE", _NOT_DONE, "an argument is missing or out of range"),
    70: ("DAMAGED", _NOT_DONE, "the backup is corrupt"),
}
NUMBERS = {name: number for number, (name, _, _) in STATUSES.items()}


def describe(status: int) -> tuple[str, int, str]:
    """Return the name, the outcome and the text. A later C library can know more statuses."""
    if library is None:
        return STATUSES.get(status, ("UNKNOWN_STATUS", _UNKNOWN, "unknown status code"))
    name, text = library.lockd_status_name(status), library.lockd_status_text(status)
    return name.decode(), library.lockd_status_outcome(status), text.decode()
