// SPDX-License-Identifier: Apache-2.0

// The workload `forms`: takes a sample for each line `CALLERS MILLISECONDS [LOCKS]` on stdin.

package main

import (
	"bufio"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3/concurrency"
)

func (l *load) forms() (fields, error) {
	if err := l.openSessions(l.options.sessions); err != nil {
		return nil, err
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var callers, durationMs, locks int
		if n, _ := fmt.Sscan(input.Text(), &callers, &durationMs, &locks); n == 2 {
			locks = callers
		}
		if locks < 1 || callers < 1 || callers > len(l.sessions) {
			return nil, fmt.Errorf("write 'CALLERS MILLISECONDS [LOCKS]', with 1 to %d callers (--sessions)", len(l.sessions))
		}
		if err := l.sampleForms(callers, locks, time.Duration(durationMs)*time.Millisecond); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (l *load) sampleForms(callers, locks int, duration time.Duration) error {
	var done int64
	began, cpuBegan := time.Now(), cpuMs()
	err := parallel(callers, callers, func(i int) error {
		ctx, mutex := l.client(i).Ctx(), concurrency.NewMutex(l.sessions[i], fmt.Sprintf("%s/go/%d", l.prefix, i%locks))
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
