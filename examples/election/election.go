// SPDX-License-Identifier: Apache-2.0

// Leader election through lockd-web, for Go 1.19 or later. See README.md.
//
//	go build election.go && ./election NAME VALUE COMMAND [ARGUMENT...]
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const retryPause = 100 * time.Millisecond

type election struct {
	name, value string
	command     []string
	ttl         time.Duration
	gateways    []string
	gateway     int
}

type fields map[string]any

type reply struct {
	Token    string `json:"token"`
	LeaseMs  int64  `json:"lease_ms"`
	Recalled bool   `json:"recalled"`
	status   int    // 0: the outcome is unknown
	text     []byte
	stopAt   time.Time // the work is stopped a tenth of the TTL before the lease ends
}

// work is the leader's work: replace this function. It must pass the token to every resource that it changes, and
// return promptly after ctx is cancelled. It returns an exit status.
func (e *election) work(ctx context.Context, token string) int {
	child := exec.CommandContext(ctx, e.command[0], e.command[1:]...)
	child.Env = append(os.Environ(), "LOCKD_LOCK="+e.name, "LOCKD_TOKEN="+token)
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := child.Run(); child.ProcessState == nil {
		log.Print(err)
	}
	if status := child.ProcessState.ExitCode(); status >= 0 {
		return status
	}
	return 1
}

// requestTimeout is how long one gateway may take to respond.
func (e *election) requestTimeout() time.Duration { return e.ttl / 5 }

// post sends one request. If its outcome is unknown, the next request goes to the next gateway.
func (e *election) post(ctx context.Context, action string, body fields, timeout time.Duration) reply {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	body["name"] = e.name
	sent := time.Now()
	r, err := send(limited, e.gateways[e.gateway]+"/v1/lease/"+action, body)
	if ctx.Err() != nil && err != nil {
		return reply{}
	}
	if err != nil {
		log.Printf("%s through %s failed: %v", action, e.gateways[e.gateway], err)
		e.gateway = (e.gateway + 1) % len(e.gateways)
		return reply{}
	}
	// The lease counts from when the request was sent, not from when the response arrived.
	r.stopAt = sent.Add(time.Duration(r.LeaseMs)*time.Millisecond - e.ttl/10)
	return r
}

func send(ctx context.Context, url string, body fields) (r reply, err error) {
	encoded, err := json.Marshal(body)
	if err != nil {
		return r, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(encoded))
	if err != nil {
		return r, err
	}
	request.Header.Set("Content-Type", "application/json")
	if bearer := os.Getenv("LOCKD_BEARER_TOKEN"); bearer != "" {
		request.Header.Set("Authorization", "Bearer "+bearer)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return r, err
	}
	defer response.Body.Close()
	if r.status = response.StatusCode; r.status >= 500 {
		return r, fmt.Errorf("status %d", r.status)
	}
	if r.text, err = io.ReadAll(response.Body); err == nil && r.status == http.StatusOK {
		err = json.Unmarshal(r.text, &r)
	}
	return r, err
}

// release releases a lease or withdraws a request. If no gateway responds, it expires.
func (e *election) release(body fields) {
	for range e.gateways {
		if e.post(context.Background(), "release", body, e.requestTimeout()).status != 0 {
			break
		}
	}
}

// campaign waits for the lease. It returns false on shutdown.
func (e *election) campaign(ctx context.Context) (reply, bool) {
	id := newID() // with the same ID, every gateway finds the same queue position or grant
	for ctx.Err() == nil {
		body := fields{"value": e.value, "request_id": id, "ttl_ms": e.ttl.Milliseconds(), "wait_ms": e.ttl.Milliseconds()}
		r := e.post(ctx, "acquire", body, e.ttl+e.requestTimeout())
		switch {
		// If the response was delayed, repeating the request renews the lease.
		case r.status == http.StatusOK && time.Until(r.stopAt) > e.ttl/4:
			return r, true
		case r.status == http.StatusAccepted:
			continue
		case r.status == http.StatusConflict:
			e.release(fields{"request_id": id})
			id = newID()
		case r.status >= 300:
			e.release(fields{"request_id": id})
			log.Fatalf("cannot campaign: %s", r.text)
		}
		sleep(ctx, retryPause)
	}
	e.release(fields{"request_id": id})
	return reply{}, false
}

// keep renews the lease until the leader must stop or ctx is cancelled. It returns the reason.
func (e *election) keep(ctx context.Context, lease reply) string {
	pause := time.Until(lease.stopAt) / 3
	for !lease.Recalled {
		sleep(ctx, shorter(pause, time.Until(lease.stopAt)))
		if ctx.Err() != nil {
			return "resigning"
		}
		left := time.Until(lease.stopAt)
		if left <= 0 {
			return "the lease could not be renewed in time"
		}
		switch r := e.post(ctx, "renew", fields{"token": lease.Token}, shorter(e.requestTimeout(), left)); r.status {
		case http.StatusOK:
			lease, pause = r, time.Until(r.stopAt)/3
		case http.StatusConflict:
			return "the lease has ended or was revoked"
		default:
			pause = retryPause
		}
	}
	return "the lock was recalled"
}

// lead runs the work for one term. If the work has ended by itself, it returns the exit status and true.
func (e *election) lead(ctx context.Context, lease reply) (status int, finished bool) {
	term, end := context.WithCancel(ctx)
	stopped := make(chan struct{})
	log.Printf("leading with token %s", lease.Token)
	go func() {
		status = e.work(term, lease.Token)
		finished = term.Err() == nil
		end()
		close(stopped)
	}()
	reason := e.keep(term, lease)
	end()
	<-stopped // release only after the work has stopped
	log.Printf("stopped leading: %s", reason)
	e.release(fields{"token": lease.Token})
	return status, finished
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("election: ")
	ttlMs, err := strconv.Atoi(setting("LOCKD_TTL_MS", "10000"))
	if len(os.Args) < 4 || err != nil || ttlMs <= 0 {
		fmt.Fprintln(os.Stderr, "usage: [LOCKD_GATEWAYS=URL,...] [LOCKD_TTL_MS=N] election NAME VALUE COMMAND [ARGUMENT...]")
		os.Exit(64)
	}
	e := &election{
		name:     os.Args[1],
		value:    os.Args[2],
		command:  os.Args[3:],
		ttl:      time.Duration(ttlMs) * time.Millisecond,
		gateways: strings.Split(setting("LOCKD_GATEWAYS", "http://127.0.0.1:7680"), ","),
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for {
		lease, elected := e.campaign(ctx)
		if !elected {
			return
		}
		if status, finished := e.lead(ctx, lease); finished {
			os.Exit(status)
		}
	}
}

func setting(name, otherwise string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return otherwise
}

func newID() string {
	id := make([]byte, 16)
	if _, err := rand.Read(id); err != nil {
		log.Fatalf("cannot generate a request ID: %v", err)
	}
	return hex.EncodeToString(id)
}

func sleep(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}
