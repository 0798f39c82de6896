// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"sync"
	"time"
)

const (
	recentWaitsMax = 32
	recentWaitTime = time.Second
	// A first poll is a few times as long as the previous wait. It stays short, because it delays a failover.
	firstPollFactor = 4
	firstPollMax    = 200 * time.Millisecond
)

// recentWaits records the acquires that were granted during a long poll. Each has left an idle connection, and shows
// that its lock is contended. One further acquire of that lock can therefore skip the short poll.
type recentWaits struct {
	mutex sync.Mutex
	waits []recentWait // oldest first
}

type recentWait struct {
	name          string
	length, ended time.Duration
}

func (r *recentWaits) add(name string, began time.Duration) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if len(r.waits) == recentWaitsMax {
		r.waits = r.waits[1:]
	}
	r.waits = append(r.waits, recentWait{name: name, length: now() - began, ended: now()})
}

// takeFirstPoll returns how long the first request of an acquire may wait for the lock.
func (r *recentWaits) takeFirstPoll(name string) time.Duration {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for len(r.waits) > 0 && now()-r.waits[0].ended > recentWaitTime {
		r.waits = r.waits[1:]
	}
	for i, wait := range r.waits {
		if wait.name == name {
			r.waits = append(r.waits[:i], r.waits[i+1:]...)
			return longer(shorter(firstPollFactor*wait.length, firstPollMax), shortPoll)
		}
	}
	return shortPoll
}
