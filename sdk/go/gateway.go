// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"crypto/tls"
	"errors"
	"hash/maphash"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A gateway is one URL of the configuration.
type gateway struct {
	url       string
	peers     *gateways // all those of the client
	isExposed bool      // requests leave the host without TLS
	resolver  resolver
	// Waiters occupy connections for seconds, so renewals, releases and batches have their own.
	forWaiters, forHolders *pool
	batchers               sync.Map      // by the address of their target
	hasAnswered            atomic.Bool   // the URL has led to lockd-web at least once
	nextFallback           time.Duration // after a refusal of the previous token; protected by the reloader's mutex
}

// A target is where an attempt goes: a gateway's URL, or one of the addresses of its DNS name.
type target struct {
	gateway *gateway
	address string
}

func newGateway(text string, config *tls.Config, seed maphash.Seed) (*gateway, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
		strings.ContainsAny(text, "?#") {
		return nil, errors.New("use the form http[s]://HOST[:PORT][/PATH]") // the URL may contain a password
	}
	isLoopback := strings.ToLower(u.Hostname()) == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
	g := &gateway{url: strings.TrimRight(u.String(), "/"), isExposed: u.Scheme == "http" && !isLoopback,
		resolver: resolver{seed: seed}}
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: u})
	proxied := !isLoopback && (proxy != nil || err != nil) // net/http exempts "localhost" only in lower case
	if !proxied && net.ParseIP(u.Hostname()) == nil {
		g.resolver.name = u.Hostname()
	}
	g.forWaiters, g.forHolders = &pool{proxied: proxied}, &pool{proxied: proxied}
	g.useTLS(config)
	return g, nil
}

func (g *gateway) useTLS(config *tls.Config) {
	config = config.Clone()
	config.NextProtos = nil
	if config.ServerName == "" {
		config.ServerName = g.resolver.name
	}
	g.forWaiters.useTLS(config)
	g.forHolders.useTLS(config)
}

func (t target) String() string {
	if t.address == "" {
		return t.gateway.url
	}
	return t.gateway.url + " (" + t.address + ")"
}

// A route travels in the context of an HTTP request, so that it passes through Config.WrapTransport.
type route struct {
	target
	*lane
	pool        *pool
	isNew       bool // as in request
	isBatch     bool
	credentials *credentials // with which the request was last sent, if they come from files
	callEnded   <-chan struct{}
	isLongPoll  bool          // it fails instead of waiting for a place
	urgentStay  time.Duration // for the handshake of a renewal at the end of its lease; otherwise 0
	// The lane's latest response before the request got its connection, or never while it waits for one.
	waitedUntil atomic.Int64
	connected   atomic.Int64 // when it first got one, or 0; no copy was sent before
	isQueued    atomic.Bool  // for a place
}

func (r *route) awaitsPlace() bool { return r.isQueued.Load() && r.waitedUntil.Load() == int64(never) }

func (t target) route(path string) *route {
	p := t.gateway.forHolders
	if path != pathRenew && path != pathRelease && path != pathBatch {
		p = t.gateway.forWaiters
	}
	l, found := p.lanes.Load(t.address)
	if !found {
		l, _ = p.lanes.LoadOrStore(t.address, &lane{handshakes: newWindow(1), urgent: newWindow(1)})
	}
	return &route{target: t, lane: l.(*lane), pool: p, isBatch: path == pathBatch}
}

type routeKey struct{}

// router is the client's own http.RoundTripper.
type router struct{}

func (router) RoundTrip(message *http.Request) (*http.Response, error) {
	r, ok := message.Context().Value(routeKey{}).(*route)
	if !ok {
		return nil, errors.New("the transport of Config.WrapTransport must keep the context of each request")
	}
	message = message.WithContext(httptrace.WithClientTrace(message.Context(), &httptrace.ClientTrace{
		GetConn: func(string) { r.waitedUntil.Store(int64(never)) },
		GotConn: func(httptrace.GotConnInfo) {
			r.waitedUntil.Store(r.answered.Load())
			r.connected.CompareAndSwap(0, int64(now()))
		}}))
	defer r.waitedUntil.CompareAndSwap(int64(never), 0)
	if r.address != "" {
		message = message.Clone(message.Context()) // keeps the name in the Host header
		message.URL.Host = net.JoinHostPort(r.address, message.URL.Port())
	}
	reply, err := r.pool.roundTrip(r.lane, message)
	if err == nil {
		r.answered.Store(int64(now()))
		r.pool.answered.Store(r.answered.Load())
		r.isConnecting.Store(false)
	}
	return reply, err
}

// gateways chooses the target of each attempt.
type gateways struct {
	all []*gateway

	mutex     sync.Mutex
	preferred target // of the next request; the zero value before the first
	left      target // the latest that has failed other than by silence
	leftAt    time.Duration
	spareDue  time.Duration // or 0
	inUse     target        // the preferred one after the latest timely renewal
}

// targets returns the URLs, followed by their alternative addresses.
func (s *gateways) targets() []target {
	var names, addresses []target
	for _, g := range s.all {
		leading := g.resolver.leading()
		names = append(names, target{g, leading})
		// The URL itself usually leads to the first address, so that one comes last.
		found := g.resolver.alternatives()
		for i := range found {
			if address := found[(i+1)%len(found)]; address != leading {
				addresses = append(addresses, target{g, address})
			}
		}
	}
	return append(names, addresses...)
}

func (s *gateways) first() target {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.preferred.gateway == nil {
		s.preferred = target{s.all[0], ""}
	} else if !s.preferred.gateway.resolver.offers(s.preferred.address) {
		s.preferred.address = s.preferred.gateway.resolver.leading()
	}
	for _, g := range s.all {
		g.resolver.refresh(refreshInterval)
	}
	return s.preferred
}

func (s *gateways) after(t target) target {
	targets := s.targets()
	for i := range targets {
		if targets[i] == t {
			return targets[(i+1)%len(targets)]
		}
	}
	return targets[0] // the name no longer has this address
}

// prefer ignores a request from before the target's failure, because a long poll would lead back to a draining gateway.
func (s *gateways) prefer(t target, sent time.Duration) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if t != s.left || sent >= s.leftAt {
		s.preferred = t
	}
	t.gateway.hasAnswered.Store(true)
	t.gateway.resolver.noteAnswer()
}

// avoid directs further requests away from a target that has failed.
func (s *gateways) avoid(t target, err error) {
	next := s.after(t)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.preferred == t {
		s.preferred = next
	}
	if err != errNoResponse {
		s.left, s.leftAt = t, now()
	}
}

func (s *gateways) closeIdleConnections() {
	for _, g := range s.all {
		g.forWaiters.closeIdle()
		g.forHolders.closeIdle()
	}
}
