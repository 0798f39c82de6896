// SPDX-License-Identifier: Apache-2.0

// The Go package in virtual time, which the runtime provides with the build tag faketime. See ../simulation.py.
package main

import (
	"bufio"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockd"
)

var (
	origin = time.Now()
	mutex  sync.Mutex
	input  = bufio.NewReader(os.Stdin)
	output *os.File
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func duration(ms string) time.Duration { return must(time.ParseDuration(ms + "ms")) }

// ask sends an event and returns the answer. The clock stands still during a system call.
func ask(event ...any) string {
	mutex.Lock()
	defer mutex.Unlock()
	must(fmt.Fprintln(output, append([]any{time.Since(origin).Milliseconds()}, event...)...))
	return strings.TrimSuffix(must(input.ReadString('\n')), "\n")
}

func sleepUntil(ctx context.Context, ms string) error {
	select {
	case <-time.After(duration(ms) - time.Since(origin)):
	case <-ctx.Done():
	}
	return ctx.Err()
}

type transport struct{}

func (transport) RoundTrip(request *http.Request) (*http.Response, error) {
	var body string
	if request.Body != nil {
		body = strings.ReplaceAll(string(must(io.ReadAll(request.Body))), "\n", "\t")
	}
	steps := strings.Split(ask("request", request.URL.Hostname()+request.URL.Path, body), "\t")
	at, status, _ := strings.Cut(steps[0], " ")
	switch err := sleepUntil(request.Context(), at); {
	case err != nil:
		return nil, err
	case status == "reset":
		return nil, syscall.ECONNRESET
	case status == "certificate":
		return nil, x509.UnknownAuthorityError{}
	}
	reader, writer := io.Pipe()
	go func() {
		for _, step := range steps[1:] {
			if at, line, _ := strings.Cut(step, " "); sleepUntil(request.Context(), at) == nil {
				_, _ = io.WriteString(writer, line+"\n")
			}
		}
		_ = writer.CloseWithError(request.Context().Err())
	}()
	return &http.Response{StatusCode: must(strconv.Atoi(status)), Body: reader}, nil
}

func runJob(client *lockd.Client, number, job string) {
	ctx := context.Background()
	fields := append(strings.Split(job, ":"), number)
	start, finish, name := fields[0], fields[1], fields[2]
	_ = sleepUntil(ctx, start)
	if name == "observe" {
		panic(client.Observe(ctx, name, func(*lockd.Leader) {}))
	}
	lease, err := client.Acquire(ctx, name, nil)
	if err == nil {
		_ = sleepUntil(ctx, finish)
		err = lease.Release()
	}
	switch {
	case err == nil:
		ask("done", number, "ok")
	case errors.Is(err, lockd.ErrLost):
		ask("done", number, "lost")
	default:
		ask("done", number, "error")
	}
}

func main() {
	output = os.NewFile(uintptr(must(syscall.Dup(1))), "output") // faketime adds headers to what descriptor 1 gets
	urls := strings.FieldsFunc(os.Getenv("URLS"), func(r rune) bool { return r == ',' })
	client := must(lockd.New(lockd.Config{Gateways: urls, OnError: func(error) {},
		WrapTransport: func(http.RoundTripper) http.RoundTripper { return transport{} }}))
	for i, job := range os.Args[2:] {
		go runJob(client, strconv.Itoa(i), job)
	}
	_ = sleepUntil(context.Background(), os.Args[1])
	mutex.Lock() // no event is left without its answer
}
