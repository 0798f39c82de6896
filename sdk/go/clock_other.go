// SPDX-License-Identifier: Apache-2.0

//go:build !linux || faketime

package lockd

import "time"

var clockOrigin = time.Now()

// now reads the clock of leases. On some systems, it does not count the time in suspend. With the build tag faketime,
// the runtime simulates this clock for tests.
func now() time.Duration { return time.Since(clockOrigin) }
