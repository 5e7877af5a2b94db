package mirror

// What a table declares of its source, and what an event says of it.

import (
	"slices"
	"strings"
)

// Source is configs.TableSource, as the catalog stores it.
type Source struct {
	Table  string   `json:"table,omitempty"`
	Key    []string `json:"key,omitempty"`
	Shared bool     `json:"shared,omitempty"`
	Labels bool     `json:"labels,omitempty"`
}

// IsZero reports whether nothing is declared.
func (s Source) IsZero() bool { return s.Table == "" && len(s.Key) == 0 && !s.Shared && !s.Labels }

// Event describes one record. A format reuses its memory for the next.
type Event struct {
	Table []byte // the parts of the source table's name, joined by dots; empty if it is not named
	Key   []byte // the names of the key's columns, from AddKey; empty if they are not named

	Rows      bool // it inserts, updates or deletes rows
	Tombstone bool
	Keyless   bool // its record has no key, which Debezium omits only if the source table has none
	Former    bool // the source's updates have the former values of all changed columns

	// Changes are the effects of its DDL, which may be on other tables than Table.
	Changes []Change

	// One of these has all columns of the source table, if the event shows them: the row as a JSON
	// object, or their names.
	Row     []byte
	Columns []string
}

// NoKey is the only name in the key of a source table that is known to have none.
const NoKey = "no column"

const separator = ", "

// Reset prepares for the next record.
func (e *Event) Reset() { *e = Event{Table: e.Table[:0], Key: e.Key[:0]} }

// AddKey appends a name to Key.
func (e *Event) AddKey(name []byte) {
	if len(e.Key) > 0 {
		e.Key = append(e.Key, separator...)
	}
	e.Key = append(e.Key, name...)
}

// KeyNames splits Key.
func (e *Event) KeyNames() []string { return split(string(e.Key)) }

func split(names string) []string {
	if names == "" {
		return nil
	}
	return strings.Split(names, separator)
}

// canonicalKey ignores order and case, in which the events of one source differ.
func canonicalKey(names []string) string {
	names = split(strings.ToLower(strings.Join(names, separator)))
	slices.Sort(names)
	return Storable(strings.Join(names, separator))
}

// nameBytesMax bounds what a record can add to the catalog.
const nameBytesMax = 1024

// Storable returns a name from a record as the catalog stores it.
func Storable(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), nameBytesMax)], "?")
}
