// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
)

// Test for these errors with errors.Is.
var (
	// ErrHeld means that a request that does not wait found the lock held, awaited or in a cooldown.
	ErrHeld = errors.New("lockd: the lock is not available")
	// ErrSkipped means that a request with Options.OncePer found the lock held, awaited or in a cooldown. It also matches
	// ErrHeld.
	ErrSkipped error = &specificError{"lockd: the job was skipped", ErrHeld}
	// ErrTimeout means that Options.Wait has passed without a grant.
	ErrTimeout = errors.New("lockd: the wait ended before the lock was granted")
	// ErrUnavailable means that no gateway served the request in time.
	ErrUnavailable = errors.New("lockd: no gateway served the request")
	// ErrRecalled means that an operator or Options.MaxHold asks the holder to release the lock, which is still valid.
	ErrRecalled = errors.New("lockd: the lock was recalled")
	// ErrLost means that the lease has ended or is about to end, so the lock must not be used.
	ErrLost = errors.New("lockd: the lock was lost")
	// ErrRevoked means that an operator or an access rule has revoked the lease. It also matches ErrLost.
	ErrRevoked error = &specificError{"lockd: the lock was revoked", ErrLost}
	// ErrReleased means that the holder has released the lease.
	ErrReleased = errors.New("lockd: the lease was released")
	// ErrClosed means that the client was closed.
	ErrClosed = errors.New("lockd: the client is closed")
)

// Error is an error response of a gateway or a proxy. Obtain it with errors.As.
type Error struct {
	// HTTPStatus is the status code of the response.
	HTTPStatus int `json:"-"`
	// Status is a status from lockd(3), such as "DENIED". It is empty if the response did not come from lockd-web.
	Status string `json:"status"`
	// Field is the field of the HTTP request that caused the error, if any.
	Field string `json:"field"`
	// Message describes the error.
	Message string `json:"message"`
}

// Error returns the message with the status.
func (e *Error) Error() string {
	if e.Status == "" {
		return fmt.Sprintf("%s (HTTP status %d)", e.Message, e.HTTPStatus)
	}
	return fmt.Sprintf("%s (%s)", e.Message, e.Status)
}

// A LockError names the lock that an error is about. Obtain it with errors.As, also in Config.OnError. A result that
// is one of the variables above or the context's error has none, so that it can be compared with ==.
type LockError struct {
	// Name is the name of the lock. With Options.MoreNames, it is the one that has failed.
	Name string
	// Unavailable means that the cause is an outage or a limit, and not another holder. The error then matches
	// ErrUnavailable, unless it is a loss, which must not be mistaken for an unconfirmed release.
	Unavailable bool

	err error
}

// Error returns the message.
func (e *LockError) Error() string { return fmt.Sprint(e.err) }

// Is supports errors.Is.
func (e *LockError) Is(target error) bool {
	return errors.Is(e.err, target) || target == ErrUnavailable && e.Unavailable && !errors.Is(e.err, ErrLost)
}

// Unwrap returns the cause, if there is one.
func (e *LockError) Unwrap() error { return errors.Unwrap(e.err) }

// about adds the lock's name to an error of this package.
func about(name string, err error) *LockError {
	return &LockError{Name: name, Unavailable: isOutage(err), err: err}
}

// resultAbout is for the result of a call, which programs may compare with ==.
func resultAbout(name string, err error) error {
	if err == ErrTimeout || err == ErrUnavailable {
		return err
	}
	return about(name, err)
}

func isOutage(err error) bool {
	var e *LockError
	return errors.Is(err, ErrUnavailable) || errors.As(err, &e) && e.Unavailable
}

var controls = regexp.MustCompile(`[\p{Cc}\x{61c}\x{200e}\x{200f}\x{2028}-\x{202e}\x{2066}-\x{2069}]`)

// printable limits the length of text from a peer, and escapes its controls.
func printable(text string) string {
	return controls.ReplaceAllStringFunc(fmt.Sprintf("%.2000s", text),
		func(control string) string { return fmt.Sprintf(`\u%04x`, []rune(control)[0]) })
}

// A peerError can quote a response or a certificate.
type peerError struct{ error }

func (e peerError) Error() string {
	text := printable(e.error.Error())
	if errors.As(e.error, &x509.UnknownAuthorityError{}) {
		text += "; set CAFile to the CA of the gateway's certificate"
	}
	return text
}

func (e peerError) Unwrap() error { return e.error }

// statusOf returns the lockd status in err, or "".
func statusOf(err error) string {
	var response *Error
	if errors.As(err, &response) {
		return response.Status
	}
	return ""
}

// specificError also matches a more general error.
type specificError struct {
	text    string
	general error
}

func (e *specificError) Error() string        { return e.text }
func (e *specificError) Is(target error) bool { return target == e.general }

// causedError matches both of its errors. Go 1.19 has no errors.Join.
type causedError struct{ kind, cause error }

func because(kind, cause error) error {
	if cause == nil {
		return kind
	}
	return &causedError{kind, cause}
}

func (e *causedError) Error() string        { return e.kind.Error() + ": " + e.cause.Error() }
func (e *causedError) Is(target error) bool { return errors.Is(e.kind, target) }
func (e *causedError) As(target any) bool {
	lock, ok := target.(**LockError)
	return ok && errors.As(e.kind, lock)
}
func (e *causedError) Unwrap() error { return e.cause }
