// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package lockd

import "time"

var clockOrigin = time.Now()

// now reads the clock of leases. On some systems, it does not count the time in suspend.
func now() time.Duration { return time.Since(clockOrigin) }
