package configs

// The reader, which collects errors, and the section, a mapping with known and unique keys.

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"nyala/offsets/assert"
)

// reader holds the state for reading a file, and collects its errors.
//
// Reading never stops at an error. An invalid value is reported once and then treated as unknown,
// so that one error does not cause ten messages.
type reader struct {
	decoding  *DecodingChecks // nil skips these checks
	src       *source
	resolver  resolver
	overrides map[string]value // by key
	onlyKafka bool
	forClient bool
	onDoubt   func(Fault) // nil discards warnings
	faults    Faults
	templates map[string]template // as in Config
	creators  []Connector         // likewise
	submitted bool                // the text is a Submission, and the other sections are in the node's file
	hasKafka  bool                // the file has a kafka section, valid or not

	defaultMemory int64 // set by MemoryLimit; 0 means defaultMemoryBytes

	hasRegistry bool // the file has kafka.schema_registry, valid or not
	onDisk      bool // set by Load
}

func newReader(src *source, env func(string) (string, bool), readFile func(string) ([]byte, error)) *reader {
	if env == nil {
		env = func(string) (string, bool) { return "", false }
	}
	if readFile == nil {
		readFile = func(string) ([]byte, error) { return nil, fs.ErrNotExist }
	}
	dir := filepath.Dir(src.name)
	return &reader{src: src, overrides: map[string]value{}, resolver: resolver{env: env, readFile: func(name string) ([]byte, error) {
		written := name
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		data, err := readFile(name)
		if expanded, noHome := expandFolder(written, env); errors.Is(err, fs.ErrNotExist) && noHome == nil && expanded != written {
			return readFile(expanded)
		}
		return data, err
	}}}
}

// fault reports an error in an object at a position. object may be empty.
func (r *reader) fault(at place, object string, p problem) {
	if len(r.faults) >= maxFaults { // sorted removes the duplicates
		r.faults = append(r.faults, Fault{File: r.src.name, Message: fmt.Sprintf("only the first %d errors are shown", maxFaults)})
		return
	}
	r.faults = append(r.faults, r.described(at, object, p))
}

// doubt reports a warning about a setting that is valid but may be unintended.
func (r *reader) doubt(at place, object string, p problem) {
	if r.onDoubt != nil && at.file != storedName {
		r.onDoubt(r.described(at, object, p))
	}
}

func (r *reader) described(at place, object string, p problem) Fault {
	message := r.src.redact(at, p.message)
	if object != "" {
		message = object + ": " + message
	}
	f := Fault{File: at.file, Message: message, Hint: r.src.redact(at, p.hint)}
	if at.line > 0 {
		f.Line, f.Column, f.Excerpt = at.line, at.column, r.src.excerpt(at)
	}
	return f
}

// section is one mapping in the file, with known and unique keys. It may also represent an absent
// mapping, in which every key is absent.
type section struct {
	*reader
	path   string // as in keys
	label  string // name in messages
	at     place
	values map[string]*node
	given  bool            // present in the file, and a mapping
	excuse map[string]bool // keys not to report as missing, because a misspelling of them was reported
	whole  bool            // every key was readable
}

// section reads the keys of a mapping. A nil node is an absent section. It reports all errors in
// the mapping itself: a wrong type, unknown keys and duplicate keys.
func (r *reader) section(n *node, path, label string, at place) *section {
	s := &section{reader: r, path: path, label: label, at: at, values: map[string]*node{}, excuse: map[string]bool{}, whole: true}
	if n == nil {
		return s
	}
	s.at = n.at
	if n.kind != kindMapping {
		r.wrongKind(n, label, "a mapping")
		return s
	}
	s.given = true
	s.whole = !slices.ContainsFunc(n.entries, func(e entry) bool { return e.key.kind == kindRejected })
	for _, e := range r.unique(n, label, "key") {
		name := e.key.text
		if !slices.Contains(keys[path], name) {
			if len(r.faults) > maxFaults { // it would not be shown, and a suggestion is costly
				continue
			}
			p, meant := unknownKey(path, name, sectionKeys(n))
			s.hideUnknown(e, meant)
			s.fault(e.key.at, label, p)
			s.excuse[meant] = true
			continue
		}
		s.values[name] = e.value
	}
	return s
}

// sectionKeys returns the keys that a mapping already has, which are poor suggestions for another
// key.
func sectionKeys(n *node) []string {
	var names []string
	for _, e := range n.entries {
		names = append(names, e.key.text)
	}
	return names
}

// unknownKey returns the error for an unknown key, and the key that was probably meant, or "".
func unknownKey(path, name string, present []string) (p problem, meant string) {
	p.message = "unknown key " + quote(name)
	if key, _, found := strings.Cut(name, ":"); found && slices.Contains(keys[path], key) {
		p.hint = "a colon needs a space after it"
		return p, key
	}
	var missing []string
	for _, key := range keys[path] {
		if !slices.Contains(present, key) {
			missing = append(missing, key)
		}
	}
	if meant = nearest(name, missing); meant != "" {
		p.hint = didYouMean(meant)
		return p, meant
	}
	if section := owner(name); section != "" {
		p.hint = "this key belongs in " + section
	} else if hint := suggest(name, keys[path]); hint != "" {
		p.hint = hint
	} else {
		p.hint = "the keys here are " + enumerate(keys[path], "and")
	}
	return p, ""
}

// unique returns the entries of a mapping whose keys are names, and reports duplicates.
func (r *reader) unique(n *node, label, what string) []entry {
	var entries []entry
	lines := map[string]int{}
	for _, e := range n.entries {
		if e.key.kind == kindRejected {
			continue
		}
		if line, duplicate := lines[e.key.text]; duplicate {
			r.fault(e.key.at, label, problem{fmt.Sprintf("%s %s is given twice%s", what, quote(e.key.text), firstIn(line, e.key.at)), ""})
			continue
		}
		lines[e.key.text] = e.key.at.line
		entries = append(entries, e)
	}
	return entries
}

// firstIn refers to the line of the first occurrence, unless it is the same line.
func firstIn(line int, at place) string {
	if line == at.line {
		return ""
	}
	return fmt.Sprintf(", first on line %d", line)
}

// wrongKind reports a node of the wrong type.
func (r *reader) wrongKind(n *node, object, want string) {
	what := ""
	switch n.kind {
	case kindRejected:
		return
	case kindNull:
		what = "nothing"
	case kindList:
		what = "a list"
	case kindMapping:
		what = "a mapping"
	default:
		what = value{text: n.text, kind: n.kind}.String()
	}
	hint := ""
	if n.kind == kindText && !n.quoted && strings.HasPrefix(want, "a mapping") && strings.Contains(n.text, ":") {
		hint = "a colon needs a space after it"
	}
	r.fault(n.at, object, problem{fmt.Sprintf("got %s, want %s", what, want), hint})
}

// object returns the name that messages use for a key of the section.
func (s *section) object(key string) string {
	if s.label == "" {
		return key
	}
	return s.label + ": " + key
}

// node returns the node of a key, or nil.
func (s *section) node(key string) *node {
	assert.That(slices.Contains(keys[s.path], key), "configs: key %s is not in the table of keys", join(s.path, key))
	return s.values[key]
}

// wants describes the expected value of a key in messages, by the key's path. The default is "a
// single value".
var wants = map[string]string{
	"kafka.brokers":            "a list such as [kafka-1:9092, kafka-2:9092]",
	"cluster.nodes":            "a list of nodes",
	"tables":                   "a list of tables",
	"connectors":               "a list of connectors",
	"exports":                  "a list of exports",
	"backups":                  "a list of backups",
	"tables[].columns":         "a list of columns",
	"tables[].dropped_columns": "a list of columns such as [referrer]",
	"tables[].primary_key":     "a list of columns such as [tenant, event_id]",
	"tables[].hash.columns":    "a list of columns such as [event_id]",
	"connectors[].where":       `one condition such as "country = 'DE' and price > 0"`,
	"tables[].columns[].type":  "a type such as int64 or decimal(18,2)",

	"kafka.sasl.scopes":                "a list such as [kafka]",
	"kafka.sasl.extensions":            "a mapping such as {logicalCluster: lkc-1}",
	"kafka.schema_registry.scopes":     "a list such as [registry]",
	"kafka.schema_registry.extensions": "a mapping such as {logicalCluster: lsrc-1}",
}

// want describes the expected value of a key that got a list, a mapping or nothing.
func (s *section) want(key string) string {
	if want := wants[join(s.path, key)]; want != "" {
		return want
	}
	return "a single value"
}

// scalar resolves a scalar node. ok is false if an error was reported.
func (r *reader) scalar(n *node, object, want string, secret bool) (v value, ok bool) {
	if n.kind > kindBool {
		if n.kind != kindNull && secret {
			n = &node{kind: n.kind, at: n.at}
		}
		r.wrongKind(n, object, want)
		return value{}, false
	}
	v = value{kind: n.kind, quoted: n.quoted, secret: secret, at: n.at}
	if v.kind == kindText && !v.quoted && !secret {
		if _, ok = parseValue(r, v, object, func(value) (string, error) { return "", checkUnquoted(n.text) }); !ok {
			return v, false
		}
	}
	nth := map[string]int{}
	v.text, v.from, ok = r.resolver.resolve(n.text, func(index int, reference string, p problem) {
		r.fault(r.referencePlace(n.at, index, reference, nth), object, p)
	})
	return v, ok
}

// referencePlace locates a value's reference in the file. The index alone is not enough, because
// escapes and line breaks shift the characters of a quoted value.
func (r *reader) referencePlace(at place, index int, reference string, nth map[string]int) place {
	if at.line < 1 {
		return at
	}
	skip := nth[reference]
	nth[reference]++
	from := at.column - 1
	for line := at.line; line <= len(r.src.lines) && line < at.line+100; line++ {
		text := string(r.src.lines[line-1][min(from, len(r.src.lines[line-1])):])
		start := 0
		for {
			i := strings.Index(text[start:], reference)
			if i < 0 {
				break
			}
			if skip == 0 {
				column := from + utf8.RuneCountInString(text[:start+i]) + 1
				return place{file: at.file, line: line, column: column, width: utf8.RuneCountInString(reference)}
			}
			skip--
			start += i + len(reference)
		}
		from = 0
	}
	return at
}

// parseValue calls parse and reports its error, if any.
func parseValue[T any](r *reader, v value, object string, parse func(value) (T, error)) (result T, ok bool) {
	result, err := parse(v)
	if err == nil {
		return result, true
	}
	p := problem{message: err.Error()}
	errors.As(err, &p) // keeps the hint of a problem
	r.fault(v.at, object, p)
	return result, false
}

// setting is the parsed value of a key in a section.
type setting[T any] struct {
	value T
	at    place // of the value, or of the section if the key is absent
	given bool  // the key is present, valid or not
	ok    bool  // the value is usable: valid, or the default
}

// optional reads a key that may be omitted.
func optional[T any](s *section, key string, fallback T, parse func(value) (T, error)) setting[T] {
	n := s.node(key)
	found := setting[T]{value: fallback, at: s.at, ok: true}
	if n != nil {
		found.at, found.given = n.at, true
		v, ok := s.scalar(n, s.object(key), s.want(key), secretKeys[join(s.path, key)])
		if ok {
			found.value, ok = parseValue(s.reader, v, s.object(key), parse)
		}
		found.ok = ok
	}
	if v, overridden := s.overrides[join(s.path, key)]; overridden {
		found.at, found.given = v.at, true
		found.value, found.ok = parseValue(s.reader, v, s.object(key), parse)
	}
	if !found.ok {
		found.value = fallback
	}
	return found
}

// required reads a mandatory key. why is the hint that follows "KEY is missing".
func required[T any](s *section, key, why string, parse func(value) (T, error)) setting[T] {
	var zero T
	found := optional(s, key, zero, parse)
	if !found.given {
		found.ok = false
		s.missing(key, why)
	}
	return found
}

// missing reports an absent key at the position of its section. It reports nothing if the section
// is absent or of the wrong type, or if the key was misspelled, because those were already
// reported.
func (s *section) missing(key, why string) {
	if s.given && s.whole && !s.excuse[key] {
		s.fault(s.at, s.label, problem{key + " is missing", why})
	}
}

// elements returns the elements of a list, or nil. ok is false if the list is absent or an error
// was reported.
func (s *section) elements(key string) (items []*node, ok bool) {
	n := s.node(key)
	if n == nil {
		return nil, false
	}
	if n.kind != kindList {
		if n.kind <= kindBool && !secretKeys[join(s.path, key)] {
			s.fault(n.at, s.object(key), problem{got(value{text: n.text, kind: n.kind}, s.want(key)).message, s.bracketHint(key, n)})
			return nil, false
		}
		s.wrongKind(n, s.object(key), s.want(key))
		return nil, false
	}
	return n.items, true
}

// bracketHint shows how to write a single scalar as a list.
func (s *section) bracketHint(key string, n *node) string {
	if len(n.text) == 0 || len(n.text) > 40 || strings.ContainsAny(n.text, "[]{}\n") || withoutSecret(n.text) != n.text {
		return ""
	}
	return fmt.Sprintf("write %s: [%s]", key, n.text)
}

// list reads a list of scalars with parse. Invalid elements are omitted and set ok to false.
func list[T comparable](s *section, key string, parse func(value) (T, error)) (found []located[T], ok bool) {
	items, ok := s.elements(key)
	seen := map[T]int{}
	for _, n := range items {
		v, good := s.scalar(n, s.object(key), "a single value", false)
		if !good {
			ok = false
			continue
		}
		element, good := parseValue(s.reader, v, s.object(key), parse)
		if !good {
			ok = false
			continue
		}
		if line, duplicate := seen[element]; duplicate {
			s.fault(n.at, s.object(key), problem{fmt.Sprintf("%s is given twice%s", v, firstIn(line, n.at)), ""})
			ok = false
			continue
		}
		seen[element] = n.at.line
		found = append(found, located[T]{element, n.at})
	}
	return found, ok
}

// values strips the positions.
func values[T any](found []located[T]) []T {
	var plain []T
	for _, l := range found {
		plain = append(plain, l.value)
	}
	return plain
}

// pairs reads a mapping from names to scalars.
func (s *section) pairs(key string) (found []pair) {
	for _, e := range s.byColumn(key) {
		object := fmt.Sprintf("%s of %s", s.object(key), e.key.text)
		if v, ok := s.scalar(e.value, object, "a single value", false); ok {
			found = append(found, pair{name: e.key.text, at: e.key.at, value: v, object: object})
		}
	}
	return found
}

// pair is a name with its value.
type pair struct {
	name   string
	at     place // of the name
	value  value
	object string // name in messages
}

// peek returns the text of a key in a mapping that has not been read yet, or fallback. Messages use
// it to name the mapping.
func peek(n *node, key, fallback string) string {
	for _, e := range n.entries {
		if e.key.text == key && e.value.kind <= kindBool && e.value.text != "" && len(e.value.text) <= maxQuoted &&
			!strings.ContainsAny(e.value.text, "\n") {
			return e.value.text
		}
	}
	return fallback
}

// byColumn returns the entries of a mapping whose keys are columns.
func (s *section) byColumn(key string) []entry {
	n := s.node(key)
	if n == nil {
		return nil
	}
	if n.kind != kindMapping {
		s.wrongKind(n, s.object(key), s.want(key))
		return nil
	}
	return s.unique(n, s.object(key), "column")
}
