package batch

// Patches: kept cells of a json column that change some members of the stored object.

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"nyala/store/schema"
)

// PatchPrefix starts a kept cell that is a patch, which needs data format 7. The rest is a JSON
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

// Patched returns a stored value after some patches, oldest first. A member of a patch replaces those
// at its path, below it, and above it unless they are objects. A null only removes them. The result
// is null if no member remains. A stored value that is not an object is kept under the empty path.
func Patched(stored schema.Value, patches [][]byte) schema.Value {
	adds := func(patch []byte) bool { return !bytes.HasSuffix(patch, []byte(":null}")) }
	if stored.Null && !slices.ContainsFunc(patches, adds) {
		return stored
	}
	members := Members(stored)
	for _, text := range patches {
		patch := Members(schema.Value{Bytes: text})
		for path := range members {
			for above := range PathsAbove(path) {
				if patch[above] != nil {
					delete(members, path)
				}
			}
		}
		for path, value := range patch {
			for above := range PathsAbove(path) {
				if old := members[above]; old != nil && old[0] != '{' && patch[above] == nil {
					delete(members, above)
				}
			}
			members[path] = value
			if string(value) == "null" {
				delete(members, path)
			}
		}
	}
	v := ObjectOf(members)
	if len(v.Bytes) > patchedBytesMax && !stored.Null {
		return Patched(schema.Null, append([][]byte{[]byte(`{"` + OverflowKey + `":true}`)}, patches...))
	}
	return v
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
