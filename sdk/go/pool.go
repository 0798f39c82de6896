// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"crypto/tls"
	"math"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	idleTimeout   = 30 * time.Second // lockd-web closes idle connections after 45 s
	handshakesMax = 16
)

// A pool keeps HTTP/1.1 connections to a gateway. Their number is not limited, so that no request has to wait for the
// end of another.
type pool struct {
	*http.Transport
	answered atomic.Int64 // when the latest response arrived
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// newPool returns a pool that connects through the proxy of the environment, or directly.
func newPool(config *tls.Config, proxied bool) *pool {
	handshakes := newWindow(handshakesMax)
	transport := &http.Transport{
		DialContext:         detached((&net.Dialer{}).DialContext, handshakes),
		TLSClientConfig:     config,
		TLSHandshakeTimeout: attemptTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: math.MaxInt,
	}
	if proxied {
		transport.Proxy = http.ProxyFromEnvironment
	} else {
		transport.DialTLSContext = detached((&tls.Dialer{Config: config}).DialContext, handshakes)
	}
	return &pool{Transport: transport}
}

// detached paces the dials, and lets a dial that has begun outlast its request. A request often gets another's
// connection first. If its end cancelled the handshake, the pool would never grow, and every request would dial.
func detached(dial dialFunc, handshakes *window) dialFunc {
	return func(request context.Context, network, address string) (net.Conn, error) {
		select {
		case handshakes.slots <- struct{}{}:
			defer handshakes.leaveAfter(windowTime)()
		case <-request.Done():
			return nil, request.Err()
		}
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		return dial(ctx, network, address)
	}
}

// closeIfSilent closes the idle connections unless the pool has had a response since the time. A network fault may have
// broken all of them, but those of a gateway that is merely busy must stay, because new ones would add to its load.
func (p *pool) closeIfSilent(since time.Duration) {
	if time.Duration(p.answered.Load()) < since {
		p.CloseIdleConnections()
	}
}
