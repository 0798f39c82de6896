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
	backlogLoad   = 1000 * loneLoadMax / 2
	batchLinesMax = 1000
	batchBytesMax = 128 << 10
	lineBytesMax  = 16 << 10

	acknowledgementWait = 10 * time.Millisecond  // doubles for each unacknowledged batch, up to windowTime
	commitWait          = 5 * time.Millisecond   // for the first answer of an acknowledged batch
	probeTimeout        = 5 * time.Second        // the gateway ends a probe's response after 10 s
	minProbeInterval    = 250 * time.Millisecond // doubles with each probe, until a batch is acknowledged
	maxProbeInterval    = 10 * time.Second
	throttlePause       = 250 * time.Millisecond // after the status 429, no batch is sent for this time
	throttleTime        = 2 * time.Second        // after that or a failed batch, attempts are batched at any load

	// Long polls are collected for this time, which bounds the connections that their batches occupy.
	gatherTime = 200 * time.Millisecond

	// Behind a load balancer, a few failed batches say nothing about the next one.
	failuresBeforeTrial = 8
	trialInterval       = 250 * time.Millisecond
)

// A batcher collects the concurrent attempts for one target. The attempts that arrive until one batch is acknowledged
// form the next. If the cluster commits quickly, so do those that arrive until its first answer.
type batcher struct {
	client *Client
	target target

	load           atomic.Int32 // of the attempts in flight that could be batched, whether they are or not
	acknowledged   atomic.Int64 // when the latest acknowledgement arrived
	commitsQuickly atomic.Bool  // the latest first answer came within commitWait
	busyUntil      atomic.Int64 // the callers of a recent batch are expected to send more until then
	throttledUntil atomic.Int64 // throttleTime after the latest status 429

	mutex            sync.Mutex
	streams          bool // a probe has shown that the target serves batches, and that nothing buffers their responses
	nextProbe        time.Duration
	probeInterval    time.Duration
	lastSent         int64 // the number of a batch
	lastAcknowledged int64 // likewise; earlier batches may be at a hung gateway, and no longer count
	failing          bool  // batches keep failing, so some attempts are sent singly as a trial
	nextTrial        time.Duration
	queue            []*attempt
	gathered         []*attempt
	sending          bool // sendQueue is running
}

func (c *Client) batcherFor(t target) *batcher {
	b, found := t.gateway.batchers.Load(t.address)
	if !found {
		b, _ = t.gateway.batchers.LoadOrStore(t.address, &batcher{client: c, target: t, probeInterval: minProbeInterval})
	}
	return b.(*batcher)
}

// add returns false if the attempt must be sent as a single request.
func (b *batcher) add(a *attempt) bool {
	sent := int64(a.sent)
	if b.load.Load() < loneLoadMax && sent >= b.busyUntil.Load() && sent >= b.throttledUntil.Load() ||
		!b.isUsable(true) {
		return false
	}
	if a.line = a.request.line(); len(a.line) > lineBytesMax {
		a.line = nil
		return false
	}
	b.load.Add(a.request.load())
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.enqueueLocked(a)
	return true
}

// gather returns false if the long poll cannot be batched.
func (b *batcher) gather(a *attempt) bool {
	delayed := a.request
	delayed.wait -= gatherTime
	line := delayed.line()
	if delayed.wait <= shortPoll || len(line) > lineBytesMax || !b.isUsable(false) {
		return false
	}
	a.batcher, a.line = b, line
	a.request.wait = shortPoll // applies if the batch is refused
	b.load.Add(a.request.load())
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.gathered = append(b.gathered, a); len(b.gathered) == 1 {
		time.AfterFunc(gatherTime, func() {
			b.mutex.Lock()
			defer b.mutex.Unlock()
			b.enqueueLocked(b.gathered...)
			b.gathered = nil
		})
	}
	return true
}

func (b *batcher) enqueueLocked(attempts ...*attempt) {
	b.queue = append(b.queue, attempts...)
	if !b.sending {
		b.sending = true
		go b.sendQueue()
	}
}

// isUsable starts a probe if one is due. It does not wait for earlier probes, which may be at a hung gateway.
func (b *batcher) isUsable(mayBeTrial bool) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if !b.streams && now() >= b.nextProbe {
		b.nextProbe, b.probeInterval = now()+b.probeInterval, shorter(2*b.probeInterval, maxProbeInterval)
		go b.probe()
	}
	if b.failing && now() >= b.nextTrial {
		if mayBeTrial {
			b.nextTrial = now() + trialInterval
		}
		return false
	}
	return b.streams
}

func (b *batcher) probe() {
	ctx, cancel := context.WithTimeout(b.client.background, probeTimeout)
	defer cancel()
	answers, err := b.open(ctx, pathBatch+"?probe=true", nil, nil)
	late := ctx.Err() != nil
	if cancel(); err == nil {
		defer answers.close()
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch {
	case late || errors.Is(err, errRefused) || errors.Is(err, errMalformed):
	case err != nil: // an outage says nothing about the support for batches
		b.nextProbe, b.probeInterval = now()+minProbeInterval, minProbeInterval
	default:
		b.streams = true
	}
}

// noteOutcome records that a batch was acknowledged, or why it was not.
func (b *batcher) noteOutcome(sent *batch, err error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch {
	case err == nil:
		b.probeInterval, b.failing = minProbeInterval, false
		if sent.number > b.lastAcknowledged {
			b.lastAcknowledged = sent.number
		}
	case isThrottled(err):
		b.noteThrottling()
	case errors.Is(err, context.Canceled):
	case errors.Is(err, errRefused):
		b.streams = false
	case sent.number > b.lastAcknowledged:
		b.busyUntil.Store(int64(now() + throttleTime))
		b.failing = b.failing || sent.number-b.lastAcknowledged >= failuresBeforeTrial
	}
}

// noteSingle stops the batches if only they fail. In an outage, single requests would fail too, and cost much more.
func (b *batcher) noteSingle(err error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.failing && (err == nil || statusOf(err) != "") {
		b.streams, b.failing = false, false
	} else if err != nil && isThrottled(err) {
		b.noteThrottling()
	}
}

func (b *batcher) noteThrottling() { b.throttledUntil.Store(int64(now() + throttleTime)) }

func (b *batcher) sendQueue() {
	for {
		runtime.Gosched() // callers that the same response has woken can join the batch
		time.Sleep(time.Duration(b.throttledUntil.Load()) - throttleTime + throttlePause - now())
		next, unacknowledged := b.takeBatch()
		if next == nil {
			return
		}
		wait := windowTime
		if unacknowledged < 5 {
			wait = acknowledgementWait << unacknowledged
		}
		go next.send()
		awaitClosed(next.opened, wait)
		if next.acknowledged.Load() && b.commitsQuickly.Load() && !next.onlyWaits() {
			awaitClosed(next.answered, commitWait)
		}
	}
}

func awaitClosed(channel <-chan struct{}, limit time.Duration) (isInTime bool) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-channel:
	case <-timer.C:
	}
	return isClosed(channel)
}

// takeBatch returns nil, and expects sendQueue to end, if nothing is queued.
func (b *batcher) takeBatch() (next *batch, unacknowledged int64) {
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
		return nil, 0
	}
	unacknowledged = b.lastSent - b.lastAcknowledged
	b.lastSent++
	next = &batch{batcher: b, attempts: attempts, body: body, number: b.lastSent,
		opened: make(chan struct{}), answered: make(chan struct{})}
	next.progress.Store(int64(now()))
	for _, a := range attempts {
		a.batch.Store(next)
	}
	return next, unacknowledged
}
