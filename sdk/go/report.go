// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"fmt"
	"log"
	"sync/atomic"
	"time"
)

const (
	logInterval  = 10 * time.Second
	reportsMax   = 1000
	deliveryWait = 10 * time.Millisecond
)

func (c *Client) report(err error) { c.reportLimited(err, &c.nextLog) }

// reportWait has its own limit, because a waiter says only once why its wait may be long.
func (c *Client) reportWait(err error) { c.reportLimited(err, &c.nextWaitLog) }

func (c *Client) reportLimited(err error, nextLog *atomic.Int64) {
	mayLog := func() bool {
		next := nextLog.Load()
		return int64(now()) >= next && nextLog.CompareAndSwap(next, int64(now()+logInterval))
	}
	finish := func() { c.reports.Add(-1) }
	if c.reports.Add(1) <= reportsMax && (c.onError != nil || mayLog()) {
		c.deliver(err, mayLog, finish)
	} else {
		finish()
	}
}

// warn is report for a failure that no limit may omit. Close waits for its delivery.
func (c *Client) warn(err error) { c.deliver(err, func() bool { return true }, c.track()) }

// reportLoss is for a loss that the call does not return.
func (c *Client) reportLoss(name string, cause error) {
	c.warn(about(name, fmt.Errorf("lockd: the lease of %q has ended: %w", name, cause)))
}

// deliver isolates the caller from a hook or logger that blocks, panics or ends its goroutine. It waits briefly, so
// that a quick one receives the failures of a call in order, and before that call returns.
func (c *Client) deliver(err error, mayLogPanic func() bool, finish func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer finish()
		defer func() { _ = recover() }() // a panic of the logger cannot be reported
		if c.onError == nil {
			log.Print(err)
			return
		}
		defer func() {
			if value := recover(); value != nil && mayLogPanic() {
				log.Printf("%v; OnError panicked: %v", err, value)
			}
		}()
		c.onError(err)
	}()
	awaitClosed(done, deliveryWait)
}
