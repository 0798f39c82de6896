# SPDX-License-Identifier: Apache-2.0
"""Locks, leases and elections from a lockd cluster.

    import lockd

    with lockd.Client() as client, client.session() as session:
        with session.acquire("jobs/nightly") as lock:
            print("token", lock.token)      # hand it to the resource: it refuses smaller ones

Times are in seconds. A status of the library other than OK is raised as the exception of its name: WAIT_EXPIRED as
lockd.WaitExpired.

Threads: every object may be used from every thread. `on_state` runs on a thread of the library: it must return soon, and
calls that wait raise Misuse there.

Fork: objects belong to the process that made them; in a child of fork() they raise Forked. The child makes a Client of its own.

asyncio: calls wait, so make them by asyncio.to_thread(). To cancel the task does not end the call in its thread: close the
session, which ends its calls and gives back what they were granted.
"""

from lockd.client import Client, Holder
from lockd.errors import (
    Busy,
    Cancelled,
    Closed,
    Damaged,
    Deadline,
    Deadlock,
    Denied,
    DiskFull,
    Error,
    Forked,
    Held,
    Invalid,
    LeaderChanged,
    Limit,
    LockedOut,
    Mismatch,
    Misuse,
    Moved,
    NoMemory,
    NotFound,
    NotHolder,
    NotLeader,
    NotReady,
    Outcome,
    Protocol,
    Recalled,
    Resting,
    SessionExpired,
    Stale,
    TooOld,
    Unreachable,
    Unsettled,
    WaitExpired,
    Window,
    WrongCluster,
)
from lockd.hold import Hold, Recall
from lockd.observation import Event, EventKind, Observation
from lockd.session import Lock, Session, SessionState
from lockd.watch import News, NewsKind, Watch

__all__ = [
    "Busy",
    "Cancelled",
    "Client",
    "Closed",
    "Damaged",
    "Deadline",
    "Deadlock",
    "Denied",
    "DiskFull",
    "Error",
    "Event",
    "EventKind",
    "Forked",
    "Held",
    "Hold",
    "Holder",
    "Invalid",
    "LeaderChanged",
    "Limit",
    "Lock",
    "LockedOut",
    "Mismatch",
    "Misuse",
    "Moved",
    "News",
    "NewsKind",
    "NoMemory",
    "NotFound",
    "NotHolder",
    "NotLeader",
    "NotReady",
    "Observation",
    "Outcome",
    "Protocol",
    "Recall",
    "Recalled",
    "Resting",
    "Session",
    "SessionExpired",
    "SessionState",
    "Stale",
    "TooOld",
    "Unreachable",
    "Unsettled",
    "WaitExpired",
    "Watch",
    "Window",
    "WrongCluster",
]
