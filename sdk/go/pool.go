// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"crypto/tls"
	"errors"
	"math"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	idleTimeout   = 30 * time.Second       // lockd-web closes idle connections after 45 s
	handshakeTime = time.Second            // a handshake then gives up its place, because it may be at a hung gateway
	slowHandshake = 500 * time.Millisecond // a slower one keeps its place for twice its time again, within its stay
	// After a change of the TLS files, requests move to new connections over this time. The handshakes of all waiters
	// at once would delay the renewals.
	migrationTime = 20 * time.Second
)

// A pool keeps HTTP/1.1 connections to a gateway. Their number is not limited, so that no request has to wait for the
// end of another.
type pool struct {
	transport    atomic.Pointer[http.Transport]
	previous     atomic.Pointer[http.Transport] // during a migration
	migrationEnd atomic.Int64
	proxied      bool
	answered     atomic.Int64 // when the latest response arrived
	lanes        sync.Map     // by the address of their target
}

// A lane is the part of a pool that leads to one target.
type lane struct {
	handshakes, urgent *window      // each with one place; the latter is for renewals at the end of their leases
	overdue            atomic.Int64 // when the latest overdue request was sent, or 0 once roundTrip has seen it
	isConnecting       atomic.Bool  // the latest event is the start of a dial
	answered           atomic.Int64 // when the latest response arrived
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

var errNoPlace = errors.New("the client is already opening other connections")

// useTLS applies to new connections, and begins a migration unless one is in progress.
func (p *pool) useTLS(config *tls.Config) {
	transport := &http.Transport{
		DialContext:         detached((&net.Dialer{}).DialContext),
		TLSClientConfig:     config,
		TLSHandshakeTimeout: attemptTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: math.MaxInt,
	}
	if p.proxied {
		transport.Proxy = http.ProxyFromEnvironment
	} else {
		transport.DialTLSContext = detached(p.dialTLS)
	}
	if replaced := p.transport.Load(); p.previous.Load() == nil {
		p.migrationEnd.Store(int64(now() + migrationTime))
		p.previous.Store(replaced)
	} else {
		defer replaced.CloseIdleConnections()
	}
	p.transport.Store(transport)
}

func (p *pool) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	return (&tls.Dialer{Config: p.transport.Load().TLSClientConfig}).DialContext(ctx, network, address)
}

// roundTrip first closes the idle connections if there has been no response since an overdue request was sent, because
// a network fault may have broken all of them. A gateway that is merely busy has had time to answer by now, and keeps
// its connections, since new ones would add to its load.
func (p *pool) roundTrip(l *lane, message *http.Request) (*http.Response, error) {
	if l.overdue.Swap(0) > p.answered.Load() {
		p.closeIdle()
	}
	previous := p.previous.Load()
	if previous != nil && int64(now()+randomBelow(migrationTime)) < p.migrationEnd.Load() {
		return previous.RoundTrip(message)
	}
	return p.transport.Load().RoundTrip(message)
}

// endMigration closes each previous connection as soon as it has no request.
func (p *pool) endMigration() {
	if previous := p.previous.Swap(nil); previous != nil {
		previous.CloseIdleConnections()
	}
}

func (p *pool) closeIdle() {
	p.transport.Load().CloseIdleConnections()
	if previous := p.previous.Load(); previous != nil {
		previous.CloseIdleConnections()
	}
}

// detached paces the dials, and lets a dial that has begun outlast its request. A request often gets another's
// connection first. If its end cancelled the handshake, the pool would never grow, and every request would dial.
func detached(dial dialFunc) dialFunc {
	return func(request context.Context, network, address string) (net.Conn, error) {
		r := request.Value(routeKey{}).(*route)
		places, stay := r.handshakes, handshakeTime
		if r.urgentStay > 0 {
			places, stay = r.urgent, r.urgentStay
		} else if len(r.gateway.peers.targets()) > 1 {
			stay *= 4 // otherwise only another connection can lead past a hung gateway, as behind a load balancer
		}
		if !places.tryEnter() {
			if r.isLongPoll {
				return nil, errNoPlace
			}
			r.isQueued.Store(true)
			places.slots <- struct{}{} // meanwhile, the transport gives the request any connection that becomes idle
			r.isQueued.Store(false)
		}
		if r.urgentStay == 0 {
			stay = places.stay(stay)
		}
		leave := places.leaveAfter(stay)
		if r.waitedUntil.Load() != int64(never) || isClosed(r.callEnded) {
			leave()
			return nil, context.Canceled
		}
		r.isConnecting.Store(true)
		defer r.isConnecting.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		began := now()
		connection, err := dial(ctx, network, address)
		if took := now() - began; err == nil && took > slowHandshake {
			time.AfterFunc(2*took, leave)
		} else {
			leave()
		}
		return connection, err
	}
}
