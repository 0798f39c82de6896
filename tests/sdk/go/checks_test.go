// SPDX-License-Identifier: Apache-2.0

// Package tests checks what is particular to the Go package, through its public interface. go.sh runs it.
package tests

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"

	"lockd"
)

var background = context.Background()

func newClient(t *testing.T, config lockd.Config) *lockd.Client {
	t.Helper()
	client, err := lockd.New(config)
	expectError(t, err, nil)
	t.Cleanup(func() { client.Close() })
	return client
}

func acquire(t *testing.T, client *lockd.Client, name string, options *lockd.Options) *lockd.Lease {
	t.Helper()
	lease, err := client.Acquire(background, name, options)
	expectError(t, err, nil)
	return lease
}

func expectError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("the error is %v, not %v", got, want)
	}
}

func expectResponse(t *testing.T, err error, httpStatus int) *lockd.Error {
	t.Helper()
	var response *lockd.Error
	if !errors.As(err, &response) || response.HTTPStatus != httpStatus {
		t.Fatalf("the error is %v, not a response with status %d", err, httpStatus)
	}
	return response
}

func expectEqual(t *testing.T, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %v, not %v", got, want)
	}
}

func expectMatch(t *testing.T, text, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		t.Fatalf("%q does not match %s", text, pattern)
	}
}
