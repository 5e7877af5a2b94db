package batch

// Patches: kept cells of a json column that change some members of the stored object.

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nyala/store/schema"
)

// PatchPrefix starts a kept cell that is a patch. The rest is a JSON
// object after its brace, whose keys are paths. Members that are null come first.
const PatchPrefix = "\r\t{"

// patchedBytesMax bounds what patches accumulate in one cell, like the size of a record.
const patchedBytesMax = 32 << 20

// OverflowKey marks a cell whose earlier members were dropped, because they exceeded that bound.
const OverflowKey = "#overflow"

// IsPatch reports whether row i patches the stored row's value in this column.
func (c *Column) IsPatch(i int) bool {
	return c.IsKept(i) && c.Type.Kind == schema.JSON && bytes.HasPrefix(c.Value(i).Bytes, []byte(PatchPrefix))
}

// AnyCasePrefix starts the path of a null that removes names in any case. The rest is in lower case.
// No other path has this escape.
const AnyCasePrefix = `\i`

// ApplyPatches returns a stored value after some patches, oldest first. A member of a patch replaces
// those at its path, below it, and above it unless they are objects. A null only removes them. The
// result is null if no member remains. A stored value that is not an object is kept under the empty path.
//
// Under SecondSemantics, a member also replaces the duplicates of its field, and its field within the
// objects above it. A value that no patch changes keeps its bytes.
func ApplyPatches(stored schema.Value, patches [][]byte, semantics Semantics) schema.Value {
	// Nulls come first in a patch, so one that ends with a null only removes members.
	adds := func(patch []byte) bool { return !bytes.HasSuffix(patch, []byte(":null}")) }
	changed := slices.ContainsFunc(patches, adds)
	if stored.Null && !changed {
		return stored
	}

	// A patch removes all that it replaces before it adds anything, or it could remove its own
	// members.
	members := Members(stored)
	for _, text := range patches {
		patch := Members(schema.Value{Bytes: text})
		paths := slices.Sorted(maps.Keys(patch))
		if semantics == FirstSemantics {
			removeWholeMembers(members, patch)
			changed = true
		} else if newPathSet(paths).removeFrom(members, "") {
			changed = true
		}
		for _, path := range paths {
			if string(patch[path]) != "null" {
				members[path] = patch[path]
			}
		}
	}
	if !changed {
		return stored
	}

	// Beyond the bound, the stored members are dropped and the patches start over. They then start
	// from null, so this recurses only once.
	patched := ObjectOf(members)
	if len(patched.Bytes) > patchedBytesMax && !stored.Null {
		return ApplyPatches(schema.Null, append([][]byte{[]byte(`{"` + OverflowKey + `":true}`)}, patches...), semantics)
	}
	return patched
}

// removeWholeMembers removes what a patch replaces under FirstSemantics.
func removeWholeMembers(members, patch map[string]json.RawMessage) {
	for _, path := range slices.Sorted(maps.Keys(members)) {
		for above := range PathsAbove(path) {
			if patch[above] != nil {
				delete(members, path)
			}
		}
	}
	for _, path := range slices.Sorted(maps.Keys(patch)) {
		delete(members, path)
		for above := range PathsAbove(path) {
			if old := members[above]; old != nil && old[0] != '{' {
				delete(members, above)
			}
		}
	}
}

// pathSet has true for the paths of a patch, and false for those that only lead to one.
type pathSet map[string]bool

func newPathSet(paths []string) pathSet {
	set := make(pathSet, len(paths))
	for _, path := range paths {
		set[path] = true
		for above := range PathsAbove(path) {
			if !set[above] {
				set[above] = false
			}
		}
	}
	return set
}

// find reports whether the patch replaces the entire value at a path, or else a part of it.
func (s pathSet) find(path string) (entire, part bool) {
	field := path
	if rest := strings.TrimRight(path, "0123456789"); rest != path && strings.HasSuffix(rest, "#") { // a duplicate, such as age#1
		field = rest[:len(rest)-1]
	}
	for _, path := range [...]string{path, field, AnyCasePrefix + strings.ToLower(field)} {
		replaced, listed := s[path]
		entire, part = entire || replaced, part || listed
		for above := range PathsAbove(path) {
			entire = entire || s[above]
		}
	}
	return entire, part
}

var nameEscapes = strings.NewReplacer(`\`, `\\`, ".", `\.`)

// removeFrom removes what the patch replaces, and reports whether there was any. members are those of
// the object at a path, or of the cell if that is empty.
func (s pathSet) removeFrom(members map[string]json.RawMessage, above string) (removed bool) {
	for _, name := range slices.Sorted(maps.Keys(members)) {
		path := name
		if above != "" {
			path = above + "." + nameEscapes.Replace(name)
		}
		entire, part := s.find(path)
		if !entire && !part {
			continue
		}
		var rest map[string]json.RawMessage
		if !entire {
			rest = objectIn(members[name])
		}
		if rest != nil {
			if changed := s.removeFrom(rest, path); !changed {
				continue
			}
		}
		members[name] = ObjectOf(rest).Bytes
		removed = true
		if len(rest) == 0 {
			delete(members, name)
		}
	}
	return removed
}

// objectIn returns the members of the object that a value is or has in a string, or nil.
func objectIn(value []byte) (members map[string]json.RawMessage) {
	var text string
	if value[0] == '"' && json.Unmarshal(value, &text) == nil {
		value = []byte(text)
	}
	if json.Unmarshal(value, &members) != nil {
		return nil
	}
	return members
}

// Members parses a cell whose keys are paths.
func Members(v schema.Value) map[string]json.RawMessage {
	members := map[string]json.RawMessage{}
	if !v.Null && (json.Unmarshal(v.Bytes, &members) != nil || members == nil) {
		return map[string]json.RawMessage{"": v.Bytes}
	}
	return members
}

// ObjectOf is the inverse of Members. It returns null if there are none.
func ObjectOf(members map[string]json.RawMessage) schema.Value {
	if len(members) == 0 {
		return schema.Null
	}
	text := []byte{'{'}
	for _, path := range slices.Sorted(maps.Keys(members)) {
		name, _ := json.Marshal(path) // a string cannot fail
		text = append(append(append(append(text, name...), ':'), members[path]...), ',')
	}
	text[len(text)-1] = '}'
	return schema.Value{Bytes: text}
}

// PathsAbove yields the paths of the values that enclose the one at a path, outermost first.
func PathsAbove(path string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		for i := 0; i < len(path); i++ {
			if path[i] == '\\' {
				i++
			} else if i > 0 && (path[i] == '.' || path[i] == '[') && !yield(path[:i]) {
				return
			}
		}
	}
}
