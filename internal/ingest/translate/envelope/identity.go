package envelope

// What an event says of its source table, for decode.SourceCheck and for inference.

import (
	"bytes"
	"strings"

	"nyala/ingest/decode"
	"nyala/internal/mirror"
)

// RowField returns the field of the source's rows that a column reads, or "".
func RowField(o *decode.Options, column int) string {
	path := o.Path(column)
	if path == nil || strings.HasPrefix(o.Fields[o.Schema.Columns[column].Name], decode.EnclosingPrefix) {
		return ""
	}
	return path[0]
}

// admits reports whether an event is to be decoded.
func (t *translator) admits(a action, event Object, r *decode.Record) bool {
	// A condition's gate hides DDL from the translator of the rows, so its probe passes that on.
	if !t.options.ChecksSource() || (t.options.OriginOnly && a != skip && a != drop) {
		return true
	}
	t.Describe(event, r.Key, &t.about)
	if t.options.OriginOnly {
		t.about.Key = nil
	}
	if !t.options.Check.Admits(&t.about, r) {
		return false
	}
	truncatesPartition := a == truncate && t.about.Changes != nil && !t.history
	return !truncatesPartition
}

// Describe fills to from an event and the key of its record.
func (s *Source) Describe(event Object, key []byte, to *mirror.Event) {
	to.Reset()
	op := Content(event.At(s.Op))
	to.Rows, to.Former = s.actions[string(op)].changesRows(), s.Binlog
	var last []byte
	for i, path := range s.Table {
		if i > 0 {
			to.Table = append(to.Table, '.')
		}
		last = Content(event.At(path))
		to.Table = append(to.Table, last...)
	}
	if len(last) == 0 {
		to.Table = to.Table[:0]
	}
	s.describeKey(event, key, to)
	if !to.Rows && !s.listed[string(op)] {
		to.Changes = s.changesOf(string(op), event, string(to.Table))
	} else if string(op) == s.FullRow {
		to.Row = objectText(event.At(s.Row))
	}
}

func (s *Source) describeKey(event Object, key []byte, to *mirror.Event) {
	for names := decode.MembersOf(arrayText(event.At(s.KeyNames))); names.Next(); {
		to.AddKey(Content(names.Value))
	}
	switch {
	case len(to.Key) > 0 || !to.Rows:
	case s.KeyNames != "" && event.index(s.KeyNames) >= 0:
		to.AddKey([]byte(mirror.NoKey))
	case s.Like == "mongodb": // documentKey also has the shard key, which does not identify a document
		to.AddKey([]byte("_id"))
	case s.Like == "maxwell":
		describeMaxwellKey(validated(key), to)
	}
}

func arrayText(v []byte) []byte {
	if len(v) == 0 || v[0] != '[' {
		return nil
	}
	return v
}

// describeMaxwellKey reads {"table": "t", "pk.id": 1}, or ["db", "t", [{"id": 1}]] of kafka_key_format=array.
func describeMaxwellKey(key []byte, to *mirror.Event) {
	for m := decode.MembersOf(objectText(key)); m.Next(); {
		if name, ok := bytes.CutPrefix(Content(m.Name), []byte("pk.")); ok {
			to.AddKey(name)
		} else if string(name) == "_uuid" {
			to.AddKey([]byte(mirror.NoKey))
		}
	}
	if parts := Elements(arrayText(key)); len(parts) == 3 {
		for _, column := range Elements(parts[2]) {
			for _, m := range parse(column) {
				to.AddKey(m.Name)
			}
		}
	}
}

// changesOf lists the effects of an event without rows: by its statement, or else by its operation.
func (s *Source) changesOf(op string, event Object, table string) []mirror.Change {
	if len(s.Table) == 0 {
		return nil
	}
	database := string(Content(event.At(s.Table[0])))
	if s.Binlog && len(s.Table) == 2 {
		if changes := mirror.ChangesOfDDL(string(Content(event.At("sql"))), database); changes != nil {
			return changes
		} else if op == "RENAME" && len(Content(event.At("sql"))) > 0 { // of an index
			return nil
		}
	}
	switch kind := s.Effects[op]; {
	case kind == "":
		return nil
	case kind == mirror.DroppedDatabase || table == "":
		return []mirror.Change{{Kind: mirror.DroppedDatabase, Table: database}}
	case event.At("to.coll") != nil: // the collection that MongoDB's rename replaces
		target := string(Content(event.At("to.db"))) + "." + string(Content(event.At("to.coll")))
		return []mirror.Change{{Kind: kind, Table: table}, {Kind: kind, Table: target}}
	default:
		return []mirror.Change{{Kind: kind, Table: table}}
	}
}
