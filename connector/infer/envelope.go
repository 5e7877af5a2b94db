package infer

// Inference for the change events of the built-in envelopes: their source table and their key.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/internal/ingest/translate/envelope"
	"nyala/internal/mirror"
	"nyala/store/schema"
)

// changeStream is a sample of change events.
type changeStream struct {
	*envelope.Source
	table  string          // the target's source table, or else that with the most rows
	tables []string        // all named source tables with rows, sorted
	events []changeEvent   // those of table
	own    []decode.Record // the sample without the events of other tables
}

type changeEvent struct {
	envelope.Object
	key  []byte // of its record
	like string // the built-in envelope whose fields it has
}

// changeStream returns nil unless the given connector has an envelope, or most records have a built-in one.
func (in *inference) changeStream() *changeStream {
	votes, valued := map[string]int{}, 0
	for i, r := range in.Records {
		if i == len(in.events) {
			event, text := envelope.Open(r.Value)
			in.events = append(in.events, changeEvent{event, r.Key, decode.EnvelopeLike(text, 0)})
		}
		if r.Value != nil {
			votes[in.events[i].like]++
			valued++
		}
	}
	described := decode.ChangeEnvelope{Like: mostFrequent(votes)}
	if in.given != nil {
		described = decode.ChangeEnvelope(in.given.Envelope)
	} else if 2*votes[described.Like] <= valued {
		return nil
	}
	source, err := envelope.Resolve(&described)
	if err != nil || source.Op == "" {
		return nil
	}
	tables, tableOf, known := map[string]int{}, make([]string, len(in.events)), false
	for i, e := range in.events {
		if name := source.TableOf(e.Object); !strings.HasSuffix(name, ".") {
			tableOf[i] = name
		}
		if source.ChangesRows(e.Object) && tableOf[i] != "" {
			tables[tableOf[i]]++
		}
		known = known || source.Knows(e.Object)
	}
	if in.given == nil && !known {
		return nil // another log that has fields of these names
	}
	s := &changeStream{Source: source, table: cmp.Or(in.target.Source, mostFrequent(tables)), tables: slices.Sorted(maps.Keys(tables))}
	for i, e := range in.events {
		if tableOf[i] == s.table {
			s.events, s.own = append(s.events, e), append(s.own, in.Records[i])
		}
	}
	return s
}

// mostFrequent returns the first in alphabetical order if there are several, and "" if there is none.
func mostFrequent(counts map[string]int) (most string) {
	for i, name := range slices.Sorted(maps.Keys(counts)) {
		if i == 0 || counts[name] > counts[most] {
			most = name
		}
	}
	return most
}

// draftOfChanges returns the draft of a mirror if the events name their key, and otherwise of a history.
func (in *inference) draftOfChanges(ctx context.Context, stream *changeStream) (*draft, error) {
	sample := *in.Sample
	sample.Records = stream.own
	one, before := &inference{Sample: &sample, given: in.given}, stream.Before+stream.BeforePrefix
	if in.target.Name != "" { // the other tables' events say nothing of this draft
		in.Sample, in.events = &sample, nil
		if len(sample.Records) == 0 {
			return nil, errors.New("its events have expired, so the source must send its rows again")
		}
	}
	// A given connector's envelope replaces that of the draft, which may then have any name.
	s := &shape{format: configs.FormatJSON, why: "the records are change events", typed: stream.Types != "",
		envelope: "like: " + cmp.Or(stream.Like, "maxwell") + stream.beforeImage() + stream.beforePrefix()}
	if in.given != nil && stream.Before+stream.BeforePrefix != before {
		return nil, fmt.Errorf("it needs envelope: {%s}", s.envelope)
	}
	if err := one.listRoot(ctx, s, sample.Records); err != nil {
		return nil, err
	} else if err := one.readValues(ctx, s); err != nil {
		return nil, err
	}
	d := newDraft(in.Topic, s)
	d.events = true
	in.setTyping(d, &stream.ChangeEnvelope)
	d.flatten(&s.field, nil, place{})
	if len(d.columns) == 0 {
		return nil, fmt.Errorf("its last %d records are events of %s, but none has a row: retry when there are more records",
			len(in.Records), stream.Like)
	}
	d.key = stream.primaryKey(d)
	d.keyCertain = d.key != nil
	if err := in.declareSource(ctx, d, stream); err != nil {
		return nil, err
	}
	if d.key != nil {
		d.changes, d.history = true, false
		d.keyWhy = "The events name these columns as the key of their source table."
		if warning := stream.warning(d); warning != "" {
			d.warnings = append(d.warnings, warning)
		}
		return d, in.finish(ctx, d)
	}
	op := d.newColumn(stringType, "op")
	op.path, d.columns = decode.EnclosingPrefix+stream.Op, append(d.columns, op)
	d.addPosition()
	t, err := one.try(ctx, d, sample.Records, nil)
	if err != nil {
		return nil, err
	}
	one.guessRanges(d, t)
	d.keyWhy = "To mirror the source table, use its key as the primary key and the hash, make those columns not nullable,\n" +
		"remove the range and the kafka columns, and set write: changes."
	d.warnings = append(d.warnings, "the events name no usable key, so this is a history table with a row for each change: "+
		"for a mirror, "+stream.ForKey)
	return d, in.finish(ctx, d)
}

func (d *draft) envelopeSettings(p *page) {
	p.line("    envelope: {"+d.envelope+"}", "")
	if d.localTimes {
		p.line("    time_zone: UTC", "the events do not say in which zone their times are")
	}
	if d.changes {
		p.line("    write: changes", "")
	}
}

// beforeImage returns the envelope's setting for the field that the user of DMS has named, or "".
func (s *changeStream) beforeImage() string {
	for _, e := range s.events {
		for _, m := range e.Object {
			if path := decode.JoinPath([]string{string(m.Name)}); s.Like == "dms" && m.Value[0] == '{' && e.At(s.Row) != nil &&
				path != s.Row && path != "metadata" && configs.IsPath(path) {
				s.Before = path
				return ", before: " + configs.Written(path)
			}
		}
	}
	return ""
}

// beforePrefix returns the envelope's setting for DMS's rule add-before-image-columns, or "". A field
// with the rule's default prefix is a column of its own if an insert gives it another value.
func (s *changeStream) beforePrefix() string {
	const prefix = "BI_"
	found := false
	for i := 0; i < len(s.events) && s.Like == "dms" && s.BeforePrefix == ""; i++ {
		op := string(envelope.Content(s.events[i].At(s.Op)))
		row, _ := envelope.Open(s.events[i].At(s.Row))
		for _, m := range row {
			name, prefixed := strings.CutPrefix(string(m.Name), prefix)
			switch now := row.At(decode.JoinPath([]string{name})); {
			case !prefixed || string(m.Value) == "null":
			case op == "update":
				found = found || now != nil
			case !bytes.Equal(now, m.Value):
				return ""
			}
		}
	}
	if !found {
		return ""
	}
	s.BeforePrefix = prefix
	return ", before_prefix: " + prefix
}

const noDDLWarning = "by default Maxwell sends no DDL, so a table swap or a dropped table would pass unnoticed: set output_ddl=true"

// warning returns how a mirror of these events can come to differ from its source, or "".
func (s *changeStream) warning(d *draft) string {
	some := func(path string) bool {
		return slices.ContainsFunc(s.events, func(e changeEvent) bool { return e.At(path) != nil })
	}
	partial := func(e changeEvent) bool { return e.At(s.Patch) != nil && e.At(s.Row) == nil }
	complete := func(e changeEvent) bool { return e.At(s.Patch) != nil && e.At(s.Row) != nil }
	switch {
	case s.Like == "dms" && s.BeforePrefix == "" && !some(s.Before):
		return "these events have no before image, so an update of the key would leave the old row: " +
			"if keys change, enable the task's BeforeImageSettings with FieldName " + s.Before
	case s.Like == "maxwell" && !some("sql"):
		return noDDLWarning
	case s.Like == "goldengate" && len(d.key) > 1 && len(d.key) == len(d.columns):
		return "the key has all columns, as for a source table without one; then equal rows are merged, and a row with a null is " +
			"a dead letter: give the source table a key, or set KEYCOLS"
	case slices.ContainsFunc(s.events, partial) && !slices.ContainsFunc(s.events, complete):
		return "these updates have no document, so one inside an object or array will be a dead letter: " + s.ForRow
	}
	return ""
}

// hasNull reports whether a row has a null in a field, which no real key has.
func (s *changeStream) hasNull(field string) bool {
	return slices.ContainsFunc(s.events, func(e changeEvent) bool {
		row, _ := envelope.Open(e.At(s.Row))
		return slices.ContainsFunc(row, func(m envelope.Member) bool { return string(m.Name) == field && string(m.Value) == "null" })
	})
}

// primaryKey returns the columns of the key that the newest event names, or nil. They get the types
// that take all of the source's values.
func (s *changeStream) primaryKey(d *draft) (key []*column) {
	var names []string
	for i := len(s.events) - 1; i >= 0 && names == nil; i-- {
		var about mirror.Event
		s.Describe(s.events[i].Object, s.events[i].key, &about)
		names = about.KeyNames()
	}
	if names == nil && s.Like == "dms" {
		names = s.partitionColumn()
	}
	for _, name := range names {
		i := d.columnOf(name)
		if i < 0 { // Maxwell's record keys are in lower case
			i = slices.IndexFunc(d.columns, func(c *column) bool { return c.from != nil && strings.EqualFold(c.from.name, name) })
		}
		// MongoDB's 7 and "7" are two documents.
		if i < 0 || d.columns[i].from.form() == mixed || !d.columns[i].Type.Keyable() || (s.Like == "goldengate" && s.hasNull(name)) {
			return nil
		}
		key = append(key, d.columns[i])
	}
	for _, c := range key {
		if c.from.kind != jsonType && (c.from.origin != observed || c.Type.Kind != schema.Decimal) {
			c.Type, c.unit, c.why = c.from.kind.Wide(), "", ""
		}
	}
	return key
}

// partitionColumn returns the only field that equals the record key wherever DMS partitions by the
// primary key, or nil. DMS may prefix the key with the table.
func (s *changeStream) partitionColumn() (names []string) {
	matches, keyed := map[string]int{}, 0
	for _, e := range s.events {
		if row, _ := envelope.Open(e.At(s.Row)); row != nil && string(e.At("metadata.partition-key-type")) == `"primary-key"` {
			keyed++
			for _, m := range row {
				if v := string(envelope.Content(m.Value)); string(e.key) == v || string(e.key) == s.table+"."+v {
					matches[string(m.Name)]++
				}
			}
		}
	}
	maps.DeleteFunc(matches, func(_ string, n int) bool { return n != keyed })
	if len(matches) != 1 {
		return nil
	}
	return []string{mostFrequent(matches)}
}
