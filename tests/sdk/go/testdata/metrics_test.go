// SPDX-License-Identifier: Apache-2.0

// go.sh runs this test with the README's wrapper.
package locks

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"lockd"
)

func TestOutcomes(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }))
	defer down.Close()
	run := func(urls, kind string, wait time.Duration, work func() error) error {
		client, err := lockd.New(lockd.Config{Gateways: strings.Split(urls, ","),
			BearerToken: os.Getenv("LOCKD_BEARER_TOKEN")})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		return WithLock(context.Background(), client, kind, "measured", &lockd.Options{TTL: time.Hour, Wait: wait},
			func(context.Context, *lockd.Lease) error { return work() })
	}
	up := os.Getenv("LOCKD_GATEWAYS")
	if err := run(up, "a", 0, func() error { return run(up, "b", time.Millisecond, nil) }); err != lockd.ErrTimeout {
		t.Error(err)
	}
	t.Log(run(down.URL, "c", time.Millisecond, nil))
	t.Log(run(up, "d", 0, func() error {
		t.Log(exec.Command(os.Getenv("TEST_LOCKCTL"), "revoke", "--now", "measured").Run())
		return io.EOF
	}))

	families, _ := prometheus.DefaultGatherer.Gather()
	got := ""
	for _, family := range families {
		for _, m := range family.Metric {
			if strings.HasPrefix(family.GetName(), "lock_") && m.Summary.GetSampleSum() > 0 {
				got += fmt.Sprintf("%s %s %s %d, ", family.GetName()[5:9], m.Label[0].GetValue(), m.Label[1].GetValue(),
					m.Summary.GetSampleCount())
			}
		}
	}
	if got != "hold a released 1, hold d lost 1, wait a acquired 1, wait b taken 1, wait c unavailable 1, wait d acquired 1, " {
		t.Fatal(got)
	}
}
