// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"
)

const spareInterval = 20 * time.Second

// keepSpare keeps a connection to the gateway that would get the renewals next, so that a crash needs no handshakes. It
// follows each timely renewal. A lease whose renewals are too rare to keep a connection open has time for a handshake.
func (c *Client) keepSpare(ttl time.Duration) {
	used := c.gateways.first()
	if ttl/5 >= idleTimeout-spareInterval || !c.gateways.isSpareDue(used) {
		return
	}
	spare := c.gateways.after(used)
	isOther := spare.gateway != used.gateway || used.gateway.resolver.leading() != "" // not just another address family
	if isOther && strings.HasPrefix(spare.gateway.url, "https:") {
		go c.useSpare(spare.route(pathRenew))
	}
}

// isSpareDue draws the first time at random, which spreads the handshakes of clients that have started together. After
// a move, the next gateway may be the one that is draining, and a connection to it would be wasted.
func (s *gateways) isSpareDue(used target) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	at := now()
	if s.spareDue == 0 || at > s.spareDue+spareInterval {
		s.spareDue = at + randomBelow(spareInterval)
	} else if used != s.inUse {
		s.spareDue = at + spareInterval + randomBelow(spareInterval)
	}
	s.inUse = used
	if at < s.spareDue {
		return false
	}
	s.spareDue = at + spareInterval
	return true
}

// useSpare ignores the result. A gateway that is down now may be back by the time that it is needed.
func (c *Client) useSpare(r *route) {
	ctx, cancel := context.WithTimeout(context.WithValue(c.background, routeKey{}, r), attemptTimeout)
	defer cancel()
	r.callEnded = ctx.Done()
	message, err := http.NewRequestWithContext(ctx, http.MethodGet, r.gateway.url+"/readyz", nil)
	if err != nil {
		return
	}
	if reply, err := c.transport.RoundTrip(message); err == nil {
		_, _ = io.CopyN(io.Discard, reply.Body, 4<<10)
		_ = reply.Body.Close()
	}
}
