// SPDX-License-Identifier: Apache-2.0

// Command forms is the generator of the workloads "forms" and "held" for Go (bench/README.md). Its arguments are
// GATEWAY [LOCKS]. For bench/http-fleet, they are GATEWAYS LOCKS CLIENTS TTL_S PREFIX.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"syscall"
	"time"

	"lockd"
)

func main() {
	if len(os.Args) > 5 {
		fleet(os.Args[1], os.Args[5], number(3), number(2), time.Duration(number(4))*time.Second)
		return
	}
	client, err := lockd.New(lockd.Config{Gateways: os.Args[1:2], BearerToken: os.Getenv("LOCKD_BEARER_TOKEN")})
	check(err)
	if len(os.Args) > 2 {
		hold(client, number(2))
		return
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var callers, durationMs, locks, workMs int
		_, err := fmt.Sscan(input.Text(), &callers, &durationMs, &locks, &workMs)
		check(err)
		measure(client, callers, locks, time.Duration(durationMs)*time.Millisecond, time.Duration(workMs)*time.Millisecond)
	}
	check(client.Close())
}

func measure(client *lockd.Client, callers, locks int, duration, pause time.Duration) {
	began, cpuBegan := time.Now(), cpuMs()
	counts := make(chan int)
	for i := 0; i < callers; i++ {
		go func(name string) { counts <- call(client, name, began.Add(duration), pause) }(fmt.Sprint("bench/go/", i%locks))
	}
	done := 0
	for i := 0; i < callers; i++ {
		done += <-counts
	}
	fmt.Printf(`{"done": %d, "seconds": %f, "cpu_ms": %f}`+"\n", done, time.Since(began).Seconds(), cpuMs()-cpuBegan)
}

func call(client *lockd.Client, name string, end time.Time, pause time.Duration) (done int) {
	work := func(ctx context.Context, _ *lockd.Lease) error {
		time.Sleep(pause)
		return ctx.Err()
	}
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

func number(argument int) int {
	value, err := strconv.Atoi(os.Args[argument])
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
