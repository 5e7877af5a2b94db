package decode

// Descriptions of values, for the messages of bad records.

import "fmt"

// DescribeJSON describes the token at i: its kind and size, never its content.
func DescribeJSON(s []byte, i int) string {
	if i >= len(s) {
		return "the end"
	}
	switch c := s[i]; {
	case c == '"':
		raw, _, _, fault := RawString(s, i)
		if fault != "" {
			return "a malformed string"
		}
		return fmt.Sprintf("a string of %d bytes", len(raw))
	case c == '-' || c >= '0' && c <= '9':
		next, fault := SkipValue(s, i, 0)
		if fault != "" {
			return "a malformed number"
		}
		return fmt.Sprintf("a number of %d characters", next-i)
	case c == '{':
		return "an object"
	case c == '[':
		return "an array"
	}
	switch n := LiteralLength(s, i); {
	case n == 5 || n == 4 && s[i] == 't':
		return "a bool"
	case n == 4:
		return "null"
	}
	return "no value"
}
