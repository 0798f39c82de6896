// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"container/heap"
	"context"
	"sync"
	"time"
)

// A scheduler starts the renewals of a client's leases and signals their expiry, with one timer. Timers stop during
// suspend, so it also reads the clock at every full second while it has an alarm.
type scheduler struct {
	mutex              sync.Mutex // may be locked while that of a lease is held
	renewals, expiries alarms
	timer              *time.Timer
	wakeUp             time.Duration // or never
	paused             time.Duration // the sum of the delays of all wake-ups
}

// An alarm is a lease's entry in one of the scheduler's heaps.
type alarm struct {
	lease    *Lease
	heap     *alarms
	needed   context.Context
	at       time.Duration
	position int // in the heap, from 1; 0 if the alarm is not set
}

// set moves the alarm to the time, or removes it if it is no longer needed.
func (s *scheduler) set(a *alarm, at time.Duration) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if a.position > 0 {
		heap.Remove(a.heap, a.position-1)
	}
	if a.needed.Err() == nil {
		a.at = at
		heap.Push(a.heap, a)
		s.wakeByLocked(at)
	}
}

func (s *scheduler) wakeByLocked(limit time.Duration) {
	at := now()
	if limit = shorter(longer(limit, at), at.Truncate(time.Second)+time.Second); limit < s.wakeUp {
		s.wakeUp = limit
		s.timer.Reset(limit - at)
	}
}

// pausedSoFar returns a lower bound of the total time for which the process has not run.
func (s *scheduler) pausedSoFar() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if at := now(); at > s.wakeUp {
		s.paused, s.wakeUp = s.paused+at-s.wakeUp, at
	}
	return s.paused
}

func (c *Client) serveAlarms() {
	s := &c.scheduler
	s.pausedSoFar()
	s.mutex.Lock()
	at := now()
	expired := s.expiries.takeUntil(at)
	if len(s.renewals) > 0 && s.renewals[0].at <= at && c.usesLists() {
		at += s.renewals[0].lease.ttl / 5
	}
	due := s.renewals.takeUntil(at)
	s.wakeUp = never
	for _, rest := range []alarms{s.renewals, s.expiries} {
		if len(rest) > 0 {
			s.wakeByLocked(rest[0].at)
		}
	}
	s.mutex.Unlock()
	for _, l := range expired {
		l.Valid()
		s.set(&l.expiry, l.validUntil()) // SetValue may have extended the lease
	}
	c.startRenewals(due)
}

// alarms implements heap.Interface, with the earliest first.
type alarms []*alarm

func (h alarms) Len() int           { return len(h) }
func (h alarms) Less(i, j int) bool { return h[i].at < h[j].at }
func (h alarms) Swap(i, j int)      { h[i], h[j], h[i].position, h[j].position = h[j], h[i], j+1, i+1 }
func (h *alarms) Push(a any)        { *h, a.(*alarm).position = append(*h, a.(*alarm)), len(*h)+1 }

func (h *alarms) Pop() any {
	last := len(*h) - 1
	a := (*h)[last]
	a.position, (*h)[last], *h = 0, nil, (*h)[:last]
	return a
}

func (h *alarms) takeUntil(at time.Duration) (leases []*Lease) {
	for len(*h) > 0 && (*h)[0].at <= at {
		if a := heap.Pop(h).(*alarm); a.needed.Err() == nil {
			leases = append(leases, a.lease)
		}
	}
	return leases
}
