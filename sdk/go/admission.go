// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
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
)

var errNotAdmitted = errors.New("earlier acquires of this client are still unanswered")

// admission limits the new acquires of a client, so that they cannot take the time that its renewals need.
type admission struct {
	always, ifBehind *window
	behindUntil      atomic.Int64
	// An acquire that a limit has refused sends to this before each further round through the gateways. The back-off of
	// each call alone would let the refused requests grow with the number of calls.
	retries chan struct{}
}

// leaveRetries makes room for the next round after retryTime, or as soon as the call has ended.
func (a *admission) leaveRetries(call context.Context) {
	sleepUntil(call, now()+retryTime)
	<-a.retries
}

// noteLateRenewal is only for successful renewals. Fewer acquires would not help those that fail in an outage.
func (a *admission) noteLateRenewal() { a.behindUntil.Store(int64(now() + behindTime)) }

func (a *admission) isBehind() bool { return int64(now()) < a.behindUntil.Load() }

// enter returns the function to call when the acquire has its first answer, or nil if ctx has ended.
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
