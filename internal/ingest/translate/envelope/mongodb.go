package envelope

// MongoDB's description of an update, its keys and its timestamps.

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// edit sets the value at a path in a document.
type edit struct {
	path  []string
	value []byte
}

// patch returns the partial row for an updateDescription. A merge replaces entire columns, so it fails
// if the update changes only a part of one.
func (t *translator) patch(update Object) (row Object, ok bool) {
	var edits []edit
	set := parse(objectIn(update.get("updatedFields"), standardized))
	for _, name := range Elements(update.get("removedFields")) {
		set = append(set, Member{Content(name), null})
	}
	for _, array := range Elements(update.get("truncatedArrays")) {
		set = append(set, Member{slices.Concat(Content(parse(array).get("field")), []byte(".0")), null}) // like a change of an element
	}
	for _, m := range set {
		path, at := strings.Split(string(m.Name), "."), &t.tree
		for i := 0; i < len(path)-1 && at != nil; i++ {
			literal := at.Inside[strings.Join(path[i:], ".")] != nil // a name with a dot is written in the same way
			at = at.Inside[path[i]]
			if literal || (at != nil && at.Columns != nil) || (at == nil && t.keepsUnknown) {
				at = nil
				if !t.options.Dropped(path) {
					return nil, false
				}
			}
		}
		if at != nil {
			edits = append(edits, edit{path, m.Value})
		}
	}
	slices.SortStableFunc(edits, func(a, b edit) int { return slices.Compare(a.path, b.path) })
	row, ok = nest(edits, &t.tree)
	return row, ok && set != nil
}

// nest returns the object with sorted edits, whose paths lead through the fields of tree.
func nest(edits []edit, tree *decode.PathTree) (o Object, ok bool) {
	for o = (Object{}); len(edits) > 0; {
		name, value := edits[0].path[0], edits[0].value
		var below []edit
		for ; len(edits) > 0 && edits[0].path[0] == name && len(edits[0].path) > 1; edits = edits[1:] {
			below = append(below, edit{edits[0].path[1:], edits[0].value})
		}
		if below != nil {
			var inner Object
			inner, ok = nest(below, tree.Inside[name])
			value = appendObject(nil, inner)
		} else {
			edits = edits[1:]
			value, ok = replacing(value, tree.Inside[name], false)
		}
		o = append(o, Member{[]byte(name), value})
		if !ok {
			return nil, false
		}
	}
	return o, true
}

// replacing adds a null to an object for each field with a column that it lacks, which a merge would
// otherwise keep. It fails if a column holds the object, and would get these nulls too.
func replacing(value []byte, tree *decode.PathTree, held bool) (_ []byte, ok bool) {
	o := parse(value)
	if tree == nil || tree.Inside == nil || (o == nil && value[0] != '[') {
		return value, true
	} else if o == nil { // the decoder reads [] as an empty object
		return value, len(Elements(value)) > 0
	}
	held = held || tree.Columns != nil
	for _, name := range slices.Sorted(maps.Keys(tree.Inside)) {
		if i := o.index(name); i < 0 {
			o, ok = append(o, Member{[]byte(name), null}), !held
		} else {
			o[i].Value, ok = replacing(o[i].Value, tree.Inside[name], held)
		}
		if !ok {
			return nil, false
		}
	}
	if held {
		return value, true
	}
	return appendObject(nil, o), true
}

// changesType reports whether a column would read a number as text, or text as a number.
func changesType(v []byte, column schema.Type) bool {
	if column.Kind == schema.String {
		o := parse(v)
		return decode.IsNumber(v) || (v[0] == '{' && len(o) == 1 && bytes.HasPrefix(o[0].Name, []byte("$number")))
	}
	return v[0] == '"' && column.Kind >= schema.Int8 && column.Kind <= schema.Decimal
}

// ordinal converts a BSON timestamp, such as clusterTime, to a number in the same order: its seconds
// times 1e9, plus its counter. It returns any other value unchanged.
func ordinal(v []byte) []byte {
	if !bytes.Contains(v, []byte("$timestamp")) {
		return v
	}
	parts := parse(parse(v).get("$timestamp"))
	seconds, ok := decode.ParseWhole(parts.get("t"))
	counter, ok2 := decode.ParseWhole(parts.get("i"))
	if !ok || !ok2 || uint64(seconds) >= 1<<32 || uint64(counter) >= 1e9 {
		return v
	}
	return strconv.AppendInt(nil, seconds*1e9+counter, 10)
}

// lookupFoundNothing reports whether updateLookup found an update's document deleted, so that its
// delete follows. An event with a schema has a null document even without a lookup, and its key is text.
func (t *translator) lookupFoundNothing(event Object) bool {
	return !t.history && event.index(t.Row) >= 0 && bytes.HasPrefix(event.At(t.Key), []byte("{"))
}

var stringOrNamedNumber = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN|-?Infinity`)

// standardized is validated, but it rewrites the bare NaN and Infinity of MongoDB's default formatter
// as extended JSON.
func standardized(text []byte) []byte {
	valid := validated(text)
	if valid != nil || !(bytes.Contains(text, []byte("NaN")) || bytes.Contains(text, []byte("Infinity"))) {
		return valid
	}
	return validated(stringOrNamedNumber.ReplaceAllFunc(text, func(token []byte) []byte {
		if token[0] == '"' {
			return token
		}
		return fmt.Appendf(nil, `{"$numberDouble":"%s"}`, token)
	}))
}
