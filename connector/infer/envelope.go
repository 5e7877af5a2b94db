package infer

// Inference for the change events of the built-in envelopes: their source table and their key.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/internal/translate/envelope"
	"nyala/store/schema"
)

// changeStream is a sample of change events.
type changeStream struct {
	*envelope.Source
	table  string          // the source table with the most rows
	others []string        // the other source tables with rows
	events []changeEvent   // those of table
	own    []decode.Record // the sample without the events of other tables
}

type changeEvent struct {
	envelope.Object
	key []byte // of its record
}

// changeStream returns nil unless the given connector has an envelope, or most records have a built-in one.
func (in *inference) changeStream() *changeStream {
	events, votes, valued := make([]envelope.Object, len(in.Records)), map[string]int{}, 0
	for i, r := range in.Records {
		var text []byte
		events[i], text = envelope.Open(r.Value)
		if r.Value != nil {
			votes[decode.EnvelopeLike(text, 0)]++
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
	tables := map[string]int{}
	for _, e := range events {
		if source.ChangesRows(e) {
			tables[source.TableOf(e)]++
		}
	}
	if in.given == nil && !slices.ContainsFunc(events, source.Knows) {
		return nil // another log that has fields of these names
	}
	s := &changeStream{Source: source, table: mostFrequent(tables)}
	delete(tables, s.table)
	s.others = slices.Sorted(maps.Keys(tables))
	for i, e := range events {
		if source.TableOf(e) == s.table {
			s.events, s.own = append(s.events, changeEvent{e, in.Records[i].Key}), append(s.own, in.Records[i])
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
	one, before := &inference{Sample: &sample, given: in.given}, stream.Before
	// A given connector's envelope replaces that of the draft, which may then have any name.
	s := &shape{format: configs.FormatJSON, why: "the records are change events", typed: stream.Types != "",
		envelope: "like: " + cmp.Or(stream.Like, "maxwell") + stream.beforeImage()}
	if in.given != nil && stream.Before != before {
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
	stream.selectTable(d)
	d.key = stream.primaryKey(d)
	if d.key != nil {
		d.changes, d.history, d.keyCertain = true, false, stream.others == nil
		d.keyWhy = "The events name these columns as the key of their source table."
		if stream.Like == "dms" && !slices.ContainsFunc(stream.events, func(e changeEvent) bool { return e.At(stream.Before) != nil }) {
			d.warnings = append(d.warnings, "these events have no before image, so an update of the key would leave the old row: "+
				"if keys change, enable the task's BeforeImageSettings with FieldName "+stream.Before)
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
	if d.where != "" {
		p.line("    where: "+configs.Written(d.where), "events of other source tables are skipped")
	}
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

// selectTable keeps the rows of other source tables out, including those that the sample lacks.
func (s *changeStream) selectTable(d *draft) {
	if s.others == nil {
		if strings.Trim(s.table, ".") != "" {
			d.envelope += ", only: " + configs.Written(s.table)
		}
		return
	}
	var tests []string
	for _, path := range s.Table {
		names := decode.SplitPath(path)
		c := d.newColumn(stringType, "source", names[len(names)-1])
		if v := s.events[0].At(path); v != nil {
			c.path, d.columns = decode.EnclosingPrefix+path, append(d.columns, c)
			tests = append(tests, fmt.Sprintf("%s = '%s'", c.Name, bytes.ReplaceAll(envelope.Content(v), []byte("'"), []byte("''"))))
		}
	}
	d.where = strings.Join(tests, " and ")
	d.warnings = append(d.warnings, fmt.Sprintf("the topic carries %d source tables, and this connector takes only %s: "+
		"add a table and a connector with its own where for each other one, such as %s, or send each to its own topic",
		len(s.others)+1, s.table, strings.Join(s.others[:min(len(s.others), 10)], ", ")))
}

// primaryKey returns the columns of the key that the newest event names, or nil. They get the types
// that take all of the source's values.
func (s *changeStream) primaryKey(d *draft) (key []*column) {
	var names []string
	for i := len(s.events) - 1; i >= 0 && names == nil; i-- {
		names = s.keyNames(s.events[i])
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
		if i < 0 || d.columns[i].from.form() == mixed || !d.columns[i].Type.Keyable() {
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

// keyNames returns the key's columns according to one event, or nil.
func (s *changeStream) keyNames(e changeEvent) (names []string) {
	for _, name := range envelope.Elements(e.At(s.KeyNames)) {
		names = append(names, string(envelope.Content(name)))
	}
	if s.Like == "mongodb" && e.At(s.Key+"._id") != nil {
		return []string{"_id"}
	} else if names != nil || s.Like != "maxwell" {
		return names
	}
	hash, _ := envelope.Open(e.key) // kafka_key_format=hash
	for _, m := range hash {
		if name, ok := strings.CutPrefix(string(m.Name), "pk."); ok {
			names = append(names, name)
		}
	}
	return names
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
