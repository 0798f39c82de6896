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

// NoWait is the value of Options.Wait for a request that fails with ErrHeld instead of waiting.
const NoWait time.Duration = -1

const (
	defaultTTL = 10 * time.Second
	// The cluster keeps the queue position of a silent waiter for this time or the TTL, whichever is shorter.
	queueTTL = 10 * time.Second
	// A limited wait allows this long for a response that is on its way. Any call lasts long enough for a failover.
	waitGrace   = 500 * time.Millisecond
	minCallTime = 5 * time.Second
	// A request that may need a new connection waits only this long for the lock, so that it soon leaves its window.
	shortPoll   = 20 * time.Millisecond
	cleanUpWait = 500 * time.Millisecond // for a withdrawal, or the release of a lost lease
)

// Options are the options of a lock request. A nil pointer and zero fields select the defaults.
type Options struct {
	// TTL is how long the lease lasts without a renewal, from 3 s to 24 h. The default is 10 s, or the cluster's
	// minimum if that is higher. The holder learns of a recall or revocation within a fifth of the TTL.
	TTL time.Duration
	// Wait limits the wait for the lock, which then fails with ErrTimeout. The default is no limit. NoWait, or any
	// other negative value, does not wait.
	Wait time.Duration
	// Value is published with the lock, for example the address of a leader.
	Value string
	// Label is shown with the holder.
	Label string
	// Margin is the time that the holder has to stop: the lock counts as lost when less than this remains of the
	// lease. The default is a tenth of the TTL, and the maximum is half of it.
	Margin time.Duration
	// LockDelay keeps the lock unavailable for this time if the lease expires.
	LockDelay time.Duration
	// MaxHold recalls the lock after it has been held for this time.
	MaxHold time.Duration
	// FailInCooldown fails with ErrHeld instead of waiting for the end of a cooldown or lock-delay.
	FailInCooldown bool
}

func (o *Options) orDefaults() Options {
	if o == nil {
		return Options{}
	}
	return *o
}

// expectedTTL is the TTL to assume until the cluster has reported it.
func (o Options) expectedTTL() time.Duration {
	if o.TTL > 0 {
		return o.TTL
	}
	return defaultTTL
}

func (o Options) margin(ttl time.Duration) time.Duration {
	if o.Margin > 0 {
		return o.Margin
	}
	return ttl / 10
}

func (o Options) fields(name, id string) fields {
	body := fields{"name": name, "request_id": id}
	for key, duration := range map[string]time.Duration{"ttl_ms": o.TTL, "delay_ms": o.LockDelay, "hold_ms": o.MaxHold} {
		if duration != 0 {
			body[key] = milliseconds(duration)
		}
	}
	for key, text := range map[string]string{"value": o.Value, "label": o.Label} {
		if text != "" {
			body[key] = text
		}
	}
	if o.FailInCooldown {
		body["unless_resting"] = true
	}
	return body
}

// Acquire waits for an exclusive lock, also through an outage. The lease is renewed until the caller releases it; ctx
// applies only to the wait. A wait that ends without a grant leaves nothing in the queue.
func (c *Client) Acquire(ctx context.Context, name string, options *Options) (*Lease, error) {
	finish := c.track()
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	lease, err := c.acquire(ctx, context.Background(), c.background, name, options.orDefaults())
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
func (c *Client) acquire(ctx, parent, renewal context.Context, name string, o Options) (*Lease, error) {
	if o.Margin < 0 || o.Margin > o.expectedTTL()/2 {
		return nil, fmt.Errorf("lockd: the margin %v is invalid; use at most half of the TTL", o.Margin)
	}
	limited, cancel := ctx, func() {}
	if o.Wait != 0 {
		o.Wait = shorter(o.Wait, 1<<62) // avoids an overflow
		limited, cancel = context.WithTimeout(ctx, longer(o.Wait+waitGrace, minCallTime))
	}
	defer cancel()

	w := waiter{client: c, name: name, options: o, end: now() + o.Wait}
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
			return nil, because(ErrTimeout, err)
		case status == "HELD" || status == "RESTING":
			return nil, because(ErrHeld, err)
		case status == "CANCELLED" || status == "RECALLED":
			// The request has lost its position or its grant, for example while this process was paused.
			c.report(err)
			sleepUntil(limited, now()+minBackoff)
		default:
			return nil, err
		}
	}
}

// A waiter is a request for a lock.
type waiter struct {
	client  *Client
	name    string
	options Options
	end     time.Duration // of a limited wait

	id          string // with the same ID, every gateway finds the same queue position or grant
	mayBeQueued bool   // the cluster may have a queue position or a grant for the ID
	mayArrive   bool   // a copy of the request is unanswered, and could reach the cluster later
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
	// The later polls leave time for a failover before the queue position expires.
	for poll := shortPoll; ; poll = shorter(o.expectedTTL(), queueTTL) / 3 {
		if o.Wait < 0 {
			poll = 0
		} else if o.Wait > 0 {
			poll = longer(shorter(poll, w.end-now()), time.Millisecond)
		}
		r, err := w.client.call(ctx, request{path: pathAcquire, fields: o.fields(w.name, w.id),
			wait: poll, hedgeDelay: hedgeDelay, maxBackoff: maxBackoff})
		w.mayArrive = w.mayArrive || r.repeated
		w.mayBeQueued = w.mayBeQueued || r.repeated || err == nil
		if err != nil {
			return r, err
		}
		if !r.isGrant() {
			if o.Wait > 0 && now() >= w.end {
				return r, ErrTimeout
			}
			sleepUntil(ctx, r.sent+shorter(poll, minBackoff))
			continue
		}
		ttl := time.Duration(r.TTLMs) * time.Millisecond
		needed := o.margin(ttl) + ttl/10
		if r.leaseEnd()-now() > needed {
			return r, nil
		}
		if r.leaseEnd()-r.sent <= needed {
			return r, fmt.Errorf("lockd: the margin %v is too long for a lease of %d ms; shorten it or raise the TTL",
				o.margin(ttl), r.LeaseMs)
		}
		// The response was delayed for most of the lease. Repeating the request renews it.
	}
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
