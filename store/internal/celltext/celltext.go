// Package celltext reads and writes the JSON of cell versions, {"cells":{...},"deleted":{...}}, without
// reflection. It writes the same bytes as encoding/json, and reads only the usual ones among those.
package celltext

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Member is one name and its version.
type Member struct {
	Name    string
	Version int64
	Text    string // its JSON; Append omits a member without any
}

// Parse returns the members in ascending order. It reports false for any other order, for white space,
// for escapes other than that of a backslash, and for the lowest int64.
func Parse(text string) (cells, deleted []Member, ok bool) {
	rest, ok := strings.CutPrefix(text, "{")
	before := `"deleted":{`
	if after, found := strings.CutPrefix(rest, `"cells":{`); found {
		cells, rest = parseMembers(after)
		before = `,"deleted":{`
	}
	if after, found := strings.CutPrefix(rest, before); found {
		deleted, rest = parseMembers(after)
	}
	if !ok || rest != "}" || !utf8.ValidString(text) {
		return nil, nil, false
	}
	return cells, deleted, true
}

// parseMembers reads an object from its first member on. rest is empty if that fails.
func parseMembers(text string) (members []Member, rest string) {
	members = make([]Member, 0, strings.Count(text, ",")+1)
	for {
		name, colon := parseName(text)
		if colon == 0 || (len(members) > 0 && name <= members[len(members)-1].Name) {
			return nil, ""
		}
		version, end := parseVersion(text, colon+1)
		if end == 0 || (text[end] != ',' && text[end] != '}') {
			return nil, ""
		}
		members = append(members, Member{Name: name, Version: version, Text: text[:end]})
		if text[end] == '}' {
			return members, text[end+1:]
		}
		text = text[end+1:]
	}
}

// parseName returns a name and the position of the colon after it, or 0.
func parseName(text string) (name string, colon int) {
	end := 1
	escaped := false
	for ; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' && strings.HasPrefix(text[end:], `\\`) {
			end++
			escaped = true
		} else if text[end] == '\\' || text[end] < ' ' {
			return "", 0
		}
	}
	if end+1 >= len(text) || text[0] != '"' || text[end+1] != ':' {
		return "", 0
	}
	if escaped {
		return strings.ReplaceAll(text[1:end], `\\`, `\`), end + 1
	}
	return text[1:end], end + 1
}

// digitsMax is the length of the highest int64. Such a number fits a uint64.
const digitsMax = 19

// parseVersion returns the integer at a position and the position of the byte after it, or 0.
func parseVersion(text string, at int) (version int64, end int) {
	sign := int64(1)
	if strings.HasPrefix(text[at:], "-") {
		sign = -1
		at++
	}
	for end = at; end < len(text) && text[end]-'0' <= 9; end++ {
		version = 10*version + int64(text[end]-'0')
	}
	digits := end - at
	leadingZero := digits > 1 && text[at] == '0'
	if digits == 0 || digits > digitsMax || version < 0 || leadingZero || end == len(text) {
		return 0, 0
	}
	return sign * version, end
}

// Append appends the JSON. The cells are those of the map and the ascending members, whose names differ.
func Append(dst []byte, members []Member, cells, deleted map[string]int64) []byte {
	dst = appendObject(append(dst, '{'), `"cells":{`, members, cells)
	dst = appendObject(dst, `"deleted":{`, nil, deleted)
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, '}')
}

// appendObject appends an object and a comma, unless it has no members.
func appendObject(dst []byte, start string, members []Member, versions map[string]int64) []byte {
	b := append(dst, start...)
	names := SortedNames(versions)
	for len(members)+len(names) > 0 {
		if len(members) == 0 || (len(names) > 0 && names[0] < members[0].Name) {
			b = append(appendName(b, names[0]), ':')
			b = append(strconv.AppendInt(b, versions[names[0]], 10), ',')
			names = names[1:]
			continue
		}
		if members[0].Text != "" {
			b = append(append(b, members[0].Text...), ',')
		}
		members = members[1:]
	}
	if len(b) == len(dst)+len(start) {
		return dst
	}
	return append(b[:len(b)-1], "},"...)
}

func appendName(dst []byte, name string) []byte {
	for _, c := range []byte(name) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			quoted, _ := json.Marshal(name) // a string cannot fail
			return append(dst, quoted...)
		}
	}
	return append(append(append(dst, '"'), name...), '"')
}

// SortedNames returns the keys in ascending order.
func SortedNames(versions map[string]int64) []string {
	if len(versions) == 0 {
		return nil
	}
	names := make([]string, 0, len(versions))
	//nyala:allow order they are sorted below
	for name := range versions {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
