// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
)

// clientTLS reads the files that etcdctl's environment variables name. Without these variables, it returns nil.
func clientTLS() (*tls.Config, error) {
	if os.Getenv("ETCDCTL_CERT") == "" {
		return nil, nil
	}
	ca, err := os.ReadFile(os.Getenv("ETCDCTL_CACERT"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	certificate, err := tls.LoadX509KeyPair(os.Getenv("ETCDCTL_CERT"), os.Getenv("ETCDCTL_KEY"))
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}}, err
}
