// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"encoding/json"
	"strconv"
	"strings"
)

// fields are the members of a request's JSON object. There is at least one, and no key needs escaping.
type fields map[string]any

// line returns the request as a line of a batch.
func (r request) line() []byte {
	text := append(make([]byte, 0, 160), `{"action":"`...)
	text = append(append(text, strings.TrimPrefix(r.path, "lease/")...), `","body":`...)
	return append(r.appendBody(text), "}\n"...)
}

// appendBody encodes the fields one by one, because json.Marshal would copy and sort a map.
func (r request) appendBody(text []byte) []byte {
	separator := byte('{')
	for key, value := range r.fields {
		text = appendValue(append(append(append(text, separator, '"'), key...), `":`...), value)
		separator = ','
	}
	if r.path == pathAcquire {
		text = strconv.AppendInt(append(text, `,"wait_ms":`...), milliseconds(r.wait), 10)
	}
	return append(text, '}')
}

func appendValue(text []byte, value any) []byte {
	if s, ok := value.(string); ok && strings.IndexFunc(s, needsEscape) < 0 {
		return append(append(append(text, '"'), s...), '"')
	}
	encoded, isEncoded := value.(json.RawMessage)
	if !isEncoded {
		encoded, _ = json.Marshal(value) // cannot fail for strings, integers and booleans
	}
	return append(text, encoded...)
}

func needsEscape(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }
