package configs

// Rereading the files that the kafka section refers to, so that credentials can be rotated.

import (
	"errors"
	"os"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// kafkaOrigin is the kafka section as it was written. Rereading evaluates it again, so that each
// file and each reference is decoded and validated exactly as at startup.
type kafkaOrigin struct {
	src   *yamldoc.Source
	node  *yamldoc.Node
	label string // of the section in messages
}

// onDisk marks a configuration whose files can be read again. The functions that are passed to
// Parse are not used after it returns.
func onDisk(r *reader) { r.onDisk = true }

// refersToFiles reports whether a part of the kafka section has files to read again.
func refersToFiles(n *yamldoc.Node) bool {
	return strings.Contains(n.Text, "${file:") || slices.ContainsFunc(n.Items, refersToFiles) ||
		slices.ContainsFunc(n.Entries, func(e yamldoc.Entry) bool {
			return strings.HasSuffix(e.Key.Text, "_file") ||
				refersToFiles(e.Value)
		})
}

// CurrentTLS returns k.TLS with the current content of the files that it refers to. The
// configuration file itself is not read again. Unless k is from Load, it returns k.TLS. It is safe
// for concurrent use.
func (k *Kafka) CurrentTLS() (*TLS, error) { return reread(k.origin, k.TLS, (*reader).readTLS) }

// CurrentSASL is like CurrentTLS, for k.SASL.
func (k *Kafka) CurrentSASL() (*SASL, error) {
	current, err := reread(k.origin, k.SASL, (*reader).readSASL)
	if current != nil && current.Mechanism != k.SASL.Mechanism {
		return nil, errors.New(k.origin.label + ": sasl: a new mechanism requires a restart")
	}
	return current, err
}

// CurrentSchemaRegistry is like CurrentTLS, for k.SchemaRegistry.
func (k *Kafka) CurrentSchemaRegistry() (*SchemaRegistry, error) {
	current, err := reread(k.origin, k.SchemaRegistry, (*reader).readRegistry)
	if current != nil && current.URL != k.SchemaRegistry.URL {
		return nil, errors.New(k.origin.label + ": schema_registry: a new url requires a restart")
	}
	return current, err
}

func reread[T any](origin *kafkaOrigin, loaded *T, read func(*reader, *section) *T) (*T, error) {
	if origin == nil || loaded == nil {
		return loaded, nil
	}
	r := newReader(origin.src.Clone(), os.LookupEnv, func(name string) ([]byte, error) {
		if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
			return nil, errors.New("it is not a regular file") // a pipe would block
		}
		return readFile(name)
	})
	current := read(r, r.section(origin.node, "kafka", origin.label, origin.node.At))
	if len(r.Errors) > 0 {
		return nil, errors.New(strings.TrimSuffix(r.Errors[0].Message+"; "+r.Errors[0].Hint, "; "))
	}
	return current, nil
}

// fixedAtStart returns what only a restart can change: the section as it was written, and the
// addresses. It leaves out positions, and the content of the files that are read again.
func (k *Kafka) fixedAtStart() any {
	if k == nil || k.origin == nil {
		return k
	}
	fixed := []any{withoutPositions(k.origin.node), k.Brokers}
	if k.SchemaRegistry != nil {
		fixed = append(fixed, k.SchemaRegistry.URL)
	}
	return fixed
}

func withoutPositions(n *yamldoc.Node) any {
	entries := map[string]any{}
	for _, e := range n.Entries {
		entries[e.Key.Text] = withoutPositions(e.Value)
	}
	all := []any{n.Text, entries}
	for _, item := range n.Items {
		all = append(all, withoutPositions(item))
	}
	return all
}
