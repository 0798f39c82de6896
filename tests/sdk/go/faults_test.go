// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// runHolder returns the output of the program in holder/. For the outcome "renewed", the third renewal that arrives
// succeeds, which the holder sees as a recall. For "lost", none does.
func runHolder(t *testing.T, fault, outcome string) (string, error) {
	var renewals atomic.Int32
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close") // each request needs a descriptor
		switch {
		case r.URL.Path == "/lost/v1/lease/acquire":
			fmt.Fprint(w, `{"held":true,"token":"1","ttl_ms":500,"lease_ms":500}`)
		case r.URL.Path == "/renewed/v1/lease/acquire":
			fmt.Fprint(w, renewSoon)
		case r.URL.Path == "/renewed/v1/lease/renew" && renewals.Add(1) > 2:
			fmt.Fprint(w, recalled)
		default:
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer gateway.Close()
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	place, kind, _ := strings.Cut(fault, " ")
	program := filepath.Join(filepath.Dir(os.Args[0]), "holder")
	output, err := exec.CommandContext(ctx, program, gateway.URL+"/"+outcome, place, kind).CombinedOutput()
	return string(output), err
}

func TestFaultLeavesARenewalOrTheSignal(t *testing.T) {
	for _, fault := range []string{"hook panic", "hook exit", "hook block", "logger panic", "logger exit", "logger block",
		"transport exit", "transport block", "stderr", "descriptors"} {
		for outcome, want := range map[string]string{"renewed": "was recalled", "lost": "could not be renewed in time"} {
			fault, outcome, want := fault, outcome, want
			t.Run(fault+" "+outcome, func(t *testing.T) {
				t.Parallel()
				output, err := runHolder(t, fault, outcome)
				expectMatch(t, output, want)
				expectError(t, err, nil)
			})
		}
	}
}

func TestFaultEndsTheProcess(t *testing.T) {
	t.Parallel()
	for fault, want := range map[string]string{"panic": "panic: planted", "memory": "fatal error: .*memory",
		"threads": "failed to create new OS thread"} {
		output, err := runHolder(t, "transport "+fault, "renewed")
		expectMatch(t, output, want)
		expectEqual(t, err, "exit status 2")
	}
}
