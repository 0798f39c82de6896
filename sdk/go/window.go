// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"sync"
	"time"
)

const (
	windowSize = 32
	windowTime = 250 * time.Millisecond
)

// A window limits the unanswered requests of one kind, so that a burst reuses a few connections instead of opening one
// for each request. A request enters by sending to the channel.
type window chan struct{}

// leaveLater returns the function that takes an admitted request out of the window. That also happens after
// windowTime, so that requests to a stalled gateway or Raft group delay others only briefly.
func (w window) leaveLater() (leave func()) {
	var once sync.Once
	free := func() { once.Do(func() { <-w }) }
	timer := time.AfterFunc(windowTime, free)
	return func() {
		timer.Stop()
		free()
	}
}

// windowFor returns the window that the next attempt of the request must enter.
func (c *Client) windowFor(r request) window {
	switch {
	case r.wait > shortPoll:
		return make(window, 1) // the waiter's previous request has left an idle connection
	case r.path == pathRenew:
		return c.renewals
	case r.path == pathRelease:
		return c.releases
	}
	return c.acquires
}
