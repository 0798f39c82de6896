// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	loneLoadMax   = 32 // from this load on, attempts are batched
	batchLinesMax = 1000
	batchBytesMax = 128 << 10
	lineBytesMax  = 16 << 10

	acknowledgementWait = 10 * time.Millisecond // doubles for each unacknowledged batch, up to windowTime
	commitWait          = 5 * time.Millisecond  // for the first answer of an acknowledged batch
	probeTimeout        = 5 * time.Second       // the gateway ends a probe's response after 10 s
	pauseAfterRefusal   = 10 * time.Second      // until the next probe
	pauseAfterFailure   = 250 * time.Millisecond
)

// A batcher collects the concurrent attempts for one target. The attempts that arrive until one batch is acknowledged
// form the next. If the cluster commits quickly, so do those that arrive until its first answer.
type batcher struct {
	client *Client
	target target

	load           atomic.Int32 // of the attempts in flight that could be batched, whether they are or not
	unacknowledged atomic.Int32 // batches
	acknowledged   atomic.Int64 // when the latest acknowledgement arrived
	commitsQuickly atomic.Bool  // the latest first answer came within commitWait
	busyUntil      atomic.Int64 // the callers of an answered batch are expected to send more until then

	mutex     sync.Mutex
	streams   bool // a probe has shown that the target serves batches, and that nothing buffers their responses
	nextProbe time.Duration
	queue     []*attempt
	sending   bool // sendQueue is running
}

func (c *Client) batcherFor(t target) *batcher {
	b, found := t.gateway.batchers.Load(t.address)
	if !found {
		b, _ = t.gateway.batchers.LoadOrStore(t.address, &batcher{client: c, target: t})
	}
	return b.(*batcher)
}

// add returns false if the attempt must be sent as a single request.
func (b *batcher) add(a *attempt) bool {
	if b.load.Load() < loneLoadMax && int64(a.sent) >= b.busyUntil.Load() || !b.isUsable() {
		return false
	}
	if a.line = a.request.line(); len(a.line) > lineBytesMax {
		a.line = nil
		return false
	}
	b.load.Add(a.request.load())
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.queue = append(b.queue, a)
	if !b.sending {
		b.sending = true
		go b.sendQueue()
	}
	return true
}

// isUsable starts a probe if one is due.
func (b *batcher) isUsable() bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if !b.streams && now() >= b.nextProbe {
		b.nextProbe = never
		go b.probe()
	}
	return b.streams
}

func (b *batcher) probe() {
	ctx, cancel := context.WithTimeout(b.client.background, probeTimeout)
	defer cancel()
	answers, err := b.open(ctx, pathBatch+"?probe=true", nil, 0)
	late := ctx.Err() != nil
	if cancel(); err == nil {
		defer answers.close()
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch {
	case late || errors.Is(err, errRefused) || errors.Is(err, errMalformed):
		b.nextProbe = now() + pauseAfterRefusal
	case err != nil:
		b.nextProbe = now() + pauseAfterFailure
	default:
		b.streams = true
	}
}

// requireProbe stops the batches until another probe has succeeded.
func (b *batcher) requireProbe(pause time.Duration) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.streams {
		b.streams, b.nextProbe = false, now()+pause
	}
}

func (b *batcher) sendQueue() {
	for {
		runtime.Gosched() // callers that the same response has woken can join the batch
		next := b.takeBatch()
		if next == nil {
			return
		}
		wait := windowTime
		if others := b.unacknowledged.Add(1) - 1; others < 5 {
			wait = acknowledgementWait << others
		}
		go next.send()
		awaitClosed(next.opened, wait)
		if next.acknowledged.Load() && b.commitsQuickly.Load() && !next.onlyWaits() {
			awaitClosed(next.answered, commitWait)
		}
	}
}

func awaitClosed(channel <-chan struct{}, limit time.Duration) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-channel:
	case <-timer.C:
	}
}

// takeBatch returns nil, and expects sendQueue to end, if nothing is queued.
func (b *batcher) takeBatch() *batch {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	var attempts []*attempt
	var body []byte
	for len(b.queue) > 0 && len(attempts) < batchLinesMax && len(body)+len(b.queue[0].line) <= batchBytesMax {
		a := b.queue[0]
		b.queue[0], b.queue = nil, b.queue[1:]
		if err := a.ctx.Err(); err != nil {
			a.end(response{}, err)
		} else {
			attempts, body = append(attempts, a), append(body, a.line...)
		}
	}
	if b.sending = len(attempts) > 0; !b.sending {
		return nil
	}
	return newBatch(b, attempts, body)
}
