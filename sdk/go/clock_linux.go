// SPDX-License-Identifier: Apache-2.0

//go:build !faketime

package lockd

import (
	"syscall"
	"time"
	"unsafe"
)

const clockBoottime = 7

// now reads the clock of leases. Unlike Go's monotonic clock, CLOCK_BOOTTIME counts the time in suspend.
func now() time.Duration {
	var t syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&t)), 0)
	if errno != 0 {
		panic("lockd: cannot read CLOCK_BOOTTIME: " + errno.Error())
	}
	return time.Duration(t.Nano())
}
