// SPDX-License-Identifier: Apache-2.0

// The workload `forms`: takes a sample for each line `CALLERS MILLISECONDS LOCKS WORK_MS` on stdin.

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
		var callers, durationMs, locks, workMs int
		_, err := fmt.Sscan(input.Text(), &callers, &durationMs, &locks, &workMs)
		if err != nil || locks < 1 || callers < 1 || callers > len(l.sessions) {
			return nil, fmt.Errorf("write 'CALLERS MILLISECONDS LOCKS WORK_MS', with 1 to %d callers (--sessions)",
				len(l.sessions))
		}
		duration, work := time.Duration(durationMs)*time.Millisecond, time.Duration(workMs)*time.Millisecond
		if err := l.sampleForms(callers, locks, duration, work); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (l *load) sampleForms(callers, locks int, duration, work time.Duration) error {
	var done int64
	began, cpuBegan := time.Now(), cpuMs()
	err := parallel(callers, callers, func(i int) error {
		ctx, mutex := l.client(i).Ctx(), concurrency.NewMutex(l.sessions[i], fmt.Sprintf("%s/go/%d", l.prefix, i%locks))
		for first := true; first || time.Since(began) < duration; first = false {
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			time.Sleep(work)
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
