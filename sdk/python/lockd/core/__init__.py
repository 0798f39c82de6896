# SPDX-License-Identifier: Apache-2.0
"""The private implementation that the blocking API and the asyncio API share.

Each client has an Engine, which runs jobs one at a time. Only jobs change the objects in this package or free a handle
of the C library. A public call checks its arguments, posts a job and waits for an Operation. The library's callbacks
post jobs as well.

The blocking API runs its jobs on a background thread. Python runs signal handlers only on the main thread, so a job is
never interrupted, and the calling thread holds no mutex on which a handler could deadlock. The asyncio API runs its
jobs on the event loop.

The exception is a direct call, with which the blocking API acquires or releases a lock on the calling thread.
See direct_call.py.

The package lockd.web has subclasses of the engine and the operations that use HTTP instead of the C library.
"""
