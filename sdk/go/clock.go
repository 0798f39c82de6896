// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"hash/maphash"
	"time"
)

// sleepUntil returns true when now() has reached the time, or false when ctx ends. Timers stop during suspend, so it
// reads the clock at every full second, which lets all leases share one wake-up of the process.
func sleepUntil(ctx context.Context, until time.Duration) bool {
	for at := now(); at < until && ctx.Err() == nil; at = now() {
		timer := time.NewTimer(shorter(until-at, time.Second-at%time.Second))
		select {
		case <-ctx.Done():
		case <-timer.C:
		}
		timer.Stop()
	}
	return ctx.Err() == nil
}

// milliseconds rounds up, because 0 has a special meaning in requests.
func milliseconds(d time.Duration) int64 {
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}

func longer(a, b time.Duration) time.Duration {
	if a > b {
		return a
	}
	return b
}

// randomBelow avoids math/rand, which gives every process the same sequence before Go 1.20.
func randomBelow(limit time.Duration) time.Duration {
	return time.Duration(new(maphash.Hash).Sum64() % uint64(limit))
}
