// Package envelope translates change events that are JSON: those of Canal, Maxwell, AWS DMS,
// GoldenGate and MongoDB's connector, and any that a user describes. All are read by the same code,
// from a Source that says where the operation, the rows and the source table are.
//
// An event that cannot be applied exactly is a bad record, whose message names the setting at the
// source that prevents it.
package envelope

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
	"nyala/internal/mirror"
	"nyala/store/batch"
	"nyala/store/schema"
)

// translator implements translate.Translator.
//
// A condition's probe has its own translator, and must find the same rows in a record. Their number
// therefore depends neither on the columns that are read nor on those that are nullable.
type translator struct {
	*Source
	options decode.Options // as if all columns were read
	history bool           // each change is a row

	tree         decode.PathTree // the fields of a row that lead to columns
	columns      []int           // those columns
	fields       []string        // by column: the result of RowField
	key          []int           // those of them in the primary key
	outer        []string        // the paths of the columns that take a field of the event itself
	keepsUnknown bool            // a field without a column is not simply ignored
	tested       bool            // the condition tests a value that an update can change

	types types        // of the last event
	about mirror.Event // likewise
}

// New creates the format for Options.Envelope.
func New(o decode.Options) (decode.Format, error) {
	s, err := Resolve(o.Envelope)
	if err != nil {
		return nil, err
	}
	t := &translator{Source: s, options: o, history: o.Op == batch.Insert,
		keepsUnknown: o.Evolve || o.RefuseUnknownFields || o.Rescue != ""}
	t.options.Unread = nil
	o.Fields = maps.Clone(o.Fields)
	o.Changes = true
	t.types.labels = o.Source.Labels
	var origin []int
	for i, c := range o.Schema.Columns {
		inKey, path := slices.Contains(o.Schema.Key, i), t.options.Path(i)
		t.fields = append(t.fields, RowField(&t.options, i))
		constant := inKey && strings.HasPrefix(o.Add[c.Name], decode.ConstantPrefix)
		if !o.Unread[i] && (NamesTable(&t.options, i) || o.Add[c.Name] == "topic" || constant) {
			origin = append(origin, i)
		} else if !inKey && slices.Contains(o.Tested, i) {
			t.tested = true
		}
		// A field of the event becomes a field of each row, whose name is the entire path.
		if field := o.Fields[c.Name]; strings.HasPrefix(field, decode.EnclosingPrefix) {
			o.Fields[c.Name] = decode.JoinPath([]string{field})
			if !o.Unread[i] && !slices.Contains(t.outer, field) {
				t.outer = append(t.outer, field)
			}
		} else if path != nil && !o.Dropped(path) {
			t.tree.Add(path, i)
			t.columns = append(t.columns, i)
			if inKey {
				t.key = append(t.key, i)
			}
		}
	}
	f, err := decode.NewBatches(o, func(o decode.Options) (decode.Format, error) { return translate.New(o, t) })
	if err != nil {
		return nil, err
	}
	f.AsRow().Event.Origin = origin
	return f, nil
}

func reject(reason decode.Reason, got, want string) *decode.BadRecord {
	return &decode.BadRecord{Reason: reason, Got: got, Want: want}
}

// Translate implements translate.Translator.
func (t *translator) Translate(r *decode.Record, out *translate.Rows) error {
	event, text := open(r.Value, standardized)
	if event == nil {
		return reject(decode.BadSyntax, decode.DescribeJSON(r.Value, 0), "a change event as one object of standard JSON")
	}
	op := event.At(t.Op)
	a, outer := t.actions[string(Content(op))], t.outerFields(event)
	switch {
	case op == nil:
		return reject(decode.Envelope, "a record without an operation", fmt.Sprintf("one at %q, as the connector's envelope says", t.Op))
	case !t.admits(a, event, r), a == skip:
	case t.options.OriginOnly: // as in a truncation, a name that another operation lacks may be any
		out.Add([...]batch.Op{upsert: batch.Upsert, merge: batch.Upsert, remove: batch.Delete,
			0: batch.Truncate, truncate: batch.Truncate, drop: batch.Truncate}[a], appendObject(nil, outer), nil)
	case a == 0:
		return reject(decode.Envelope, fmt.Sprintf("an unknown operation at %q", t.Op),
			"one that the envelope lists: add it to upsert, merge, delete, truncate or skip")
	case t.Only != "" && t.TableOf(event) != t.Only && (a != drop || event.At(t.Table[len(t.Table)-1]) != nil):
		return reject(decode.Envelope, "an event of another source table", "one of "+t.Only+
			", as the envelope's only says: send each table to its own topic, or select this one with where")
	case t.history && (a == truncate || a == drop):
		out.Add(0, appendObject(nil, outer), nil)
	case a == truncate:
		out.Add(batch.Truncate, appendObject(nil, outer), nil)
	case a == drop:
		return reject(decode.Envelope, fmt.Sprintf("the operation %s, which ends the source table", op),
			"a decision on the rows that remain here: delete them, or list the operation in the envelope's truncate or skip")
	default:
		return t.rows(a, event, text, outer, out)
	}
	return nil
}

// TableOf returns the name of an event's source table.
func (s *Source) TableOf(event Object) string {
	var parts [][]byte
	for _, path := range s.Table {
		parts = append(parts, Content(event.At(path)))
	}
	return string(bytes.Join(parts, []byte(".")))
}

// outerFields returns the members for the columns that take a field of the event.
func (t *translator) outerFields(event Object) (outer Object) {
	for _, field := range t.outer {
		if v := event.At(field[len(decode.EnclosingPrefix):]); v != nil {
			outer = append(outer, Member{[]byte(field), ordinal(v)})
		}
	}
	return outer
}

// change is what an event says of one row.
type change struct {
	action
	row, before Object
}

// splitPrefixed moves the fields with a prefix from the row to the former row.
func (c *change) splitPrefixed(prefix string) {
	row := c.row[:0]
	for _, m := range c.row {
		if name, ok := bytes.CutPrefix(m.Name, []byte(prefix)); ok {
			c.before = append(c.before, Member{name, m.Value})
		} else {
			row = append(row, m)
		}
	}
	c.row = row
}

// rows adds the rows of an insert, an update or a delete. The deletes of former keys come first,
// because one statement may move a row to the key that another row leaves.
func (t *translator) rows(a action, event Object, text []byte, outer Object, out *translate.Rows) error {
	changes, err := t.changes(a, event, text)
	if err != nil {
		return err
	}
	var object []byte
	emit := func(op batch.Op, row Object) {
		if out.Err() == nil {
			object = appendObject(object[:0], row, outer)
			out.Add(op, object, t.types.fields)
		}
	}
	add := func(op batch.Op, row Object) {
		padded, fields := t.types.pad(row)
		if !t.history && slices.ContainsFunc(t.key, func(column int) bool { return slices.Contains(fields, t.fields[column]) }) {
			emit(batch.Delete, row) // releases up to 0.4.0 stored the row under its short key
		}
		emit(op, padded)
	}
	op := Content(event.At(t.Op))
	logged := t.Binlog && bytes.EqualFold(op, []byte("update"))
	moves := false
	for i := 0; i < len(changes) && !t.history; i++ {
		if former, err := t.check(&changes[i]); err != nil {
			return err
		} else if former != nil {
			add(batch.Delete, former)
			moves = true
		} else if logged && a == upsert && !t.listed[string(op)] {
			t.keepUnlogged(&changes[i])
		}
	}
	if logged && moves {
		changes = t.withoutSuperseded(changes)
	}
	for _, c := range changes {
		if t.history {
			add(0, c.row)
		} else {
			add([...]batch.Op{upsert: batch.Upsert, merge: batch.Merge, remove: batch.Delete}[c.action], c.row)
		}
	}
	return nil
}

// changes splits an event by row.
func (t *translator) changes(a action, event Object, text []byte) (all []change, _ error) {
	rows := Elements(event.At(t.Row))
	befores := Elements(event.At(t.Before))
	keys := Elements(event.At(t.Key))
	if t.Row == decode.WholeValue {
		rows = [][]byte{text}
	}
	n := max(len(rows), len(befores), len(keys), 1)
	if n > decode.ElementsMax {
		return nil, reject(decode.TooLarge, fmt.Sprintf("more than %d rows", decode.ElementsMax), "smaller batches from the producer")
	} else if slices.ContainsFunc([]int{len(rows), len(befores), len(keys)}, func(own int) bool { return own != 0 && own != n }) {
		return nil, reject(decode.Envelope, "different numbers of rows, former rows and keys", "one of each for every row")
	}
	incomplete := slices.ContainsFunc(t.Incomplete, func(path string) bool { v := event.At(path); return v != nil && v[0] != 'f' })
	t.types.read(event.At(t.Types), func(name string) schema.Kind {
		if at := t.tree.Inside[name]; at != nil && at.Columns != nil {
			return t.options.Schema.Columns[at.Columns[0]].Type.Kind
		}
		return 0
	})
	update := parse(event.At(t.Patch))
	for i := range n {
		part := func(of [][]byte) Object {
			if of == nil {
				return nil
			}
			return t.types.convert(parse(objectIn(of[i], standardized)))
		}
		c, key := change{a, part(rows), part(befores)}, part(keys)
		if t.BeforePrefix != "" {
			c.splitPrefixed(t.BeforePrefix)
		}
		if rows == nil && update != nil && n == 1 {
			var ok bool
			if c.row, ok = t.patch(update); !ok && t.lookupFoundNothing(event) {
				return nil, nil
			} else if !ok {
				return nil, reject(decode.MissingValue, "an update of a part of an object or array", "the entire document: "+t.ForRow)
			}
			c.action = merge
		}
		// MongoDB names the nested fields of a shard key by their paths.
		key = slices.DeleteFunc(key, func(m Member) bool { return t.Patch != "" && bytes.Contains(m.Name, []byte(".")) })
		switch {
		case a == remove:
			c.row = c.row.or(c.before).or(key)
		case c.row == nil || incomplete:
			return nil, reject(decode.MissingValue, "a change without its row", fmt.Sprintf("an object at %q: %s", t.Row, t.ForRow))
		default:
			c.row, c.before = c.row.or(key), c.before.or(key)
		}
		all = append(all, c)
	}
	return all, nil
}

// check completes a change as far as its former row allows, and rejects it unless it can be applied
// exactly. If it changes the primary key, former is the row to delete.
func (t *translator) check(c *change) (former Object, _ error) {
	var formerKey Object
	moved := false
	for _, column := range t.key {
		path := t.options.Path(column)
		was := c.before.get(path...)
		if was != nil {
			formerKey = formerKey.or(Object{c.before[c.before.index(path[0])]})
		}
		if c.action == merge {
			c.row = c.row.or(formerKey)
		}
		is := c.row.get(path...)
		if is == nil && c.action != upsert {
			return nil, t.lacks(decode.BadKey, column, "a change without its key", t.ForKey)
		}
		if t.Patch != "" && is != nil && changesType(is, t.options.Schema.Columns[column].Type) {
			return nil, &decode.BadRecord{Reason: decode.BadKey, Column: t.options.Schema.Columns[column].Name,
				Got:  "a key of another type",
				Want: `the column's, because 7 and "7" are two documents: use a table and a pipeline for each type`}
		}
		moved = moved || (c.action != remove && was != nil && !bytes.Equal(was, is))
	}
	if c.action == merge && (moved || t.tested) { // the table may not have the row
		got := "a partial update of a row that where may have left out"
		c.row = c.row.or(c.before)
		if moved {
			c.action, got = upsert, "a partial update that changes the primary key"
		}
		has := c.row.names()
		for _, column := range t.columns {
			if !has[t.options.Path(column)[0]] {
				return nil, t.lacks(decode.MissingValue, column, got, t.ForRow)
			}
		}
	}
	if moved {
		former = formerKey.or(c.row) // with the version of the update
	}
	return former, nil
}

func (t *translator) lacks(reason decode.Reason, column int, got, advice string) error {
	return &decode.BadRecord{Reason: reason, Column: t.options.Schema.Columns[column].Name, Got: got, Want: "this column too: " + advice}
}
