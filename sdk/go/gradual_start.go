// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"container/list"
	"context"
	"sync"
	"time"
)

const (
	startTime      = 30 * time.Second // from a client's first acquire
	startStay      = 5 * time.Second  // an unanswered acquire then makes room for another
	promptTime     = 100 * time.Millisecond
	smallBurst     = 8
	waitingPerSlot = 32 // a large burst must also progress over a link on which no response is prompt
)

// A gradualStart adapts the number of a new client's unanswered acquires to the response times. Clients that start
// together would otherwise repeat thousands of overdue requests, and open a connection for each.
type gradualStart struct {
	mutex           sync.Mutex
	end             time.Duration // 0 before the first acquire
	limit, admitted int
	fastest         time.Duration // of the responses, or never
	queue           list.List     // of the channels of waiting calls
}

// enter waits for the turn of an acquire, or until ctx ends. It returns the function to call with the duration of each
// attempt that gets a response, and with `never` at the end. A call that could run out of time here does not wait.
func (s *gradualStart) enter(ctx context.Context) (leave func(took time.Duration)) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.end == 0 {
		s.limit, s.fastest, s.end = 1, never, now()+startTime
	}
	if deadline, ok := ctx.Deadline(); now() >= s.end || ok && time.Until(deadline) < startTime+startStay {
		return func(time.Duration) {}
	}
	turn := make(chan struct{})
	queued := s.queue.PushBack(turn)
	s.admitLocked()
	s.mutex.Unlock()
	select {
	case <-turn:
	case <-ctx.Done():
	}
	if s.mutex.Lock(); !isClosed(turn) {
		s.queue.Remove(queued)
		return func(time.Duration) {}
	}
	expiry := time.AfterFunc(startStay, func() { s.leave(never) })
	return func(took time.Duration) {
		if expiry.Stop() {
			s.leave(took)
		}
	}
}

func (s *gradualStart) leave(took time.Duration) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	switch s.admitted--; {
	case took == never:
	case s.fastest == never && s.queue.Len() < smallBurst: // so far, these calls would have waited for the connection
		s.limit += s.queue.Len()
	case took < promptTime || s.fastest != never && took <= s.fastest+s.fastest/10: // distance, not load
		s.limit++
	case s.limit > 1:
		s.limit--
	}
	s.fastest = shorter(s.fastest, took)
	s.admitLocked()
}

func (s *gradualStart) admitLocked() {
	for s.queue.Len() > 0 && (s.admitted < s.limit || s.admitted < s.queue.Len()/waitingPerSlot || now() >= s.end) {
		s.admitted++
		close(s.queue.Remove(s.queue.Front()).(chan struct{}))
	}
}
