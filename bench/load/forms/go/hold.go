// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"lockd"
)

// hold acquires all locks at once, and reports how many of them are lost when stdin is closed.
func hold(client *lockd.Client, locks int) {
	results := make(chan *lockd.Lease)
	for i := 0; i < locks; i++ {
		go func(name string) {
			lease, err := client.Acquire(context.Background(), name, nil)
			if err != nil {
				log.Print(err)
			}
			results <- lease
		}(fmt.Sprint("bench/go/", i))
	}
	var leases []*lockd.Lease
	for i := 0; i < locks; i++ {
		if lease := <-results; lease != nil {
			leases = append(leases, lease)
		}
	}
	fmt.Printf(`{"acquired": %d}`+"\n", len(leases))

	_, err := io.Copy(io.Discard, os.Stdin)
	check(err)
	lost := 0
	for _, lease := range leases {
		if lease.Context().Err() != nil {
			lost++
		}
	}
	fmt.Printf(`{"lost": %d}`+"\n", lost)
}
