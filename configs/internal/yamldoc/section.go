package yamldoc

// Section, a mapping with known and unique keys, and the reading of its values.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/offsets/assert"
)

// Section is one mapping in the file, with known and unique keys. It may also represent an absent
// mapping, in which every key is absent.
type Section struct {
	reader     *Reader
	Path       string // as in Schema.Keys
	Label      string // name in messages
	At         Position
	values     map[string]*Node
	Present    bool            // present in the file, and a mapping
	misspelled map[string]bool // keys not to report as missing, because a misspelling of them was reported
	complete   bool            // every key was readable
}

// ReadSection reads the keys of a mapping. A nil node is an absent section. It reports all errors
// in the mapping itself: a wrong type, unknown keys and duplicate keys.
func (r *Reader) ReadSection(n *Node, path, label string, at Position) *Section {
	s := &Section{reader: r, Path: path, Label: label, At: at, values: map[string]*Node{}, misspelled: map[string]bool{}, complete: true}
	if n == nil {
		return s
	}
	s.At = n.At
	if n.Kind != KindMapping {
		r.WrongKind(n, label, "a mapping")
		return s
	}
	s.Present = true
	s.complete = !slices.ContainsFunc(n.Entries, func(e Entry) bool { return e.Key.Kind == KindRejected })
	for _, e := range r.Unique(n, label, "key") {
		name := e.Key.Text
		if !slices.Contains(r.schema.Keys[path], name) {
			if len(r.Errors) > maxErrors { // it would not be shown, and a suggestion is costly
				continue
			}
			p, intended := r.schema.unknownKey(path, name, presentKeys(n))
			s.redactUnknown(e, intended)
			r.Report(e.Key.At, label, p)
			s.misspelled[intended] = true
			continue
		}
		s.values[name] = e.Value
	}
	return s
}

// presentKeys returns the keys that a mapping already has, which are poor suggestions for another
// key.
func presentKeys(n *Node) []string {
	var names []string
	for _, e := range n.Entries {
		names = append(names, e.Key.Text)
	}
	return names
}

// unknownKey returns the error for an unknown key, and the key that was probably intended, or "".
func (s *Schema) unknownKey(path, name string, present []string) (p Problem, intended string) {
	p.Message = "unknown key " + Quote(name)
	if key, _, found := strings.Cut(name, ":"); found && slices.Contains(s.Keys[path], key) {
		p.Hint = "a colon needs a space after it"
		return p, key
	}
	var missing []string
	for _, key := range s.Keys[path] {
		if !slices.Contains(present, key) {
			missing = append(missing, key)
		}
	}
	intended = Nearest(name, missing)
	if intended != "" {
		p.Hint = DidYouMean(intended)
		return p, intended
	}
	if section := s.Owner(name); section != "" {
		p.Hint = "this key belongs in " + section
	} else if hint := Suggest(name, s.Keys[path]); hint != "" {
		p.Hint = hint
	} else {
		p.Hint = "the keys here are " + Enumerate(s.Keys[path], "and")
	}
	return p, ""
}

// Object returns the name that messages use for a key of the section.
func (s *Section) Object(key string) string {
	if s.Label == "" {
		return key
	}
	return s.Label + ": " + key
}

// Node returns the node of a key, or nil.
func (s *Section) Node(key string) *Node {
	assert.That(slices.Contains(s.reader.schema.Keys[s.Path], key), "yamldoc: key %s is not in the table of keys", JoinPath(s.Path, key))
	return s.values[key]
}

func (s *Section) isSecret(key string) bool { return s.reader.schema.Secrets[JoinPath(s.Path, key)] }

// want describes the expected value of a key that got a list, a mapping or nothing.
func (s *Section) want(key string) string {
	if want := s.reader.schema.Wants[JoinPath(s.Path, key)]; want != "" {
		return want
	}
	return "a single value"
}

// Setting is the parsed value of a key in a section.
type Setting[T any] struct {
	Value   T
	At      Position // of the value, or of the section if the key is absent
	Present bool     // the key is present, valid or not
	OK      bool     // the value is usable: valid, or the default
}

// Optional reads a key that may be omitted.
func Optional[T any](s *Section, key string, fallback T, parse func(Value) (T, error)) Setting[T] {
	n := s.Node(key)
	found := Setting[T]{Value: fallback, At: s.At, OK: true}
	if n != nil {
		found.At, found.Present = n.At, true
		v, ok := s.reader.Scalar(n, s.Object(key), s.want(key), s.isSecret(key))
		if ok {
			found.Value, ok = ParseValue(s.reader, v, s.Object(key), parse)
		}
		found.OK = ok
	}
	if v, overridden := s.reader.Overrides[JoinPath(s.Path, key)]; overridden {
		found.At, found.Present = v.At, true
		found.Value, found.OK = ParseValue(s.reader, v, s.Object(key), parse)
	}
	if !found.OK {
		found.Value = fallback
	}
	return found
}

// Required reads a mandatory key. why is the hint that follows "KEY is missing".
func Required[T any](s *Section, key, why string, parse func(Value) (T, error)) Setting[T] {
	var zero T
	found := Optional(s, key, zero, parse)
	if !found.Present {
		found.OK = false
		s.ReportMissing(key, why)
	}
	return found
}

// ReportMissing reports an absent key at the position of its section. It reports nothing if the
// section is absent or of the wrong type, or if the key was misspelled, because those were already
// reported.
func (s *Section) ReportMissing(key, why string) {
	if s.Present && s.complete && !s.misspelled[key] {
		s.reader.Report(s.At, s.Label, Problem{key + " is missing", why})
		if all := s.reader.Errors; len(all) <= maxErrors {
			all[len(all)-1].Missing = key
		}
	}
}

// Elements returns the elements of a list, or nil. ok is false if the list is absent or an error
// was reported.
func (s *Section) Elements(key string) (items []*Node, ok bool) {
	n := s.Node(key)
	if n == nil {
		return nil, false
	}
	if n.Kind != KindList {
		if n.Kind <= KindBool && !s.isSecret(key) {
			s.reader.Report(n.At, s.Object(key),
				Problem{Got(Value{Text: n.Text, Kind: n.Kind}, s.want(key)).Message, s.bracketHint(key, n)})
			return nil, false
		}
		s.reader.WrongKind(n, s.Object(key), s.want(key))
		return nil, false
	}
	return n.Items, true
}

// bracketHint shows how to write a single scalar as a list.
func (s *Section) bracketHint(key string, n *Node) string {
	if len(n.Text) == 0 || len(n.Text) > 40 || strings.ContainsAny(n.Text, "[]{}\n") || TruncateSecret(n.Text) != n.Text {
		return ""
	}
	return fmt.Sprintf("write %s: [%s]", key, n.Text)
}

// List reads a list of scalars with parse. Invalid elements are omitted and set ok to false.
func List[T comparable](s *Section, key string, parse func(Value) (T, error)) (found []Located[T], ok bool) {
	items, ok := s.Elements(key)
	seen := map[T]int{}
	for _, n := range items {
		v, good := s.reader.Scalar(n, s.Object(key), "a single value", false)
		if !good {
			ok = false
			continue
		}
		element, good := ParseValue(s.reader, v, s.Object(key), parse)
		if !good {
			ok = false
			continue
		}
		if line, duplicate := seen[element]; duplicate {
			s.reader.Report(n.At, s.Object(key), Problem{fmt.Sprintf("%s is given twice%s", v, FirstOnLine(line, n.At)), ""})
			ok = false
			continue
		}
		seen[element] = n.At.Line
		found = append(found, Located[T]{element, n.At})
	}
	return found, ok
}

// Values strips the positions.
func Values[T any](found []Located[T]) []T {
	var plain []T
	for _, l := range found {
		plain = append(plain, l.Value)
	}
	return plain
}

// Pairs reads a mapping from names to scalars.
func (s *Section) Pairs(key string) (found []Pair) {
	for _, e := range s.Entries(key) {
		object := fmt.Sprintf("%s of %s", s.Object(key), e.Key.Text)
		if v, ok := s.reader.Scalar(e.Value, object, "a single value", false); ok {
			found = append(found, Pair{Name: e.Key.Text, At: e.Key.At, Value: v, Object: object})
		}
	}
	return found
}

// Pair is a name with its value.
type Pair struct {
	Name   string
	At     Position // of the name
	Value  Value
	Object string // name in messages
}

// Peek returns the text of a key in a mapping that has not been read yet, or fallback. Messages use
// it to name the mapping.
func Peek(n *Node, key, fallback string) string {
	for _, e := range n.Entries {
		if e.Key.Text == key && e.Value.Kind <= KindBool && e.Value.Text != "" && len(e.Value.Text) <= maxQuoted &&
			!strings.ContainsAny(e.Value.Text, "\n") {
			return e.Value.Text
		}
	}
	return fallback
}

// Entries returns the entries of a mapping whose keys are columns.
func (s *Section) Entries(key string) []Entry {
	n := s.Node(key)
	if n == nil {
		return nil
	}
	if n.Kind != KindMapping {
		s.reader.WrongKind(n, s.Object(key), s.want(key))
		return nil
	}
	return s.reader.Unique(n, s.Object(key), "column")
}
