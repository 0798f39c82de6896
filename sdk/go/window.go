// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"sync/atomic"
	"time"
)

const windowTime = 250 * time.Millisecond

// A window limits the unanswered requests of one kind, so that a burst reuses a few connections instead of opening one
// for each request.
type window struct {
	slots   chan struct{} // a request enters by sending to it
	overdue atomic.Int32  // requests that have left, but are still unanswered
}

func newWindow(size int) *window { return &window{slots: make(chan struct{}, size)} }

func (w *window) tryEnter() bool {
	select {
	case w.slots <- struct{}{}:
		return true
	default:
		return false
	}
}

// leaveAfter returns the function that an admitted request calls when it ends. The request leaves the window then, or
// after the time, so that a stalled gateway or Raft group delays others only briefly.
func (w *window) leaveAfter(stay time.Duration) (end func()) {
	timer := time.AfterFunc(stay, func() {
		w.overdue.Add(1)
		<-w.slots
	})
	return func() {
		if timer.Stop() {
			<-w.slots
		} else {
			w.overdue.Add(-1)
		}
	}
}

// stay doubles for each full window of overdue requests. If they are late because this host is overloaded, further
// handshakes would only add to the load.
func (w *window) stay(first time.Duration) time.Duration {
	return first << (int(w.overdue.Load()) / cap(w.slots))
}

// windowFor returns the window that the request must enter unless it is batched.
func (c *Client) windowFor(r request) *window {
	switch {
	case r.wait > shortPoll:
		return newWindow(1) // an earlier poll has left an idle connection
	case r.path == pathRenew:
		return c.renewals
	case r.path == pathRelease:
		return c.releases
	}
	return c.acquires
}
