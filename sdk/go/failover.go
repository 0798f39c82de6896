// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"fmt"
	"math/rand"
	"time"
)

const (
	attemptTimeout    = 10 * time.Second
	maxHedgeDelay     = time.Second
	cleanUpHedgeDelay = 300 * time.Millisecond
	minBackoff        = 50 * time.Millisecond
	maxBackoff        = time.Second
)

// call repeats a request through the gateways until it has an answer. If ctx ends first, it returns ErrUnavailable.
//
// A slow attempt is not cancelled when the next one starts. The delay between them can therefore be short enough for a
// frozen gateway without making a slow cluster unusable.
func (c *Client) call(ctx context.Context, r request) (response, error) {
	if err := r.validate(); err != nil {
		return response{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type outcome struct {
		attempt, gateway int
		response         response
		err              error
	}
	outcomes := make(chan outcome)
	failures := failures{client: c, request: r}
	first := int(c.preferred.Load())
	attempts, latestFailed := 0, true
	for next := now(); ctx.Err() == nil; {
		timer := time.NewTimer(next - now())
		select {
		case <-ctx.Done():
		case <-timer.C:
			if !latestFailed {
				failures.add((first+attempts-1)%len(c.gateways), errNoResponse)
				c.transport.CloseIdleConnections() // a network fault may have broken them too
			}
			go func(r request, o outcome) {
				o.response, o.err = c.send(ctx, o.gateway, r)
				select {
				case outcomes <- o:
				case <-ctx.Done():
				}
			}(r, outcome{attempt: attempts, gateway: (first + attempts) % len(c.gateways)})
			attempts++
			next, latestFailed = now()+r.wait+r.hedgeDelay, false
			if attempts%len(c.gateways) == 0 && !r.persistent {
				r.hedgeDelay = shorter(2*r.hedgeDelay, maxHedgeDelay)
			}
		case o := <-outcomes:
			timer.Stop()
			o.response.repeated = attempts > 1
			if o.err == nil || r.ends(o.err) {
				c.preferred.Store(int32(o.gateway))
				return o.response, r.describe(c.gateways[o.gateway], o.err)
			}
			if ctx.Err() != nil {
				break
			}
			if failures.add(o.gateway, o.err); failures.arePermanent() {
				return o.response, failures.last
			}
			if o.attempt == attempts-1 {
				next, latestFailed = now()+failures.backoff(), true
			}
		}
		timer.Stop()
	}
	return response{repeated: attempts > 0}, because(ErrUnavailable, failures.last)
}

func (r request) describe(gateway string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("lockd: %s of %q through %s: %w", r.path, r.fields["name"], gateway, err)
}

// failures records the consecutive failed attempts of one request.
type failures struct {
	client        *Client
	request       request
	count         int
	last          error
	misconfigured map[int]bool // by gateway
}

// add reports the failure, and directs other requests away from the gateway.
func (f *failures) add(gateway int, err error) {
	c := f.client
	c.preferred.CompareAndSwap(int32(gateway), int32((gateway+1)%len(c.gateways)))
	if f.misconfigured == nil {
		f.misconfigured = map[int]bool{}
	}
	if isMisconfiguration(err) {
		f.misconfigured[gateway] = true
	} else {
		delete(f.misconfigured, gateway)
	}
	f.count++
	f.last = f.request.describe(c.gateways[gateway], err)
	c.report(f.last)
}

func (f *failures) arePermanent() bool {
	return !f.request.persistent && len(f.misconfigured) == len(f.client.gateways)
}

// backoff returns the pause before the next attempt. There is one only after each round through the gateways.
func (f *failures) backoff() time.Duration {
	gateways := len(f.client.gateways)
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

// cleanUp sends a release or a withdrawal, and waits for its result for at most `wait`. It continues in the background
// for the TTL or a minute, because the cluster restarts the TTL of all leases after an outage.
func (c *Client) cleanUp(body fields, ttl, wait time.Duration) (response, error) {
	parent, limit := c.background, longer(ttl, time.Minute)
	if isClosed(c.closing) {
		parent, limit = context.Background(), longer(wait, closeTimeout)
	}
	var result response
	var err error
	done, finish := make(chan struct{}), c.track()
	go func() {
		defer finish()
		defer close(done)
		ctx, cancel := context.WithTimeout(parent, limit)
		defer cancel()
		result, err = c.call(ctx, request{path: "lease/release", fields: body,
			hedgeDelay: cleanUpHedgeDelay, maxBackoff: maxBackoff})
		if isClosed(c.closing) {
			c.transport.CloseIdleConnections()
		}
	}()
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-done:
		return result, err
	case <-timer.C:
		return response{}, ErrUnavailable
	}
}
