// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	fileBytesMax  = 4 << 20
	tokenBytesMax = 16 << 10
)

// credentials are what an attempt presents and trusts. They do not change once requests can see them.
type credentials struct {
	bearerToken  string
	tokenNumber  int // counts the changes of the token
	tls          *tls.Config
	migrationEnd time.Duration // 0 unless an attempt may get a connection with earlier TLS files
}

// A source is the file of the token, that of the CAs, or those of the certificate and its key.
type source struct {
	option string
	paths  []string
	parse  func(texts [][]byte, into *credentials) error // changes nothing if it fails

	loaded       []byte        // the last good contents
	failingSince time.Duration // or never
	isReported   bool
}

// sourcesOf requires config.TLS to be set.
func sourcesOf(config Config) ([]*source, error) {
	switch {
	case config.BearerTokenFile != "" && config.BearerToken != "":
		return nil, errors.New("BearerTokenFile excludes BearerToken; set only one")
	case config.CAFile != "" && config.TLS.RootCAs != nil:
		return nil, errors.New("CAFile excludes TLS.RootCAs; set only one")
	case (config.CertFile == "") != (config.KeyFile == ""):
		return nil, errors.New("CertFile and KeyFile need each other; set both")
	case config.CertFile != "" && (len(config.TLS.Certificates) > 0 || config.TLS.GetClientCertificate != nil):
		return nil, errors.New("CertFile excludes a client certificate in TLS; set only one")
	}
	var sources []*source
	for _, s := range []*source{
		{option: "BearerTokenFile", paths: []string{config.BearerTokenFile}, parse: parseToken},
		{option: "CAFile", paths: []string{config.CAFile}, parse: parseCAs},
		{option: "CertFile and KeyFile", paths: []string{config.CertFile, config.KeyFile}, parse: parsePair},
	} {
		if s.paths[0] == "" {
			continue
		}
		for i, path := range s.paths { // the program may change its directory
			if absolute, err := filepath.Abs(path); err == nil {
				s.paths[i] = absolute
			}
		}
		s.failingSince = never
		sources = append(sources, s)
	}
	return sources, nil
}

// load applies the files if their contents have changed.
func (s *source) load(into *credentials) (err error) {
	texts := make([][]byte, len(s.paths))
	for i := 0; i < len(texts) && err == nil; i++ {
		texts[i], err = readText(s.paths[i])
	}
	contents := bytes.Join(texts, []byte{0})
	if err == nil && !bytes.Equal(contents, s.loaded) {
		err = s.parse(texts, into)
	}
	if err != nil {
		return fmt.Errorf("cannot use %s (%s): %w", s.option, strings.Join(s.paths, ", "), err)
	}
	s.loaded = contents
	return nil
}

func readText(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w; check the path and its permissions", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, fileBytesMax+1))
	if err != nil {
		return nil, fmt.Errorf("%w; check the path", err)
	}
	if len(text) > fileBytesMax {
		return nil, errors.New("the file exceeds 4 MiB; check the path")
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("the file contains a NUL byte; expected UTF-8 text")
	}
	if text = bytes.Trim(bytes.ReplaceAll(text, []byte("\ufeff"), nil), " \t\r\n"); len(text) == 0 {
		return nil, errors.New("the file is empty; check the program that writes it")
	}
	return text, nil
}

func parseToken(texts [][]byte, into *credentials) error {
	token := string(texts[0])
	if len(token) > tokenBytesMax || strings.IndexFunc(token, func(r rune) bool { return r < '!' || r > '~' }) >= 0 {
		return errors.New("expected UTF-8 text with one token of at most 16 KiB, " +
			"in printable ASCII and without the word Bearer")
	}
	into.bearerToken, into.tokenNumber = token, into.tokenNumber+1
	return nil
}

func hasControl(token string) bool {
	return strings.IndexFunc(token, func(r rune) bool { return r < ' ' || r == 0x7f }) >= 0
}

var errNotPEM = errors.New("the certificates are incomplete or in another format; supply them as PEM")

func parseCAs(texts [][]byte, into *credentials) error {
	roots := x509.NewCertPool()
	if !isCompletePEM(texts[0]) || !roots.AppendCertsFromPEM(texts[0]) {
		return errNotPEM
	}
	into.changeTLS().RootCAs = roots
	return nil
}

func parsePair(texts [][]byte, into *credentials) error {
	if !isCompletePEM(texts[0]) {
		return errNotPEM
	}
	pair, err := tls.X509KeyPair(texts[0], texts[1])
	if err != nil {
		return fmt.Errorf("%w; supply a certificate and its unencrypted key as PEM", err)
	}
	// With Certificates, the client would connect anonymously to a gateway that does not list the issuer.
	into.changeTLS().GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &pair, nil
	}
	return nil
}

// isCompletePEM detects a truncated bundle or chain, whose first certificates the standard library would accept.
func isCompletePEM(text []byte) bool {
	blocks := 0
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		blocks++
	}
	return blocks == bytes.Count(text, []byte("-----BEGIN"))
}

func (c *credentials) changeTLS() *tls.Config {
	c.tls = c.tls.Clone()
	c.tls.ClientSessionCache = nil // a resumed session would keep the previous certificates
	return c.tls
}
