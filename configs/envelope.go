package configs

// Change streams: parsing of a connector's envelope, and the constraints that it and the Debezium
// formats put on other settings.

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// Envelope says where the parts of a change event are, and what its operations mean. It is zero if
// the records are plain rows. See docs/sources/change-streams.md.
type Envelope struct {
	Like                        string   // a built-in envelope, which the other fields adjust
	Op, Row, Before, Key, Types string   // paths
	Table                       []string // the paths of the parts of the source table's name
	Only                        string   // that name, joined by dots; "" accepts all tables
	// These are values of Op.
	Upsert, Merge, Delete, Truncate, Skip []string

	BeforePrefix string // marks the fields of the row that have former values
}

var envelopeNames = []string{"canal", "maxwell", "dms", "goldengate", "mongodb"}

func (e *Envelope) isSet() bool { return !reflect.ValueOf(*e).IsZero() }

// keySpec accepts a name as the short form of {like: NAME}.
func (e *Envelope) keySpec() keySpec {
	values := func(name string, field *[]string, parse func(yamldoc.Value) (string, error), want string) keySpec {
		k := listKey(name, field, parse, want)
		k.omit = len(*field) == 0
		return k
	}
	pathOrValue := func(v yamldoc.Value) (string, error) {
		if v.Text == wholeValue {
			return v.Text, nil
		}
		return parsePath(v)
	}
	const ops = "a list of operations such as [I, U]"
	k := sectionKey("envelope", []keySpec{
		optionalKey("like", &e.Like, choice(envelopeNames...)),
		optionalKey("op", &e.Op, parsePath), optionalKey("row", &e.Row, pathOrValue), optionalKey("before", &e.Before, parsePath),
		optionalKey("key", &e.Key, parsePath), optionalKey("types", &e.Types, parsePath),
		values("table", &e.Table, parsePath, "a list of paths such as [database, table]"), optionalKey("only", &e.Only, parseText),
		values("upsert", &e.Upsert, anyText, ops), values("merge", &e.Merge, anyText, ops), values("delete", &e.Delete, anyText, ops),
		values("truncate", &e.Truncate, anyText, ops), values("skip", &e.Skip, anyText, ops),
		optionalKey("before_prefix", &e.BeforePrefix, parseText),
	}, !e.isSet())
	readKeys := k.read
	k.want, k.read = "a name such as canal, or a mapping", func(outer *section) {
		if n := outer.Node(k.name); n == nil || n.Kind != yamldoc.KindMapping {
			e.Like = yamldoc.Optional(outer.Section, k.name, "", choice(envelopeNames...)).Value
		} else {
			readKeys(outer)
		}
	}
	return k
}

// checkEnvelope must run after the added columns are read.
func (c *connectorSettings) checkEnvelope() {
	n, e := c.Node("envelope"), &c.Envelope
	if n == nil && c.format().Envelopes {
		c.notOfFormat("on_truncate")
	}
	if n == nil || !c.format().Envelopes {
		return
	}
	reject := func(wrong bool, message, hint string) {
		if wrong {
			c.Report(n.At, c.Object("envelope"), yamldoc.Problem{Message: message, Hint: hint})
		}
	}
	own := n.Kind == yamldoc.KindMapping && yamldoc.Peek(n, "like", "") == ""
	ops := slices.Concat(e.Upsert, e.Merge, e.Delete, e.Truncate, e.Skip)
	reject(own && (e.Op == "" || e.Row == "" || len(e.Upsert)+len(e.Merge)+len(e.Delete) == 0),
		"needs op, row, and the operations to upsert, merge or delete", "set them, or set like to "+yamldoc.Enumerate(envelopeNames, "or"))
	reject(own && e.Only != "" && e.Table == nil, "only needs table", "list the paths of the source table's name")
	reject(len(slices.Compact(slices.Sorted(slices.Values(ops)))) < len(ops), "an operation is in two lists", "")
	reject(c.Rows != "", "got both envelope and rows", "remove rows: the envelope's row may be an array")
	for _, a := range c.Add {
		ofRecord := a.From == AddOffset || a.From == AddIndex || a.From == AddTimestamp
		reject(ofRecord && c.Write == WriteChanges && c.table != nil && slices.Contains(c.table.PrimaryKey, a.Column),
			fmt.Sprintf("primary key column %s takes the record's %s, so no update or delete could find its row", a.Column, a.From),
			"use the source's key, or set write: insert to keep each change as a row")
	}
}

// Formats of Debezium's change events.
const (
	FormatDebeziumJSON Format = "debezium-json"
	FormatDebeziumAvro Format = "debezium-avro"
)

// Decimals is how the records of FormatDebeziumJSON encode a decimal that has no schema.
type Decimals string

// The values of Decimals.
const (
	DecimalsText   Decimals = "text"   // Debezium's decimal.handling.mode=string
	DecimalsBase64 Decimals = "base64" // the unscaled value; the scale is the column's
)

// checkDebezium sets the default of write to changes, and rejects settings that would produce an
// incorrect table. Insert keeps a history of all events.
func (c *connectorSettings) checkDebezium() {
	if !c.isDebezium() && !c.Envelope.isSet() {
		return
	}
	source := string(c.Format)
	if c.Envelope.isSet() {
		source = "an envelope"
	}
	if c.Write != WriteInsert {
		if n := c.Node("write"); n != nil && (n.Text == string(WriteUpsert) || c.Write == WriteMerge) {
			c.Report(n.At, c.Object("write"),
				yamldoc.Problemf("got %s, but %s has updates and deletes", n.Text, source).
					WithHint("set write: changes, or remove it; write: insert keeps each event as a row"))
		}
		c.Write = WriteChanges
	}
	for _, f := range c.Fields {
		if inRow, ok := strings.CutPrefix(strings.TrimPrefix(f.Path, "payload."), "after."); ok && c.isDebezium() {
			c.Report(c.Node("fields").At, c.Object("fields")+" of "+f.Column,
				yamldoc.Problemf("got %s, but %s unwraps the row automatically", yamldoc.Quote(f.Path), c.Format).
					WithHint("write "+yamldoc.Quote(inRow)))
		}
	}
}
