// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"time"
)

const (
	// The cluster keeps the queue position of a silent waiter for this time or the TTL, whichever is shorter.
	queueTTL = 10 * time.Second
	// A limited wait allows this long for a response that is on its way. Any call lasts long enough for a failover.
	waitGrace   = 500 * time.Millisecond
	minCallTime = 5 * time.Second
	// A request that may need a new connection waits only this long for the lock, so that it soon leaves its window.
	shortPoll   = 20 * time.Millisecond
	cleanUpWait = 500 * time.Millisecond // for a withdrawal, or the release of a lost lease
)

// Acquire waits for a lock, also through an outage. The lease is renewed until the caller releases it; ctx applies
// only to the wait. A wait that ends without a grant leaves nothing in the queue.
func (c *Client) Acquire(ctx context.Context, name string, options *Options) (*Lease, error) {
	finish := c.track()
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	lease, err := c.acquire(ctx, context.Background(), c.background, name, options.orDefaults(), false)
	if err != nil {
		finish()
		return nil, err
	}
	go func() {
		defer finish()
		select {
		case <-c.closing:
			lease.cancel(ErrClosed)
			<-lease.renewal.Done()
		case <-lease.renewal.Done():
		}
	}()
	return lease, nil
}

// TryAcquire is Acquire with NoWait. It fails with ErrHeld if the lock is not free, and with ErrUnavailable if no
// gateway serves the request within 5 s.
func (c *Client) TryAcquire(ctx context.Context, name string, options *Options) (*Lease, error) {
	o := options.orDefaults()
	o.Wait = NoWait
	return c.Acquire(ctx, name, &o)
}

// acquire waits until ctx ends. The context of the lease is derived from `parent`, and its renewals end with `renewal`.
func (c *Client) acquire(ctx, parent, renewal context.Context, name string, o Options,
	isCampaign bool) (*Lease, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o.Wait = shorter(o.Wait, 1<<62) // avoids an overflow
	limit := o.Wait + waitGrace
	if o.OncePer > 0 {
		limit, o.Wait, o.FailInCooldown = o.Wait, NoWait, true
	}
	c.warnOfNesting(ctx, name, o)
	w := waiter{client: c, name: name, options: o, isCampaign: isCampaign, end: now() + o.Wait,
		deadline: time.Now().Add(longer(limit, minCallTime))}
	if o.mode() == modeExclusive {
		return w.acquireAll(ctx, parent, renewal)
	}
	scope := &sharedScope{outer: sharedScopeOf(parent)}
	var err error
	scope.lease, err = w.acquireAll(ctx, context.WithValue(parent, sharedScopeKey{}, scope), renewal)
	return scope.lease, err
}

// A waiter is a request for one lock.
type waiter struct {
	client     *Client
	name       string
	options    Options
	isCampaign bool
	continues  bool          // the call holds an earlier name, so this request is not new
	end        time.Duration // of a limited wait
	deadline   time.Time     // for the responses of a limited wait

	id          string // with the same ID, every gateway finds the same queue position or grant
	mayBeQueued bool   // the cluster may have a queue position or a grant for the ID
	mayArrive   bool   // a copy of the request is unanswered, and could reach the cluster later
}

func (w waiter) acquireAll(ctx, parent, renewal context.Context) (*Lease, error) {
	if w.options.MoreNames != nil && len(*w.options.MoreNames) > 0 {
		return acquireGroup(ctx, parent, renewal, w)
	}
	return w.acquire(ctx, parent, renewal)
}

// acquire works on a copy of the waiter, which the lease keeps.
func (w waiter) acquire(ctx, parent, renewal context.Context) (*Lease, error) {
	c, o := w.client, w.options
	limited, cancel := ctx, func() {}
	if o.Wait != 0 {
		limited, cancel = context.WithDeadline(ctx, w.deadline)
	}
	defer cancel()
	for {
		grant, err := w.await(limited)
		if err == nil && ctx.Err() == nil {
			return newLease(parent, renewal, &w, grant), nil
		}
		if w.mayBeQueued {
			w.withdraw(cleanUpWait)
		}
		switch status := statusOf(err); {
		case ctx.Err() != nil:
			return nil, interruption(ctx)
		case errors.Is(err, ErrUnavailable) && o.Wait > 0:
			return nil, about(w.name, because(ErrTimeout, err))
		case (status == "HELD" || status == "RESTING") && o.OncePer > 0:
			return nil, because(ErrSkipped, err)
		case status == "HELD" || status == "RESTING":
			return nil, because(ErrHeld, err)
		case status == "CANCELLED" || status == "RECALLED":
			// The request has lost its position or its grant, for example while this process was paused.
			if status == "RECALLED" {
				c.reportLoss(w.name, because(ErrRevoked, err))
			} else {
				c.warn(err)
			}
			sleepUntil(limited, now()+minBackoff)
		default:
			return nil, resultAbout(w.name, err)
		}
	}
}

// await queues with a new ID, and polls until it has a grant.
func (w *waiter) await(ctx context.Context) (response, error) {
	var random [16]byte
	w.mayBeQueued, w.mayArrive = false, false
	if _, err := rand.Read(random[:]); err != nil {
		return response{}, fmt.Errorf("lockd: cannot generate a request ID: %w", err)
	}
	w.id = hex.EncodeToString(random[:])

	o := w.options
	hedgeDelay := hedgeDelayFor(o.expectedTTL())
	began, poll := now(), w.limitPoll(w.client.recentWaits.takeFirstPoll(w.name))
	var permit pollPermit
	defer permit.release()
	if poll > shortPoll && !permit.await(ctx, 0) {
		poll = shortPoll
	}
	leaveAdmission, leaveStart := func() {}, func(time.Duration) {}
	// A long poll would keep its place in the admission for as long as it waits.
	if poll <= shortPoll {
		leaveStart = w.client.admission.awaitTurn(ctx)
		if leaveAdmission = w.client.admission.enter(ctx); leaveAdmission == nil {
			leaveStart(never)
			return response{}, because(ErrUnavailable, errNotAdmitted)
		}
	}
	needsConnection, lacksPermit := false, false
	var warning error    // why the wait may be long
	var lateToken uint64 // of the previous response, if its grant was too late to be used
	for ; ; poll, lacksPermit = never, !permit.await(ctx, 0) {
		if needsConnection = needsConnection && !lacksPermit; needsConnection {
			poll = shortPoll
		}
		poll = w.limitPoll(poll)
		next, pause := request{path: pathAcquire, fields: o.fields(w.name, w.id),
			wait: poll, hedgeDelay: hedgeDelay, maxBackoff: maxBackoff, isFinal: w.isFinal, single: needsConnection,
			isNew: !w.mayBeQueued && !w.continues, isLongRunning: w.isCampaign, lacksPermit: lacksPermit,
			onRefusal: leaveStart}, minBackoff
		r, err := w.client.call(ctx, next)
		if err == errNoPlace {
			if w.mayArrive = w.mayArrive || r.repeated; areWaitersMany() {
				next.lacksPermit, pause = true, shortPollInterval
			} else {
				next.wait = shortPoll
			}
			r, err = w.client.call(ctx, next)
		}
		if err == nil {
			leaveStart(now() - r.sent)
		}
		leaveStart(never)
		leaveAdmission()
		leaveAdmission, needsConnection = func() {}, r.leftNoConnection
		w.mayArrive = w.mayArrive || r.repeated
		w.mayBeQueued = w.mayBeQueued || r.repeated || err == nil
		if err != nil {
			return r, err
		}
		if lateToken != 0 && (!r.isGrant() || r.Token != lateToken) {
			w.client.reportLoss(w.name, because(ErrLost, errors.New("the grant arrived too late to be renewed")))
		}
		lateToken = 0
		if !r.isGrant() {
			if r.Warning != "" && warning == nil {
				warning = errors.New(printable(r.Warning))
				w.client.reportWait(about(w.name, fmt.Errorf("lockd: %w", warning)))
			}
			if o.Wait > 0 && now() >= w.end {
				return r, because(ErrTimeout, warning)
			}
			if lacksPermit {
				permit.await(ctx, r.sent+shorter(poll, shortPollInterval)-now())
			}
			sleepUntil(ctx, r.sent+shorter(poll, pause))
			continue
		}
		if o.mode() != modeExclusive && r.Mode != o.mode() {
			return r, fmt.Errorf("lockd: %q was not granted in %s mode; upgrade lockd-web", w.name, o.mode())
		}
		ttl := time.Duration(r.TTLMs) * time.Millisecond
		needed := o.margin(ttl) + ttl/10
		if r.leaseEnd()-now() > needed {
			if poll > shortPoll {
				w.client.recentWaits.add(w.name, began)
			}
			return r, nil
		}
		if r.leaseEnd()-r.sent <= needed {
			return r, fmt.Errorf("lockd: the margin %v is too long for a lease of %d ms; shorten it or raise the TTL",
				o.margin(ttl), r.LeaseMs)
		}
		// The response was delayed for most of the lease. Repeating the request renews it.
		lateToken = r.Token
	}
}

// limitPoll ends a poll with the wait, and leaves time for a failover before the queue position expires.
func (w *waiter) limitPoll(poll time.Duration) time.Duration {
	if w.options.Wait < 0 {
		return 0
	}
	if poll > shortPoll {
		poll = shorter(poll, shorter(w.options.expectedTTL(), queueTTL)/3)
	}
	if w.options.Wait > 0 {
		return longer(shorter(poll, w.end-now()), time.Millisecond)
	}
	return poll
}

// isFinal does not wait for the upgrade of a cluster that lacks the mode.
func (w *waiter) isFinal(e *Error) bool {
	return isClientError(e) || e.Status == "TOO_OLD" && w.options.mode() != modeExclusive
}

// withdraw removes the request from the queue or releases its grant, and makes the cluster refuse late copies.
func (w *waiter) withdraw(wait time.Duration) {
	// After a failure, which OnError has received, the request expires.
	_, _ = w.client.cleanUp(cleanUp{fields: fields{"name": w.name, "request_id": w.id}, wait: wait,
		limit: w.options.expectedTTL()})
}

func hedgeDelayFor(ttl time.Duration) time.Duration {
	return longer(shorter(ttl/10, maxHedgeDelay), cleanUpHedgeDelay)
}
