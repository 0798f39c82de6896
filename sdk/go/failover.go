// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"fmt"
	"math"
	"math/rand"
	"time"
)

const (
	attemptTimeout    = 10 * time.Second
	maxHedgeDelay     = time.Second
	cleanUpHedgeDelay = 300 * time.Millisecond
	minBackoff        = 50 * time.Millisecond
	maxBackoff        = time.Second
	never             = time.Duration(math.MaxInt64)
)

// call repeats a request through the gateways until it has an answer. If ctx ends first, it returns ErrUnavailable.
//
// A slow attempt is not cancelled when the next one starts. The delay between them can therefore be short enough for a
// frozen gateway without making a slow cluster unusable.
func (c *Client) call(ctx context.Context, r request) (response, error) {
	if err := r.validate(); err != nil {
		return response{}, err
	}
	ofAttempts := ctx
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// A renewal that is overtaken continues, because cancelling it would close a connection that the next one needs.
	if !r.persistent {
		ofAttempts = ctx
	}

	type outcome struct {
		attempt  int
		target   target
		response response
		err      error
	}
	outcomes := make(chan outcome)
	failures := failures{client: c, request: r}
	var latest target
	var latestSent time.Duration
	attempts, latestFailed := 0, false
	window := c.windowFor(r)
	admission := window.slots     // not nil while an attempt is due
	timer := time.NewTimer(never) // runs while none is due
	defer func() { timer.Stop() }()
	restartTimer := func(delay time.Duration) {
		timer.Stop()
		timer, admission = time.NewTimer(delay), nil
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case admission <- struct{}{}:
			if attempts == 0 {
				latest = c.gateways.first()
			} else {
				latest = c.gateways.after(latest)
			}
			attempts++
			latestSent, latestFailed = now(), false
			go func(r request, o outcome, leave func()) {
				o.response, o.err = c.send(ofAttempts, o.target, r)
				leave()
				select {
				case outcomes <- o:
				case <-ctx.Done():
				}
			}(r, outcome{attempt: attempts, target: latest}, window.leaveAfter(window.stay()))
			restartTimer(r.wait + r.hedgeDelay)
			r.wait = shorter(r.wait, shortPoll) // a retry may need a new connection, so it must enter the window
		case <-timer.C:
			if !latestFailed {
				latestFailed = true
				failures.add(latest, errNoResponse)
				latest.poolFor(r).closeIfSilent(latestSent)
			}
			if attempts%len(c.gateways.targets()) == 0 && !r.persistent {
				r.hedgeDelay = shorter(2*r.hedgeDelay, maxHedgeDelay)
			}
			window = c.windowFor(r)
			admission = window.slots
		case o := <-outcomes:
			o.response.repeated = attempts > 1
			if o.err == nil || r.ends(o.err) {
				c.gateways.prefer(o.target)
				return o.response, r.describe(o.target, o.err)
			}
			if ctx.Err() != nil {
				break
			}
			if failures.add(o.target, o.err); failures.arePermanent() {
				return o.response, failures.last
			}
			if o.attempt == attempts && !latestFailed {
				latestFailed = true
				restartTimer(failures.backoff())
			}
		}
	}
	return response{repeated: attempts > 0}, because(ErrUnavailable, failures.last)
}

func (r request) describe(t target, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("lockd: %s of %q through %s: %w", r.path, r.fields["name"], t, err)
}

// failures records the consecutive failed attempts of one request.
type failures struct {
	client        *Client
	request       request
	count         int
	last          error
	misconfigured map[*gateway]bool
}

// add reports the failure, and directs other requests away from the target.
func (f *failures) add(t target, err error) {
	f.client.gateways.avoid(t)
	if f.misconfigured == nil {
		f.misconfigured = map[*gateway]bool{}
	}
	f.count++
	described := f.request.describe(t, err)
	f.client.report(described)
	// Only the URL decides, because a name such as localhost can have an address at which nothing ever listens.
	if t.address == "" && isMisconfiguration(err) {
		f.misconfigured[t.gateway] = true
	} else if t.address == "" {
		delete(f.misconfigured, t.gateway)
	} else if f.misconfigured[t.gateway] {
		return
	}
	f.last = described
}

// arePermanent reports whether every target has failed, and every URL because of its configuration.
func (f *failures) arePermanent() bool {
	gateways := &f.client.gateways
	return !f.request.persistent && len(f.misconfigured) == len(gateways.all) && f.count >= len(gateways.targets())
}

// backoff returns the pause before the next attempt. There is one only after each round through the gateways.
func (f *failures) backoff() time.Duration {
	gateways := len(f.client.gateways.targets())
	if f.count%gateways != 0 {
		return 0
	}
	pause := minBackoff
	for round := 1; round < f.count/gateways && pause < f.request.maxBackoff; round++ {
		pause *= 2
	}
	pause = shorter(pause, f.request.maxBackoff)
	return pause/2 + time.Duration(rand.Int63n(int64(pause/2)+1))
}

// A cleanUp is a release or a withdrawal.
type cleanUp struct {
	fields fields
	wait   time.Duration // how long the caller waits for the result
	// The attempts continue in the background for this time or a minute, because the cluster restarts the TTL of all
	// leases after an outage.
	limit time.Duration
	then  func(error) // if set, receives the final result before Close stops waiting for it
}

func (c *Client) cleanUp(u cleanUp) (response, error) {
	parent, limit := c.background, longer(u.limit, time.Minute)
	if isClosed(c.closing) {
		parent, limit = context.Background(), longer(u.wait, closeTimeout)
	}
	var result response
	var err error
	done, finish := make(chan struct{}), c.track()
	go func() {
		defer finish()
		defer close(done)
		ctx, cancel := context.WithTimeout(parent, limit)
		defer cancel()
		result, err = c.call(ctx, request{path: pathRelease, fields: u.fields,
			hedgeDelay: cleanUpHedgeDelay, maxBackoff: maxBackoff})
		if u.then != nil {
			u.then(err)
		}
		if c.background.Err() != nil {
			c.gateways.closeIdleConnections()
		}
	}()
	timer := time.NewTimer(u.wait)
	defer timer.Stop()
	select {
	case <-done:
		return result, err
	case <-timer.C:
		return response{}, ErrUnavailable
	}
}
