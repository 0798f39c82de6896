// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// defaultLabel has the form by which `lockctl why` recognizes a process. It fits the limit of 256 bytes.
var defaultLabel = func() string {
	program := "go"
	if len(os.Args) > 0 {
		program = filepath.Base(os.Args[0])
	}
	host, _ := os.Hostname()
	return fmt.Sprintf("%.40s (pid %d on %.64s)", regexp.MustCompile(`[\pC\x{FFFD}]`).ReplaceAllString(program, "_"),
		os.Getpid(), regexp.MustCompile(`[^\w.-]|^$`).ReplaceAllString(host, "_"))
}()
