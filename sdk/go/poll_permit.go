// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"container/list"
	"context"
	"sync"
	"time"
)

// A waiter with neither a permit nor batches polls at this interval. The cluster keeps an unclaimed grant for 2 s.
const shortPollInterval = time.Second

// pollPermits is shared by all clients, like the descriptors.
var pollPermits struct {
	sync.Mutex
	granted int
	queue   list.List // of the channels of waiting permits
}

// A pollPermit lets a waiter occupy its own connection with long polls. Permits are granted in the order of the waiters.
type pollPermit struct {
	granted chan struct{} // nil until it is requested
	queued  *list.Element
}

// await requests the permit at its first call, and reports whether it is granted within the limit.
func (p *pollPermit) await(ctx context.Context, limit time.Duration) bool {
	if p.granted == nil {
		p.granted = make(chan struct{})
		pollPermits.Lock()
		p.queued = pollPermits.queue.PushBack(p.granted)
		grantPollPermitLocked()
		pollPermits.Unlock()
	}
	if limit > 0 && !isClosed(p.granted) {
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		select {
		case <-p.granted:
		case <-limited.Done():
		}
	}
	return isClosed(p.granted)
}

func (p *pollPermit) release() {
	if p.granted == nil {
		return
	}
	pollPermits.Lock()
	defer pollPermits.Unlock()
	if isClosed(p.granted) {
		pollPermits.granted--
		grantPollPermitLocked()
	} else {
		pollPermits.queue.Remove(p.queued)
	}
}

// areWaitersMany reports whether batches of long polls would save more connections than they and their probe need.
func areWaitersMany() bool {
	pollPermits.Lock()
	defer pollPermits.Unlock()
	return pollPermits.granted >= smallBurst
}

func grantPollPermitLocked() {
	if first := pollPermits.queue.Front(); first != nil && pollPermits.granted < longPollsMax {
		pollPermits.granted++
		close(pollPermits.queue.Remove(first).(chan struct{}))
	}
}
