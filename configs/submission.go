package configs

// A definition that a client sends to a node.

import (
	"errors"
	"slices"
	"strings"
)

// Submission is a file's definition, with everything that it refers to. A node resolves references
// only from Env and Files, never from its own environment or disk.
//
// The client could send the resolved definition instead, but errors could then not name the lines
// of the user's file.
type Submission struct {
	Name    string            `json:"name,omitempty"`    // of the file, for errors
	Text    string            `json:"text"`              // YAML
	Env     map[string]string `json:"env,omitempty"`     // the variables that Text refers to
	Files   map[string]string `json:"files,omitempty"`   // the files that it refers to, by their names as written
	Cluster string            `json:"cluster,omitempty"` // the name of the cluster that it is for; "" means any
	Add     bool              `json:"add,omitempty"`     // keep whatever Text does not name
	Source  string            `json:"source,omitempty"`  // identifies the file across its edits; "" if that is not possible
}

// NewSubmission prepares a file for sending. It reads the files that the definition refers to, and
// blanks the other sections, which may contain passwords. omitted lists those. The error is of type
// Faults.
func NewSubmission(name string, data []byte, env func(string) (string, bool)) (s Submission, omitted []string, err error) {
	r, root := parseFile(name, data, env, readFile)
	if len(r.faults) > 0 {
		return s, nil, r.faults.sorted()
	}
	s = Submission{Name: name, Env: map[string]string{}, Files: map[string]string{}, Cluster: r.textOf(root.get("cluster").get("name"))}
	if root.kind != kindNull {
		r.section(root, "", "", root.at) // a misspelled section must be neither sent nor ignored
	}
	r.resolver = s.recording(r.resolver)
	for _, key := range definitionKeys {
		root.get(key).walk(r.followReferences)
	}
	for _, k := range root.get("connectors").list() {
		for _, key := range []string{"schema_file", "key_schema_file"} {
			if n := k.get(key); r.textOf(n) != "" {
				parseValue(r, value{at: n.at}, key, func(value) (string, error) { return r.resolver.schemaFile(r.textOf(n)) })
			}
		}
	}
	if len(r.faults) > 0 {
		return Submission{}, nil, r.faults.sorted()
	}
	s.Text, omitted = r.onlyDefinition(root)
	return s, omitted, nil
}

// recording returns a resolver that adds whatever it reads to s.
func (s Submission) recording(from resolver) resolver {
	out := from
	out.env = func(name string) (string, bool) {
		text, set := from.env(name)
		if set {
			s.Env[name] = text
		}
		return text, set
	}
	out.readFile = func(name string) ([]byte, error) {
		data, err := from.readFile(name)
		if err == nil {
			s.Files[name] = decodeText(data)
		}
		return data, err
	}
	return out
}

func (r *reader) followReferences(n *node) {
	nth := map[string]int{}
	r.resolver.resolve(n.text, func(index int, reference string, p problem) {
		r.fault(r.referencePlace(n.at, index, reference, nth), "", p)
	})
}

// onlyDefinition returns the file's text with spaces instead of the other sections, so that the
// definition keeps its positions.
func (r *reader) onlyDefinition(root *node) (text string, omitted []string) {
	var out strings.Builder
	rest, blank, braces := root.entries, false, len(root.entries) > 0 && root.at != root.entries[0].key.at
	for y, line := range r.src.lines {
		for x, character := range line {
			if len(rest) > 0 && rest[0].key.at.line == y+1 && rest[0].key.at.column == x+1 {
				if blank = !slices.Contains(definitionKeys, rest[0].key.text); blank {
					omitted = append(omitted, rest[0].key.text)
				}
				rest = rest[1:]
			}
			if blank {
				character = ' '
			}
			out.WriteRune(character)
		}
		out.WriteByte('\n')
	}
	if blank && braces {
		out.WriteByte('}')
	}
	return out.String(), omitted
}

// Rejection is a reason why a valid definition cannot replace a cluster's.
type Rejection struct {
	Path    []string // of keys and names, such as tables, events, columns, url
	Message string
	Hint    string // what would work
}

// Resolve returns current with the submitted definition instead of its own. check may reject the
// result. The error is of type Faults.
func (s Submission) Resolve(current *Config, check func(*Config) []Rejection, options ...Option) (*Config, error) {
	r, root := parseFile(s.Name, []byte(s.Text), nil, nil, options...)
	r.resolver.env = func(name string) (string, bool) { text, set := s.Env[name]; return text, set }
	r.resolver.readFile = func(name string) ([]byte, error) {
		if text, sent := s.Files[name]; sent {
			return []byte(text), nil
		}
		return nil, errNotSent
	}
	r.limitReferences()
	if root == nil || !r.checkSections(root) {
		return r.result(nil)
	}
	stored, base := parseStored(current.StoredDefinition())
	if base == nil {
		return stored.result(nil)
	}
	r.keepSecrets(root, base)
	if s.Add {
		r.followRenames(root, base)
		r.keepUnnamed(root, base)
	} else {
		r.keepCreated(root, base, current.created())
	}
	next := *current
	r.submitted, r.hasKafka, r.hasRegistry = true, current.Kafka != nil, current.Kafka != nil && current.Kafka.SchemaRegistry != nil
	r.readDefinition(r.section(root, "", "", root.at), &next)
	if len(r.faults) == 0 {
		for _, no := range check(&next) {
			r.fault(r.locate(root, no.Path), "", problem{no.Message, no.Hint})
		}
	}
	return r.result(&next)
}

var errNotSent = errors.New("the request does not include it, and a node reads no files for a request")

// checkSections reports whether the input is a definition and nothing else. Empty input usually
// comes from a failed command in a pipe, and must not stop all connectors.
func (r *reader) checkSections(root *node) bool {
	for _, e := range root.entries {
		if !slices.Contains(definitionKeys, e.key.text) {
			r.fault(e.key.at, "", problem{quote(e.key.text) + " is not part of the definition",
				"send only " + enumerate(definitionKeys, "and")})
		}
	}
	if len(root.entries) == 0 {
		r.fault(place{file: r.src.name}, "", problem{"got no " + enumerate(definitionKeys, "or"),
			"nyala config pull prints the current ones, and tables: [] is an empty definition"})
	}
	return len(r.faults) == 0
}

// keepSecrets replaces *** with the secret that the connector has in base.
func (r *reader) keepSecrets(root, base *node) {
	for _, k := range root.get("connectors").list() {
		secret := k.get("hash_secret")
		if secret == nil || secret.text != hidden {
			continue
		}
		if old := r.child(base.get("connectors"), r.nameOf(k)).get("hash_secret"); old != nil {
			secret.text = old.text
			continue
		}
		secret.kind = kindRejected
		r.fault(secret.at, "connector "+r.nameOf(k), problem{"the cluster has no hash_secret of this connector to keep",
			"write the secret, or a reference to its file"})
	}
}

// keepUnnamed adds the tables, connectors and exports of base that root does not name. They come
// first, so that a conflict is reported at the user's line.
func (r *reader) keepUnnamed(root, base *node) {
	for _, e := range base.entries {
		own := root.get(e.key.text)
		if own == nil {
			root.entries = append(root.entries, e)
			continue
		}
		own.items = append(slices.DeleteFunc(e.value.items, func(n *node) bool { return r.child(own, r.nameOf(n)) != nil }), own.items...)
	}
}

// locate returns the position of as much of a path as the file has.
func (r *reader) locate(n *node, path []string) place {
	for _, step := range path {
		next := r.child(n, step)
		if next == nil {
			break
		}
		n = next
	}
	return n.at
}
