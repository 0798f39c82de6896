// SPDX-License-Identifier: Apache-2.0

// The conformance driver for the Go package.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"lockd"
)

var commands = make(chan string, 1024)

func say(words ...any) {
	fmt.Println(append([]any{os.Args[1]}, words...)...)
}

func readCommands(client *lockd.Client, cancel func()) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch lines.Text() {
		case "cancel":
			cancel()
		case "close":
			go func() {
				client.Close()
				say("closed")
			}()
		default:
			commands <- lines.Text()
		}
	}
	os.Exit(0)
}

func reason(cause error) string {
	switch {
	case errors.Is(cause, lockd.ErrRecalled):
		return "recalled"
	case errors.Is(cause, lockd.ErrRevoked):
		return "revoked"
	case errors.Is(cause, lockd.ErrLost):
		return "lost"
	}
	return "cancelled"
}

func work(ctx context.Context, lease *lockd.Lease) error {
	say("started", lease.Token())
	signal := ctx.Done()
	for {
		select {
		case <-signal:
			if cause := lockd.Cause(ctx); cause != lockd.ErrReleased {
				say("signal", reason(cause))
			}
			signal = nil
		case line := <-commands:
			switch command, text, _ := strings.Cut(line, " "); command {
			case "finish":
				say("returned")
				return nil
			case "check":
				say("valid", map[bool]string{true: "yes", false: "no"}[lease.Valid()])
			case "release":
				if err := lease.ReleaseWithCooldown(milliseconds(text)); errors.Is(err, lockd.ErrUnavailable) {
					say("unconfirmed")
				} else if err != nil {
					say("refused", err)
				} else {
					say("released")
				}
			case "value":
				if err := lease.SetValue(context.Background(), text); err != nil {
					say("unchanged", err)
				} else {
					say("changed")
				}
			}
		}
	}
}

func holdWithoutForm(ctx context.Context, client *lockd.Client, name string, options *lockd.Options) error {
	lease, err := client.Acquire(ctx, name, options)
	if err != nil {
		return err
	}
	_ = work(lease.Context(), lease)
	return lease.Release()
}

func burst(ctx context.Context, client *lockd.Client, name string, options *lockd.Options, locks, calls int) error {
	var started atomic.Int64
	finished, results := make(chan struct{}), make(chan error, calls)
	for i := 0; i < calls; i++ {
		go func(name string) {
			results <- client.WithLock(ctx, name, options, func(context.Context, *lockd.Lease) error {
				if started.Add(1) == int64(locks) {
					say("holding")
				}
				<-finished
				return nil
			})
		}(fmt.Sprint(name, "/", i%locks))
	}
	<-commands
	close(finished)
	for i := 0; i < calls; i++ {
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}

func done(err error) { say("done", resultOf(err)) }

func resultOf(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, lockd.ErrLost):
		return "lost " + err.Error()
	case errors.Is(err, lockd.ErrSkipped):
		return "skipped"
	case errors.Is(err, lockd.ErrTimeout), errors.Is(err, lockd.ErrHeld), errors.Is(err, lockd.ErrUnavailable):
		return "timeout"
	case errors.Is(err, context.Canceled), errors.Is(err, lockd.ErrClosed):
		return "cancelled"
	default:
		return "error " + err.Error()
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func milliseconds(text string) time.Duration {
	return time.Duration(must(strconv.Atoi(text))) * time.Millisecond
}

func selectKind(options *lockd.Options) {
	mode := os.Getenv("CONFORMANCE_MODE")
	options.Shared = mode == "shared"
	if permits, of, found := strings.Cut(mode, "/"); found {
		options.Permits, options.Of = must(strconv.Atoi(permits)), must(strconv.Atoi(of))
	}
	if names := os.Getenv("CONFORMANCE_MORE_NAMES"); names != "" {
		more := strings.Split(names, " ")
		options.MoreNames = &more
	}
	if period := os.Getenv("CONFORMANCE_ONCE_PER_MS"); period != "" {
		options.OncePer = milliseconds(period)
	}
}

func makeCall(ctx context.Context, client *lockd.Client, ttl time.Duration, text string, finished chan struct{}) {
	words := strings.Split(text, ",")
	name, ending, failure := words[0], words[3], errors.New("the job has failed")
	more := strings.Fields(words[1])
	options := &lockd.Options{TTL: ttl, MoreNames: &more, Value: words[2], Shared: words[4] == "1",
		Permits: must(strconv.Atoi(words[5])), Of: must(strconv.Atoi(words[6])), OncePer: milliseconds(words[7]),
		MaxHold: milliseconds(words[8]), LockDelay: milliseconds(words[9]), Wait: waitOf(words[10])}
	err := client.WithLock(ctx, name, options, func(ctx context.Context, lease *lockd.Lease) error {
		say(name, "started", lease.Token())
		if ending == "signal" {
			<-ctx.Done()
			say(name, "signal", strings.Replace(reason(lockd.Cause(ctx)), "revoked", "lost", 1))
		}
		<-finished
		switch ending {
		case "nest":
			return client.WithLock(ctx, name, options, func(context.Context, *lockd.Lease) error { return nil })
		case "decline":
			_ = lease.ReleaseWithCooldown(0)
			return failure
		case "fail":
			return failure
		}
		return nil
	})
	if err == failure {
		say(name, "done failed")
	} else if err != nil && strings.Contains(err.Error(), "needs an exclusive lock") {
		say(name, "done invalid")
	} else {
		say(name, "done", resultOf(err), err)
	}
}

func waitOf(text string) time.Duration {
	switch text {
	case "0":
		return lockd.NoWait
	case "-1":
		return 0
	}
	return milliseconds(text)
}

func main() {
	config := lockd.Config{
		Gateways:        strings.Split(os.Args[2], ","),
		BearerTokenFile: os.Getenv("DRIVER_TOKEN_FILE"),
		CAFile:          os.Getenv("DRIVER_CA_FILE"),
		CertFile:        os.Getenv("DRIVER_CERT_FILE"),
		KeyFile:         os.Getenv("DRIVER_KEY_FILE"),
		ShuffleGateways: os.Getenv("DRIVER_SHUFFLE") != "",
	}
	if config.BearerTokenFile == "" {
		config.BearerToken = os.Getenv("CONFORMANCE_TOKEN")
	}
	if path := os.Getenv("CONFORMANCE_CA"); path != "" && config.CAFile == "" {
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(must(os.ReadFile(path)))
	}
	if os.Getenv("CONFORMANCE_LOG") == "" {
		config.OnError = func(error) {}
	}
	client := must(lockd.New(config))
	defer client.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go readCommands(client, cancel)

	say("ready")
	switch form, name, arguments := os.Args[3], os.Args[4], os.Args[5:]; form {
	case "lock":
		options := &lockd.Options{TTL: milliseconds(arguments[0]), Wait: waitOf(arguments[1]), Value: arguments[2]}
		selectKind(options)
		for rounds := must(strconv.Atoi(arguments[3])); rounds > 0; rounds-- {
			if done(client.WithLock(ctx, name, options, work)); ctx.Err() != nil {
				break
			}
		}
	case "lead":
		done(client.Lead(ctx, name, &lockd.Options{TTL: milliseconds(arguments[0]), Value: arguments[1]}, work))
	case "acquire":
		done(holdWithoutForm(ctx, client, name, &lockd.Options{TTL: milliseconds(arguments[0])}))
	case "calls":
		finished := make(chan struct{})
		for _, text := range arguments[1:] {
			go makeCall(ctx, client, milliseconds(arguments[0]), text, finished)
		}
		<-commands
		close(finished)
	case "burst":
		done(burst(ctx, client, name, &lockd.Options{TTL: milliseconds(arguments[0])},
			must(strconv.Atoi(arguments[1])), must(strconv.Atoi(arguments[2]))))
	case "observe":
		done(client.Observe(ctx, name, func(leader *lockd.Leader) {
			if leader == nil {
				say("none")
			} else {
				say("leader", leader.Token, leader.Value)
			}
		}))
	default:
		log.Fatalf("unknown form: %s", form)
	}
	if os.Getenv("CONFORMANCE_STAY") != "" {
		select {}
	}
}
