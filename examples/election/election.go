// SPDX-License-Identifier: Apache-2.0

// Leader election with the Go package, for Go 1.19 or later. See README.md.
//
//	go build election.go && ./election NAME VALUE COMMAND [ARGUMENT...]
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"lockd"
)

const usage = "usage: [LOCKD_GATEWAYS=URL,...] [LOCKD_TTL_MS=N] election NAME VALUE COMMAND [ARGUMENT...]"

// The watchdog kills the command's process group when its input ends, so it works even if this program gets SIGKILL.
const watchdogScript = `read -r group || exit; read -r _; kill -KILL "-$group" 2>/dev/null`

func main() {
	log.SetFlags(0)
	log.SetPrefix("election: ")
	ttlMs, err := strconv.Atoi(setting("LOCKD_TTL_MS", "10000"))
	if len(os.Args) < 4 || err != nil || ttlMs <= 0 {
		fmt.Fprintln(os.Stderr, usage)
		os.Exit(64)
	}
	client, err := lockd.New(lockd.Config{
		Gateways:    strings.Split(setting("LOCKD_GATEWAYS", "http://127.0.0.1:7680"), ","),
		BearerToken: os.Getenv("LOCKD_BEARER_TOKEN"),
		OnError:     func(err error) { log.Print(err) },
	})
	if err != nil {
		log.Fatal(err)
	}
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) { // by nohup
		signals = append(signals, syscall.SIGHUP)
	}
	shutdown, _ := signal.NotifyContext(context.Background(), signals...)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTSTP) // Ctrl-Z would stop the renewals, but not the command

	var status int
	options := &lockd.Options{TTL: time.Duration(ttlMs) * time.Millisecond, Value: os.Args[2]}
	err = client.Lead(shutdown, os.Args[1], options, func(ctx context.Context, lease *lockd.Lease) (err error) {
		log.Printf("leading with token %d", lease.Token())
		status, err = work(ctx, lease)
		log.Printf("stopped leading: %s", reason(lockd.Cause(ctx)))
		return err
	})
	client.Close()
	if errors.Is(err, context.Canceled) {
		return
	}
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(status)
}

// work is the leader's work: replace this function. It must pass the token to every resource that it changes, and
// return promptly after ctx is cancelled. It returns an exit status.
func work(ctx context.Context, lease *lockd.Lease) (int, error) {
	watchdog := exec.Command("/bin/sh", "-c", watchdogScript)
	watchdog.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	lifeline, err := watchdog.StdinPipe()
	if err == nil {
		err = watchdog.Start()
	}
	if err != nil {
		return 0, err
	}
	defer watchdog.Wait()
	defer watchdog.Process.Kill()

	command := exec.CommandContext(ctx, os.Args[3], os.Args[4:]...)
	command.Env = append(os.Environ(), "LOCKD_LOCK="+lease.Name(), fmt.Sprint("LOCKD_TOKEN=", lease.Token()))
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, os.Stdout, os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := command.Start(); err != nil {
		return 0, err
	}
	fmt.Fprintln(lifeline, command.Process.Pid)
	command.Wait()
	syscall.Kill(-command.Process.Pid, syscall.SIGKILL) // its descendants
	if status := command.ProcessState.ExitCode(); status >= 0 {
		return status, nil
	}
	return 1, nil
}

func reason(cause error) string {
	switch {
	case errors.Is(cause, lockd.ErrRecalled):
		return "the lock was recalled"
	case errors.Is(cause, lockd.ErrRevoked), errors.As(cause, new(*lockd.Error)):
		return "the lease has ended or was revoked"
	case errors.Is(cause, lockd.ErrLost):
		return "the lease could not be renewed in time"
	}
	return "resigning"
}

func setting(name, otherwise string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return otherwise
}
