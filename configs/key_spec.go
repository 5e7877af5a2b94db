package configs

// One description of a key, by which it is recognized, read and printed.

import (
	"fmt"

	"nyala/configs/internal/yamldoc"
)

// keySpec describes a key of a connector, and is bound to the field that holds its value.
type keySpec struct {
	name     string
	yaml     string // the field's value, as Print writes it
	omit     bool   // Print leaves the key out
	want     string // what the key takes, for errors; "" means a single value
	byFormat bool   // only some formats accept the key
	rejected bool   // the connector's format does not
	inner    []keySpec
	// read sets the field. It is nil if connectorSettings.read does that, together with other keys.
	read func(*section)
}

func init() { registerKeys("connectors[]", new(Connector).keySpecs()) }

// registerKeys adds a section's keys to keys and wants. Their initializers cannot, because reading
// a key refers to them.
func registerKeys(path string, specs []keySpec) {
	for _, k := range specs {
		keys[path] = append(keys[path], k.name)
		if k.want != "" {
			wants[yamldoc.JoinPath(path, k.name)] = k.want
		}
		registerKeys(yamldoc.JoinPath(path, k.name), k.inner)
	}
}

// defaultKey describes a key with a single value and a default. It is always printed.
func defaultKey[T any](name string, field *T, fallback T, parse func(yamldoc.Value) (T, error)) keySpec {
	k := keySpec{name: name, yaml: fmt.Sprint(*field),
		read: func(s *section) { *field = yamldoc.Optional(s.Section, name, fallback, parse).Value }}
	switch any(field).(type) {
	case *bool, *int, *int64:
	default:
		k.yaml = scalarText(k.yaml)
	}
	return k
}

// optionalKey describes a key with a single value that is zero, and not printed, unless it is set.
func optionalKey[T comparable](name string, field *T, parse func(yamldoc.Value) (T, error)) keySpec {
	var zero T
	k := defaultKey(name, field, zero, parse)
	k.omit = *field == zero
	return k
}

// listKey describes a key with a list of texts.
func listKey(name string, field *[]string, parse func(yamldoc.Value) (string, error), want string) keySpec {
	return keySpec{name: name, yaml: flowList(*field), want: want, read: func(s *section) {
		found, _ := yamldoc.List(s.Section, name, parse)
		*field = yamldoc.Values(found)
	}}
}

// sectionKey describes a key that contains other keys.
func sectionKey(name string, inner []keySpec, omit bool) keySpec {
	var pairs []string
	for _, k := range inner {
		if !k.omit {
			pairs = append(pairs, k.name, k.yaml)
		}
	}
	return keySpec{name: name, yaml: flowMapping(pairs...), omit: omit, inner: inner, read: func(outer *section) {
		s := outer.section(outer.Node(name), yamldoc.JoinPath(outer.Path, name), outer.Object(name), outer.At)
		for _, k := range inner {
			k.read(s)
		}
	}}
}

// only restricts a key to some formats. It is an error unless the connector's format accepts it.
func (k keySpec) only(accepted bool) keySpec {
	k.byFormat, k.rejected = true, !accepted
	return k
}

// wanting sets what the key takes, for errors.
func (k keySpec) wanting(want string) keySpec {
	k.want = want
	return k
}
