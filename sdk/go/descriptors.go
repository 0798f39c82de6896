// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"fmt"
	"os"
	"strings"
)

// These shares of the descriptor limit are small, because connections stay open at each gateway that was used, and a
// window admits several times its size while requests are overdue.
var longPollsMax, windowSize = shareDescriptors()

func shareDescriptors() (longPolls, window int) {
	limit := 10240 // as on macOS; applies if the file cannot be read
	text, _ := os.ReadFile("/proc/self/limits")
	_, values, _ := strings.Cut(string(text), "Max open files")
	_, _ = fmt.Sscan(values, &limit)
	if limit < 1024 {
		return limit / 8, (limit + 31) / 32
	}
	return limit / 8, 32
}
