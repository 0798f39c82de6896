// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"sync"
	"time"
)

// A scheduler starts the renewals of a client's leases and signals their expiry. Each wake-up visits all leases, but
// their renewals share wake-ups. Timers stop during suspend, so it also wakes at every full second.
type scheduler struct {
	mutex  sync.Mutex // may be locked while that of a lease is held
	leases map[*Lease]bool
	timer  *time.Timer
	wakeUp time.Duration // or never
	paused time.Duration // the sum of the delays of all wake-ups
}

// set changes the field `due` or `expiry` of a lease, or removes a lease that has been released.
func (s *scheduler) set(l *Lease, alarm *time.Duration, at time.Duration) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if l.renewal.Err() != nil && l.held.Err() != nil {
		delete(s.leases, l)
	} else {
		s.leases[l], *alarm = true, at
		s.wakeByLocked(at)
	}
}

func (s *scheduler) isEmpty() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return len(s.leases) == 0
}

func (s *scheduler) wakeByLocked(limit time.Duration) {
	at := now()
	if next := shorter(longer(limit, at), at.Truncate(time.Second)+time.Second); limit != never && next < s.wakeUp {
		s.wakeUp = next
		s.timer.Reset(next - at)
	}
}

// pausedSoFar returns a lower bound of the total time for which the process has not run.
func (s *scheduler) pausedSoFar() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	at := now()
	s.paused, s.wakeUp = s.paused+longer(at-s.wakeUp, 0), longer(s.wakeUp, at)
	return s.paused
}

func (c *Client) wake() {
	s := &c.scheduler
	s.pausedSoFar()
	s.mutex.Lock()
	at := now()
	horizon, next := at, never
	var expired, due []*Lease
	for l := range s.leases {
		if l.due <= at && c.usesLists() {
			horizon = longer(horizon, at+l.ttl/5)
		}
	}
	for l := range s.leases {
		if l.expiry <= at {
			expired, l.expiry = append(expired, l), never
		}
		if l.due <= horizon {
			due, l.lateFrom, l.due = append(due, l), shorter(l.due, at)+hedgeDelayFor(l.ttl), never
		}
		next = shorter(next, shorter(l.due, l.expiry))
	}
	s.wakeUp = never
	s.wakeByLocked(next)
	s.mutex.Unlock()
	for _, l := range expired {
		l.Valid()
	}
	c.startRenewals(due)
}
