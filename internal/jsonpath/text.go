package jsonpath

// The text of a JSON string.

import (
	"bytes"
	"encoding/json"
)

// Text returns a JSON string without its quotes, and with its escapes decoded. The result aliases
// raw unless there are escapes. ok is false if raw is not a string, or has space around it.
func Text(raw []byte) (text []byte, ok bool) {
	if len(raw) < 2 || raw[0] != '"' || raw[len(raw)-1] != '"' {
		return nil, false
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1], true
	}
	var decoded string
	err := json.Unmarshal(raw, &decoded)
	return []byte(decoded), err == nil
}
