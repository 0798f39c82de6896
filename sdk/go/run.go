// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
)

// WithLock acquires a lock, calls work, and releases the lock when work returns or panics.
//
// The context of work is cancelled on recall, on revocation, before the lease ends, and with ctx. Cause returns the
// reason. The lease is renewed until work has returned.
//
// WithLock returns the error of the acquire or of work. If the lock was lost before work returned, the error matches
// ErrLost, even if work returned nil. A recall is no error, and neither is an unconfirmed release.
//
// With Options.OncePer, the error matches ErrSkipped if work was not called because the lock was held or in a cooldown.
// The cooldown starts even if work fails or panics.
func (c *Client) WithLock(ctx context.Context, name string, options *Options,
	work func(ctx context.Context, lease *Lease) error) error {
	defer c.track()()
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	lease, err := c.acquire(ctx, ctx, context.Background(), name, options.orDefaults(), false)
	if err != nil {
		return err
	}
	return lease.run(work).result()
}

// Lead campaigns for the lock through any outage, and calls work like WithLock whenever it is elected. It ignores
// Options.Wait and Options.FailInCooldown, and rejects Options.OncePer.
//
// After a recall, revocation or loss, Lead campaigns again if work returns nil, or an error that matches
// context.Canceled, ErrRecalled or ErrLost. Any other result of work ends Lead with that result, and so does a request
// that cannot succeed, such as one with an invalid name or bearer token. When ctx ends, Lead waits for work to return,
// releases the lock and returns ctx.Err(). Config.OnError receives each loss that Lead does not return.
func (c *Client) Lead(ctx context.Context, name string, options *Options,
	work func(ctx context.Context, lease *Lease) error) error {
	defer c.track()()
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	o := options.orDefaults()
	if o.OncePer != 0 {
		return errors.New("lockd: Lead cannot be combined with OncePer; use WithLock")
	}
	o.Wait, o.FailInCooldown = 0, false
	for {
		lease, err := c.acquire(ctx, ctx, context.Background(), name, o, true)
		if err != nil {
			return err
		}
		t := lease.run(work)
		if !t.wasInterrupted() {
			return t.result()
		}
		if t.lost != nil {
			c.reportLoss(lease.failedName(), t.lost)
		}
		if !sleepUntil(ctx, now()+minBackoff) {
			return interruption(ctx)
		}
	}
}

// A term is the outcome of one call of the caller's function.
type term struct {
	err    error // of the function
	signal error // why its context was cancelled before it returned
	lost   error
}

func (l *Lease) run(work func(context.Context, *Lease) error) (t term) {
	defer func() {
		l.Valid() // cancels the context if the timer is late
		t.signal = Cause(l.ctx)
		if err := l.Release(); errors.Is(err, ErrLost) {
			t.lost = err
		} else if err != nil {
			l.client.report(about(l.failedName(), err))
		}
	}()
	t.err = work(l.ctx, l)
	return t
}

func (t term) result() error {
	if t.lost == nil || errors.Is(t.err, t.lost) {
		return t.err
	}
	return because(t.lost, t.err)
}

// wasInterrupted reports whether the function has returned because of its context.
func (t term) wasInterrupted() bool {
	return t.signal != nil && t.signal != ErrReleased && (t.err == nil || errors.Is(t.err, t.signal) ||
		errors.Is(t.err, context.Canceled) || errors.Is(t.err, ErrLost))
}
