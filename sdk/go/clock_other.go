// SPDX-License-Identifier: Apache-2.0

//go:build !linux || faketime

package lockd

import (
	"sync"
	"time"
)

const minSuspend = 100 * time.Millisecond // a smaller gain of the wall clock is drift or rounding

var clock = struct {
	sync.Mutex
	read    time.Time
	elapsed time.Duration
}{read: time.Now()}

// now reads the clock of leases. On macOS and some other systems, only the wall clock counts the time in suspend. A
// forward step of that clock looks the same and ends leases early, which is safe. With the build tag faketime, the
// runtime simulates both clocks for tests.
func now() time.Duration {
	clock.Lock()
	defer clock.Unlock()
	at := time.Now()
	passed := at.Sub(clock.read)
	if onWall := at.Round(0).Sub(clock.read); onWall-passed >= minSuspend { // Round removes the monotonic reading
		passed = onWall
	}
	clock.read = at
	clock.elapsed += passed
	return clock.elapsed
}
