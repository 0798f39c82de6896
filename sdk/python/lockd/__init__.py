# SPDX-License-Identifier: Apache-2.0
"""Locks, leases and elections from a lockd cluster.

    import lockd

    with lockd.Client() as client, client.lock("jobs/nightly") as guard:
        print("token", guard.token)      # pass the fencing token to the protected resource

Client.lock() runs a block under a lock, and Client.lead() runs a function whenever the process is elected. Both manage
their sessions. Client.session() gives direct control, and offers cached locks and downgrades.

Times are in seconds. Each error status of the C library has an exception class: for example, WAIT_EXPIRED raises
lockd.WaitExpired.

Threads: all objects are thread-safe, and cooperate with gevent and eventlet after monkey patching. Callbacks run on a
background thread and must return quickly. A blocking call from a callback raises Misuse.

Signals: a signal handler may raise an exception or call this package at any point.

Fork: a Client reconnects in a child process. Inherited guards, sessions, locks, leases and streams raise Forked.

asyncio: use the module lockd.aio.

Unit tests: the module lockd.testing has guards that need no cluster.
"""

from lockd.client import Client, Holder
from lockd.core.interpreter_exit import register_exit_handlers as _register_exit_handlers
from lockd.core.read import SessionInfo
from lockd.core.version import read_version as _read_version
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
    Incomplete,
    InCooldown,
    Invalid,
    LeaderChanged,
    Limit,
    LockedOut,
    LockLost,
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
    Queued,
    Recalled,
    Resting,
    SessionExpired,
    Skipped,
    Stale,
    TooOld,
    Unreachable,
    Unsettled,
    WaitDeadline,
    WaitExpired,
    Window,
    WrongCluster,
)
from lockd.guard import Cancellation, Guard, StopReason
from lockd.hold import Hold, Recall
from lockd.lease import Lease
from lockd.observation import Event, EventKind, Observation
from lockd.session import Lock, Session, SessionState
from lockd.watch import News, NewsKind, Watch

__version__ = _read_version()

__all__ = [
    "Busy",
    "Cancellation",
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
    "Guard",
    "Held",
    "Hold",
    "Holder",
    "InCooldown",
    "Incomplete",
    "Invalid",
    "LeaderChanged",
    "Lease",
    "Limit",
    "Lock",
    "LockLost",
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
    "Queued",
    "Recall",
    "Recalled",
    "Resting",
    "Session",
    "SessionExpired",
    "SessionInfo",
    "SessionState",
    "Skipped",
    "Stale",
    "StopReason",
    "TooOld",
    "Unreachable",
    "Unsettled",
    "WaitDeadline",
    "WaitExpired",
    "Watch",
    "Window",
    "WrongCluster",
]

_register_exit_handlers()
