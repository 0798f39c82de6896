# SPDX-License-Identifier: Apache-2.0
"""A model of one key in one Redis server, and a check that a concurrent history is linearizable against it.

A key may outlast its TTL. A command without a reply may run at any later time, or never, but it leaves a key alone
that was set or extended by a command that began after its client had given up. All times are in milliseconds."""
import math
from typing import NamedTuple

SHORTEST_TTL = 3000  # lockd raises a shorter TTL to this
ROUNDING = 10
NO_REPLY = "no reply"


class Key(NamedTuple):
    value: bytes
    ttl: float  # an upper bound on the time left
    deadline: float  # the key exists at least until then
    changed: float  # when the command began that last set or extended it


class Operation(NamedTuple):
    kind: str
    value: bytes
    ttl: int
    began: float
    ended: float  # without a reply: when the client gave up
    reply: object


def _has_left(key, operation, ms):
    return key.deadline - operation.ended - ROUNDING <= ms <= max(key.ttl, SHORTEST_TTL) + ROUNDING


def apply(key, operation):
    """Returns the key afterwards and whether the reply fits. A missing key is None."""
    kind, value, ttl, began, _, reply = operation
    owns = key is not None and key.value == value
    fresh = Key(value, ttl, began + ttl, began)
    if kind == "get":
        return key, reply == (key and key.value)
    if kind == "pttl":
        return key, reply == -2 if key is None else _has_left(key, operation, reply)
    if kind == "delete":
        return None, reply == (key is not None)
    if kind == "release":
        return None if owns else key, reply == owns
    if kind in ("acquire", "reenter", "extend"):
        succeeds = (key is None and kind != "extend") or (owns and kind != "acquire")
        return fresh if succeeds else key, reply == succeeds
    assert kind == "add", kind  # adds to the time left, and returns the time that it has read
    if not owns:
        return key, reply == -2
    if reply is NO_REPLY:
        return Key(value, max(key.ttl, SHORTEST_TTL) + ttl, key.deadline + ttl - ROUNDING, began), False
    return Key(value, reply + ttl, began + reply + ttl, began), _has_left(key, operation, reply)


class _State(NamedTuple):
    key: Key
    done: frozenset  # the operations in progress that have taken effect
    used: frozenset  # the operations without a reply that have taken effect


def _successors(state, running, unanswered, now):
    key = state.key
    if key and key.deadline <= now:
        yield state._replace(key=None)
    for operation in running - state.done:
        after, fits = apply(key, operation)
        if fits:
            yield _State(after, state.done | {operation}, state.used)
    for operation in unanswered - state.used:
        if key is None or key.changed < operation.ended:
            yield _State(apply(key, operation)[0], state.done, state.used | {operation})


def find_violation(history):
    """Returns the first operation whose reply no order of the operations explains, or None."""
    events = sorted([(operation.began, False, i) for i, operation in enumerate(history)] +
                    [(operation.ended, True, i) for i, operation in enumerate(history)
                     if operation.reply is not NO_REPLY])
    states, running, unanswered = {_State(None, frozenset(), frozenset())}, set(), set()
    for now, is_end, i in events:
        operation = history[i]
        if not is_end:
            (unanswered if operation.reply is NO_REPLY else running).add(operation)
            continue
        # A state is redundant if an equal one has used only some of the same unanswered operations.
        seen, queue, finished = {}, sorted(states, key=lambda state: len(state.used)), set()
        for state in queue:
            rivals = seen.setdefault(state[:2], [])
            if any(used <= state.used for used in rivals):
                continue
            rivals.append(state.used)
            if operation in state.done:
                finished.add(state._replace(done=state.done - {operation}))
            else:
                queue.extend(_successors(state, running, unanswered, now))
        if not finished:
            return operation
        states = finished
        running.remove(operation)
    return None


def without_deadline_for_unanswered(history):
    """Redis itself runs a command that it has received at any time, also after its client has left."""
    return [operation._replace(ended=math.inf) if operation.reply is NO_REPLY else operation for operation in history]
