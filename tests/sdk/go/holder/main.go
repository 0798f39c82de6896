// SPDX-License-Identifier: Apache-2.0

// Holder URL PLACE FAULT holds a lock with a fault in its own process, and prints the cause of its signal. It then
// takes another lock. See faults_test.go.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"path"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"lockd"
)

const rlimitNproc = 6

var url, place, fault = os.Args[1], os.Args[2], os.Args[3]

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// exhaust sets a limit of this process to 0.
func exhaust(resource int) (restore func()) {
	var limit syscall.Rlimit
	check(syscall.Getrlimit(resource, &limit))
	check(syscall.Setrlimit(resource, &syscall.Rlimit{Max: limit.Max}))
	return func() { check(syscall.Setrlimit(resource, &limit)) }
}

func fail() {
	switch fault {
	case "panic":
		panic("planted")
	case "exit":
		runtime.Goexit()
	case "block":
		time.Sleep(time.Hour)
	case "memory":
		exhaust(syscall.RLIMIT_AS)
		runtime.KeepAlive(make([]byte, 256<<20))
	case "threads":
		if os.Getuid() == 0 { // the limit does not apply to root
			check(syscall.Setuid(65534))
		}
		exhaust(rlimitNproc)
		for i := 0; i < 100; i++ {
			go func() {
				runtime.LockOSThread()
				time.Sleep(time.Hour)
			}()
		}
		time.Sleep(time.Hour)
	}
}

type logger struct{}

func (logger) Write(text []byte) (int, error) {
	fail()
	return len(text), nil
}

// A transport has the fault in its first two renewals.
type transport struct {
	http.RoundTripper
	renewals atomic.Int32
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if path.Base(r.URL.Path) == "renew" && t.renewals.Add(1) <= 2 {
		fail()
	}
	return t.RoundTripper.RoundTrip(r)
}

// fillStderr replaces the log's output with a pipe that is full and has an idle reader.
func fillStderr() {
	var ends [2]int
	check(syscall.Pipe2(ends[:], syscall.O_NONBLOCK))
	for err := error(nil); err == nil; {
		_, err = syscall.Write(ends[1], make([]byte, 4096))
	}
	check(syscall.SetNonblock(ends[1], false))
	check(syscall.Dup3(ends[1], syscall.Stderr, 0))
}

func main() {
	config := lockd.Config{Gateways: []string{url}}
	noDescriptor := make(chan bool, 1000)
	switch place {
	case "hook":
		config.OnError = func(error) { fail() }
	case "logger":
		log.SetOutput(logger{})
	case "transport":
		config.WrapTransport = func(standard http.RoundTripper) http.RoundTripper {
			return &transport{RoundTripper: standard}
		}
	case "stderr":
		fillStderr()
		config.OnError = func(err error) { log.Print(err) }
	case "descriptors":
		config.OnError = func(err error) {
			if errors.Is(err, syscall.EMFILE) && strings.HasSuffix(url, "/renewed") {
				noDescriptor <- true
			}
		}
	}
	client, err := lockd.New(config)
	check(err)
	lease, err := client.Acquire(context.Background(), "a", nil)
	check(err)
	if place == "descriptors" {
		restore := exhaust(syscall.RLIMIT_NOFILE)
		select {
		case <-noDescriptor:
		case <-lease.Context().Done():
		}
		restore()
	}
	<-lease.Context().Done()
	_, err = client.Acquire(context.Background(), "b", nil)
	check(err)
	fmt.Println(lockd.Cause(lease.Context()))
}
