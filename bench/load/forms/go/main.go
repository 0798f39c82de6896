// SPDX-License-Identifier: Apache-2.0

// Command forms is the generator of the workload "forms" for Go (bench/README.md). Its argument is the gateway's URL.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"syscall"
	"time"

	"lockd"
)

func main() {
	client, err := lockd.New(lockd.Config{Gateways: os.Args[1:]})
	check(err)
	for {
		var callers, durationMs int
		_, err := fmt.Scanln(&callers, &durationMs)
		if errors.Is(err, io.EOF) {
			break
		}
		check(err)
		measure(client, callers, time.Duration(durationMs)*time.Millisecond)
	}
	check(client.Close())
}

func measure(client *lockd.Client, callers int, duration time.Duration) {
	began, cpuBegan := time.Now(), cpuMs()
	counts := make(chan int)
	for i := 0; i < callers; i++ {
		go func(name string) { counts <- call(client, name, began.Add(duration)) }(fmt.Sprint("bench/go/", i))
	}
	done := 0
	for i := 0; i < callers; i++ {
		done += <-counts
	}
	fmt.Printf(`{"done": %d, "seconds": %f, "cpu_ms": %f}`+"\n", done, time.Since(began).Seconds(), cpuMs()-cpuBegan)
}

func call(client *lockd.Client, name string, end time.Time) (done int) {
	work := func(ctx context.Context, _ *lockd.Lease) error { return ctx.Err() }
	for ; done == 0 || time.Now().Before(end); done++ {
		check(client.WithLock(context.Background(), name, nil, work))
	}
	return done
}

func cpuMs() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
