// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd"
)

// A holder has the leases of one client. An element is nil until its acquire has succeeded.
type holder struct {
	client *lockd.Client
	leases []atomic.Pointer[lockd.Lease]
	failed atomic.Int64
}

var firstFailure sync.Once

// fleet is the generator of bench/http-fleet, which describes its input and output.
func fleet(gateways, prefix string, clients, locks int, ttl time.Duration) {
	var pending, handshakes atomic.Int64
	roots, err := x509.SystemCertPool() // otherwise, all first handshakes wait while one goroutine reads the files
	check(err)
	security := &tls.Config{RootCAs: roots, VerifyConnection: func(tls.ConnectionState) error {
		handshakes.Add(1)
		return nil
	}}
	holders := make([]holder, clients)
	for i := range holders {
		client, err := lockd.New(lockd.Config{Gateways: strings.Split(gateways, ","), TLS: security,
			BearerToken: os.Getenv("LOCKD_BEARER_TOKEN")})
		check(err)
		holders[i].client, holders[i].leases = client, make([]atomic.Pointer[lockd.Lease], locks)
	}

	fmt.Println(`{"ready": true}`)
	var startingMax int
	_, err = fmt.Scanln(&startingMax)
	check(err)
	log.SetOutput(io.Discard) // costs less than an empty OnError, which gets a goroutine for each failed attempt
	starting := make(chan struct{}, startingMax)
	pending.Store(int64(clients))
	for i := range holders {
		go func(i int) {
			starting <- struct{}{}
			holders[i].acquire(fmt.Sprint(prefix, "/", i), ttl)
			<-starting
			pending.Add(-1)
		}(i)
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		unfinished, lost, intact := pending.Load(), 0, 0
		for i := 0; i < clients && input.Text() != "pending"; i++ {
			count := holders[i].countLost()
			if lost += count; count == 0 {
				intact++
			}
		}
		fmt.Printf(`{"pending": %d, "lost": %d, "intact": %d, "handshakes": %d}`+"\n", unfinished, lost, intact,
			handshakes.Load())
	}
}

func (h *holder) acquire(prefix string, ttl time.Duration) {
	var calls sync.WaitGroup
	calls.Add(len(h.leases))
	for i := range h.leases {
		go func(i int) {
			defer calls.Done()
			lease, err := h.client.Acquire(context.Background(), fmt.Sprint(prefix, "/", i), &lockd.Options{TTL: ttl})
			if err != nil {
				firstFailure.Do(func() { fmt.Fprintln(os.Stderr, err) })
				h.failed.Add(1)
			}
			h.leases[i].Store(lease)
		}(i)
	}
	calls.Wait()
}

func (h *holder) countLost() int {
	lost := int(h.failed.Load())
	for i := range h.leases {
		if lease := h.leases[i].Load(); lease != nil && !lease.Valid() {
			lost++
		}
	}
	return lost
}
