// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"hash/maphash"
	"net"
	"sort"
	"strings"
	"sync"
	"time"
)

const (
	lookupInterval  = time.Second      // while attempts fail
	refreshInterval = 10 * time.Second // while the client sends requests
	addressLifetime = 30 * time.Second
	lookupPatience  = time.Second // lookups that fail or hang for this time are a DNS outage
)

// A resolver keeps the addresses of a DNS name. They expire unless a lookup or an answer of the gateway confirms them,
// because another host may get them.
type resolver struct {
	name string       // empty if the host is an address, or if a proxy resolves it
	seed maphash.Seed // of the order of the addresses

	mutex      sync.Mutex
	found      []string
	expiry     time.Duration
	lookedUp   time.Duration // when the latest lookup ended, or 0
	isRunning  bool
	outageFrom time.Duration // 0 if the latest lookup has succeeded
}

// alternatives returns the addresses to try besides the name.
func (r *resolver) alternatives() []string {
	if r.name == "" {
		return nil
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if (len(r.found) > 1 || r.hasOutageLocked()) && now() < r.expiry {
		return r.found
	}
	return nil
}

// leading returns the address that takes the place of a name with several addresses of its first family, or "".
func (r *resolver) leading() string {
	if found := r.alternatives(); len(found) > 1 && haveSameFamily(found[0], found[1]) {
		return found[0]
	}
	return ""
}

// precedes defines a random order for each seed.
func precedes(seed maphash.Seed, a, b string) bool {
	return maphash.String(seed, a) < maphash.String(seed, b)
}

func haveSameFamily(a, b string) bool { return strings.Contains(a, ":") == strings.Contains(b, ":") }

func (r *resolver) offers(address string) bool {
	for _, alternative := range r.alternatives() {
		if alternative == address {
			return true
		}
	}
	return false
}

func (r *resolver) hasOutageLocked() bool { return r.outageFrom != 0 && now() >= r.outageFrom }

func (r *resolver) noteAnswer() {
	if r.name == "" {
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if now() < r.expiry {
		r.expiry = now() + addressLifetime
	}
}

// noteFailure restores expired addresses if a DNS outage would otherwise cost a holder its lock.
func (r *resolver) noteFailure(ofHolder bool) {
	r.refresh(lookupInterval)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if ofHolder && r.hasOutageLocked() {
		r.expiry = now() + addressLifetime
	}
}

// refresh starts a lookup in the background, unless one has ended within the interval.
func (r *resolver) refresh(interval time.Duration) {
	if r.name == "" {
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.isRunning || r.lookedUp != 0 && now() < r.lookedUp+interval {
		return
	}
	if r.outageFrom == 0 || now() >= r.lookedUp+addressLifetime { // an old failure says nothing
		r.outageFrom = now() + lookupPatience
	}
	r.isRunning = true
	go r.lookUp()
}

func (r *resolver) lookUp() {
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	found, err := net.DefaultResolver.LookupHost(ctx, r.name)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.isRunning, r.lookedUp = false, now()
	if err == nil && len(found) > 0 { // Go 1.19 can return neither
		first := found[0]
		sort.SliceStable(found, func(i, j int) bool {
			return haveSameFamily(found[i], first) &&
				(!haveSameFamily(found[j], first) || precedes(r.seed, found[i], found[j]))
		})
		r.found, r.expiry, r.outageFrom = found, now()+addressLifetime, 0
	}
}
