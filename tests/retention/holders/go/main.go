// SPDX-License-Identifier: Apache-2.0

// Holders that use the Go package; see ../../ways.bash.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"lockd"
)

func hold(ended <-chan struct{}, name, urls string) {
	client, err := lockd.New(lockd.Config{
		Gateways:    strings.Split(urls, ","),
		BearerToken: os.Getenv("LOCKD_BEARER_TOKEN"),
		CAFile:      os.Getenv("GATEWAY_CA_FILE"),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	err = client.WithLock(context.Background(), name, nil, func(ctx context.Context, _ *lockd.Lease) error {
		fmt.Println("held", name)
		select {
		case <-ctx.Done():
			fmt.Println("stopped", name)
		case <-ended:
		}
		return nil
	})
	if err != nil {
		log.Print(name, ": ", err)
	}
}

func main() {
	roundEnded := make(chan struct{})
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if name, urls, found := strings.Cut(input.Text(), " "); found {
			go hold(roundEnded, name, urls)
		} else {
			close(roundEnded)
			roundEnded = make(chan struct{})
		}
	}
}
