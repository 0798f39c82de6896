// SPDX-License-Identifier: Apache-2.0

// The workload `forms`: each line on stdin gives a number of callers and the milliseconds for which they lock and unlock.

package main

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"syscall"
	"time"
)

func (l *load) forms() (fields, error) {
	if err := l.openSessions(l.options.sessions); err != nil {
		return nil, err
	}
	for {
		var callers, durationMs int
		if _, err := fmt.Scanln(&callers, &durationMs); errors.Is(err, io.EOF) {
			return nil, nil
		} else if err != nil || callers < 1 || callers > len(l.sessions) {
			return nil, fmt.Errorf("write 'CALLERS MILLISECONDS', with 1 to %d callers (--sessions)", len(l.sessions))
		}
		if err := l.sampleForms(callers, time.Duration(durationMs)*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

func (l *load) sampleForms(callers int, duration time.Duration) error {
	var done int64
	began, cpuBegan := time.Now(), cpuMs()
	err := parallel(callers, callers, func(i int) error {
		ctx, mutex := l.client(i).Ctx(), l.ownMutex(i)
		for first := true; first || time.Since(began) < duration; first = false {
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			if err := mutex.Unlock(ctx); err != nil {
				return err
			}
			atomic.AddInt64(&done, 1)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.report(fields{"done": done, "seconds": time.Since(began).Seconds(), "cpu_ms": cpuMs() - cpuBegan})
}

func cpuMs() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}
