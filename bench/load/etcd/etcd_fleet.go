// SPDX-License-Identifier: Apache-2.0

// The etcd clients of bench/fleet, each with its own connections, lease and key. Like load-fleet, they do not verify the
// server, and answer the commands that bench/sidebyside/workloads/fleet_clients.py describes.

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"sync"

	v3 "go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc"
)

const (
	firstSourceAddress = 0x7f010001

	// The client does not report when it sent a keep-alive, so it is assumed to be this long before the response.
	roundTripUs = 50000

	// Trades memory for CPU time, which the clients share with the servers.
	fleetGCPercent = 400
)

type holderState int

const (
	stateIdle holderState = iota
	stateStarting
	stateHolding
)

// fleet's mutex also guards its holders and their connections.
type fleet struct {
	sync.Mutex
	*load
	security                       *tls.Config
	holders                        []fleetHolder
	markUs, renewedUs, leastLeftUs int64
	lost, dials, handshakes        int
}

type fleetHolder struct {
	fleet       *fleet
	number      int
	client      *v3.Client // only for the goroutine of the current start
	state       holderState
	renewed     bool
	connections int // open ones on which the server has answered
}

// countedConn maintains its holder's number of connections.
type countedConn struct {
	net.Conn
	holder        *fleetHolder
	first, closed sync.Once
	counted       bool
}

func (c *countedConn) Read(bytes []byte) (int, error) {
	n, err := c.Conn.Read(bytes)
	if n > 0 {
		c.first.Do(func() {
			c.counted = true
			c.holder.fleet.update(func() { c.holder.connections++ })
		})
	}
	return n, err
}

func (c *countedConn) Close() error {
	c.closed.Do(func() {
		c.first.Do(func() {}) // A concurrent Read must not count the connection afterwards.
		if c.counted {
			c.holder.fleet.update(func() { c.holder.connections-- })
		}
	})
	return c.Conn.Close()
}

func (f *fleet) update(change func()) {
	f.Lock()
	defer f.Unlock()
	change()
}

func monotonicUs() int64 {
	return int64(monotonicSeconds() * 1e6)
}

func (h *fleetHolder) dial(ctx context.Context, endpoint string) (net.Conn, error) {
	h.fleet.update(func() { h.fleet.dials++ })
	source := firstSourceAddress + h.number
	ip := net.IPv4(byte(source>>24), byte(source>>16), byte(source>>8), byte(source))
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: ip}}
	conn, err := dialer.DialContext(ctx, "tcp", strings.TrimPrefix(endpoint, "https://"))
	if err != nil {
		return nil, err
	}
	return &countedConn{Conn: conn, holder: h}, nil
}

// acquire creates a lease with one key, which is what concurrency.Mutex holds.
func (h *fleetHolder) acquire() (renewals <-chan *v3.LeaseKeepAliveResponse, err error) {
	f, ctx := h.fleet, context.Background()
	if h.client == nil {
		h.client, err = v3.New(v3.Config{
			Endpoints:   f.endpoints,
			DialTimeout: f.ttl, // also limits the wait for the first renewal
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(h.dial)},
			LogConfig:   &logging,
			TLS:         f.security,
		})
		if err != nil {
			return nil, err
		}
	}
	lease, err := h.client.Grant(ctx, int64(f.ttlSeconds()))
	if err != nil {
		return nil, err
	}
	if _, err := h.client.Put(ctx, fmt.Sprintf("%s/%d", f.prefix, h.number), "", v3.WithLease(lease.ID)); err != nil {
		return nil, err
	}
	return h.client.KeepAlive(ctx, lease.ID)
}

// hold runs until the lease is lost.
func (h *fleetHolder) hold() {
	f := h.fleet
	defer f.update(func() { h.state = stateIdle })
	renewals, err := h.acquire()
	if err != nil {
		fmt.Fprintf(os.Stderr, "client %d cannot acquire its lock: %v\n", h.number, err)
		return
	}
	f.update(func() { h.state = stateHolding })
	ttlUs := int64(f.ttlSeconds()) * 1e6
	endUs := monotonicUs() + ttlUs
	for range renewals {
		nowUs := monotonicUs()
		f.update(func() { h.noteRenewal(nowUs, endUs-nowUs) })
		endUs = nowUs + ttlUs
	}
	f.update(func() { f.lost++ })
}

func (h *fleetHolder) noteRenewal(nowUs, leftUs int64) {
	f := h.fleet
	if leftUs < f.leastLeftUs {
		f.leastLeftUs = leftUs
	}
	if !h.renewed && nowUs-roundTripUs > f.markUs {
		h.renewed, f.renewedUs = true, nowUs
	}
}

func (f *fleet) start(count int64) {
	for i := range f.holders {
		if h := &f.holders[i]; h.state == stateIdle && count > 0 {
			h.state = stateStarting
			count--
			go h.hold()
		}
	}
}

func (f *fleet) mark(us int64) {
	f.markUs, f.renewedUs = us, 0
	for i := range f.holders {
		f.holders[i].renewed = false
	}
}

func (f *fleet) takeReport(nodes int) fields {
	var inState [stateHolding + 1]int
	var unrenewed, unconnected int
	for _, h := range f.holders {
		inState[h.state]++
		if h.state == stateHolding && !h.renewed {
			unrenewed++
		}
		if h.state == stateHolding && h.connections < nodes {
			unconnected++
		}
	}
	leastLeftUs := f.leastLeftUs
	f.leastLeftUs = math.MaxInt64
	return fields{
		"idle": inState[stateIdle], "starting": inState[stateStarting], "unrenewed": unrenewed, "unconnected": unconnected,
		"lost": f.lost, "dials": f.dials, "handshakes": f.handshakes, "resumed": 0,
		"renewed_us": f.renewedUs, "least_left_us": leastLeftUs, "lag_us": 0,
	}
}

func (f *fleet) runCommand(name string, argument int64) error {
	f.Lock()
	defer f.Unlock()
	switch name {
	case "start":
		f.start(argument)
	case "mark":
		f.mark(argument)
	case "report":
		return printLine(f.takeReport(int(argument)))
	default:
		return fmt.Errorf("unknown command %q", name)
	}
	return nil
}

func (l *load) fleet() (fields, error) {
	security, err := clientTLS()
	if err != nil {
		return nil, err
	}
	if security == nil {
		return nil, errors.New("ETCDCTL_CERT is missing")
	}
	f := &fleet{load: l, security: security, holders: make([]fleetHolder, l.options.sessions), leastLeftUs: math.MaxInt64}
	for i := range f.holders {
		f.holders[i] = fleetHolder{fleet: f, number: l.first + i}
	}
	security.CurvePreferences = []tls.CurveID{tls.X25519}
	security.InsecureSkipVerify = true
	security.VerifyConnection = func(tls.ConnectionState) error {
		f.update(func() { f.handshakes++ })
		return nil
	}
	debug.SetGCPercent(fleetGCPercent)

	for {
		var name string
		var argument int64
		if _, err = fmt.Scanln(&name, &argument); err == nil {
			err = f.runCommand(name, argument)
		}
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}
}
