// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

const (
	admittedMax         = 256
	admittedMaxIfBehind = 8
	admissionTime       = time.Second // an unanswered acquire then makes room for another
	behindTime          = 2 * time.Second
	retriesMax          = 4
	retryTime           = 100 * time.Millisecond
	startTime           = 30 * time.Second // from a client's first acquire
	startStay           = 5 * time.Second  // like admissionTime, for a turn in the gradual start
	promptTime          = 100 * time.Millisecond
	slowTime            = 400 * time.Millisecond
	smallBurst          = 8
	waitingPerSlot      = 32 // a large burst must also progress over a link on which no response is prompt
)

var errNotAdmitted = errors.New("earlier acquires of this client are still unanswered")

// admission limits the new acquires of a client, so that they cannot take the time that its renewals need.
type admission struct {
	always, ifBehind *window
	behindUntil      atomic.Int64
	// An acquire that a limit has refused sends to this before each further round through the gateways. The back-off of
	// each call alone would let the refused requests grow with the number of calls.
	retries chan struct{}

	// The gradual start adapts the number of a new client's unanswered acquires to the response times. Clients that
	// start together would otherwise repeat thousands of overdue requests, and open a connection for each.
	mutex        sync.Mutex    // protects the following fields
	startEnd     time.Duration // 0 before the first acquire
	limit, turns int
	fastest      time.Duration // of the responses, or never
	queue        list.List     // of the channels of waiting calls
}

// leaveRetries makes room for the next round after retryTime, or as soon as the call has ended.
func (a *admission) leaveRetries(call context.Context) {
	sleepUntil(call, now()+retryTime)
	<-a.retries
}

// noteLateRenewal is only for successful renewals. Fewer acquires would not help those that fail in an outage.
func (a *admission) noteLateRenewal() { a.behindUntil.Store(int64(now() + behindTime)) }

func (a *admission) isBehind() bool { return int64(now()) < a.behindUntil.Load() }

// enter follows awaitTurn. It returns the function to call at the acquire's first answer, or nil if ctx has ended.
func (a *admission) enter(ctx context.Context) (leave func()) {
	select {
	case a.always.slots <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	if !a.isBehind() {
		return a.always.leaveAfter(admissionTime)
	}
	select {
	case a.ifBehind.slots <- struct{}{}:
	case <-ctx.Done():
		<-a.always.slots
		return nil
	}
	if !a.isBehind() { // the renewals have caught up during the wait
		<-a.ifBehind.slots
		return a.always.leaveAfter(admissionTime)
	}
	leaveFirst, leaveSecond := a.always.leaveAfter(admissionTime), a.ifBehind.leaveAfter(admissionTime)
	return func() {
		leaveSecond()
		leaveFirst()
	}
}

// awaitTurn waits for the gradual start, or until ctx ends. It returns the function to call with the duration of each
// attempt that gets a response, and with `never` at the end. A call that could run out of time here does not wait.
func (a *admission) awaitTurn(ctx context.Context) (leave func(took time.Duration)) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.startEnd == 0 {
		a.limit, a.fastest, a.startEnd = 1, never, now()+startTime
	}
	if deadline, ok := ctx.Deadline(); now() >= a.startEnd || ok && time.Until(deadline) < startTime+startStay {
		return func(time.Duration) {}
	}
	turn := make(chan struct{})
	queued := a.queue.PushBack(turn)
	a.grantTurnsLocked()
	a.mutex.Unlock()
	select {
	case <-turn:
	case <-ctx.Done():
	}
	if a.mutex.Lock(); !isClosed(turn) {
		a.queue.Remove(queued)
		return func(time.Duration) {}
	}
	expiry := time.AfterFunc(startStay, func() { a.endTurn(never) })
	return func(took time.Duration) {
		if expiry.Stop() {
			a.endTurn(took)
		}
	}
}

func (a *admission) endTurn(took time.Duration) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	switch a.turns--; {
	case took == never:
	case a.fastest == never && a.queue.Len() < smallBurst: // so far, these calls would have waited for the connection
		a.limit += a.queue.Len()
	case took < promptTime || (took-a.fastest).Abs() <= took/10: // distance, not load
		a.limit++
	case a.limit > 1:
		a.limit--
	case took > slowTime && a.queue.Len() > 0: // even one at a time is too much
		a.turns++
		time.AfterFunc(shorter(2*took, startStay), func() { a.endTurn(never) })
	}
	a.fastest = shorter(a.fastest, took)
	a.grantTurnsLocked()
}

func (a *admission) grantTurnsLocked() {
	for a.queue.Len() > 0 && (a.turns < a.limit || a.turns < a.queue.Len()/waitingPerSlot || now() >= a.startEnd) {
		a.turns++
		close(a.queue.Remove(a.queue.Front()).(chan struct{}))
	}
}
