package erase

// Which dead letters belong to the rows of a purge.

import (
	"context"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

const listedMax = 1000 // dead letters or rows in a report

// finding is why a dead letter is deleted, or what the report says of one that stays.
type finding string

const (
	unrelated                 finding = ""
	byField, byText, byReplay finding = "field", "text", "replay"
	byKey                     finding = "key"

	unsearched finding = "not searched, because they cannot be decoded, and the condition is not = or in on text, integers or UUIDs: " +
		"add --contains TEXT"
	doubtful finding = "that cannot be decoded, with the values in an unknown field: review with nyala dead-letters list, " +
		"and add --contains with a text that only the right ones have"
	elsewhere finding = "with the values in another or an unknown field: to purge them too, add --contains TEXT"
	opaque    finding = "with binary data that cannot be decoded, in which only text can be found: review with nyala dead-letters list"
	foreign   finding = "of other tables with these values: see nyala dead-letters delete --contains TEXT --purge"
)

func (f finding) deletes() bool { return f == byField || f == byText || f == byReplay || f == byKey }

// matcher decides by the fields that the connector maps to the condition's columns. If a record cannot
// be decoded that far, it is listed, and only a text of Contains deletes it.
//
// It is not safe for concurrent use, which suffices because the dead letters have one tablet.
type matcher struct {
	*request
	view *catalog.Snapshot
	rows *selection
	// These find the texts of Contains, the values of the condition, and any of its long values.
	contains, values, long search

	decode func(*batch.Batch, int) (matches, known bool)
	err    error // why records are no longer decoded
}

func (s *Server) newMatcher(ctx context.Context, q *request, view *catalog.Snapshot, rows *selection, contains search) *matcher {
	m := &matcher{request: q, view: view, rows: rows, contains: contains}
	m.values, m.long = searchesOf(rows.requested)
	m.decode = s.decoderOf(ctx, m, ingest.Probe{Condition: rows.requested.Condition()})
	return m
}

// decoderOf returns a function that evaluates a dead letter with a copy of a probe for its connector.
func (s *Server) decoderOf(ctx context.Context, m *matcher, probe ingest.Probe) func(*batch.Batch, int) (matches, known bool) {
	probes := map[string]*ingest.Probe{}
	return func(b *batch.Batch, row int) (matches, known bool) {
		source := sourceOf(b, row)
		if probes[source.Connector] == nil {
			k, _ := m.view.Connector(source.Connector)
			o, _ := s.OptionsOf(configs.Connector{Name: k.Name, Table: k.Table}) // Match fails if it lacks the registry
			probe.Versions, probe.Registry = control.SettingsVersions(k, m.rows.table), o.Kafka.Registry
			probes[k.Name] = new(probe)
		}
		if m.err == nil {
			matches, known, m.err = probes[source.Connector].Match(ctx, source, deadLetterOf(b, row))
		}
		return matches, known
	}
}

func (m *matcher) ours(b *batch.Batch, row int) bool {
	return writes(m.view, sourceOf(b, row), m.rows.table.Name)
}

func (m *matcher) isReplayed(b *batch.Batch, row int) bool {
	_, found := slices.BinarySearchFunc(m.Replayed, keyOf(letterSchema, b, row), slices.Compare)
	return found
}

func (m *matcher) hasPurgedKey(letter []byte) bool {
	_, found := slices.BinarySearchFunc(m.OfKeys, letter, slices.Compare)
	return found
}

func (m *matcher) hasLong(r record) bool { return r.has(m.values) && r.has(m.long) }

func (m *matcher) find(b *batch.Batch, row int) finding {
	r := letterRecord(b, row)
	switch ours := m.ours(b, row); {
	case m.isReplayed(b, row):
		return byReplay
	case !ours && (r.has(m.contains) || r.has(m.values)):
		return foreign
	case !ours:
		return unrelated
	}
	switch matches, known := m.decode(b, row); {
	case matches:
		return byField
	case r.has(m.contains):
		return byText
	case m.hasPurgedKey(keyOf(letterSchema, b, row)):
		return byKey
	case known && m.hasLong(r), !known && r.has(m.values) && m.contains != nil:
		return elsewhere
	case known:
	case r.has(m.values):
		return doubtful
	case m.values == nil && m.contains == nil:
		return unsearched
	case slices.ContainsFunc(r, isBinary):
		return opaque
	}
	return unrelated
}

// findClaim selects rows of nyala.replays. One that has other columns follows its dead letter.
func (m *matcher) findClaim(b *batch.Batch, row int) (matches, known bool) {
	if !m.ours(b, row) {
		return false, true
	}
	if m.hasPurgedKey(keyOf(replaySchema, b, row)) {
		return true, true
	}
	entry := cell(replaySchema, b, "row", row).Bytes
	matches, known = replayMatches(m.rows, entry)
	return matches || !known && (m.isReplayed(b, row) || record{entry}.has(m.contains)), known
}

// purgeSystemTables deletes dead letters before their claims, so that none is replayed twice.
func (r *run) purgeSystemTables(ctx context.Context) error {
	var replayed [][]byte
	m, unknown := r.selected.matcher, map[string]bool{} // true if its text has the values
	err := r.eachInTable(ctx, r.selected.replays.all(), func(b *batch.Batch, row int) {
		if matches, known := m.findClaim(b, row); matches {
			replayed = append(replayed, keyOf(replaySchema, b, row))
		} else if !known {
			unknown[string(keyOf(replaySchema, b, row))] = m.hasLong(record{cell(replaySchema, b, "row", row).Bytes})
		}
	})
	if err != nil {
		return err
	}
	r.Replayed = slices.SortedFunc(slices.Values(replayed), slices.Compare)
	err = r.listLetters(ctx, func(key []byte) {
		if _, ok := unknown[string(key)]; ok {
			replayed = append(replayed, key)
			delete(unknown, string(key))
		}
	})
	if err != nil {
		return err
	}
	r.Replayed = slices.SortedFunc(slices.Values(replayed), slices.Compare)
	if len(unknown) > 0 {
		r.outOfReach("%s replayed with other columns, in whose copy in nyala.replays only text can be found",
			english.Plural(len(unknown), "dead letter", ""))
	}
	before := len(r.report().Remaining)
	if err := r.deleteFrom(ctx, r.selected.letters); err != nil || len(r.report().Remaining) > before {
		return err
	}
	if m.contains == nil && slices.Contains(slices.Collect(maps.Values(unknown)), true) {
		r.remains("copies in nyala.replays that have other columns, and contain the values: add --contains TEXT")
	}
	return r.deleteFrom(ctx, r.selected.replays)
}

// listLetters reports the dead letters that will be deleted, and those that stay although they may have
// the values. It passes the keys of the former to selected.
func (r *run) listLetters(ctx context.Context, selected func(key []byte)) error {
	m, counts, first := r.selected.matcher, map[finding]int{}, map[finding]api.SelectedLetter{}
	err := r.eachInTable(ctx, r.selected.letters.all(), func(b *batch.Batch, row int) {
		f := m.find(b, row)
		counts[f]++
		if f.deletes() {
			selected(keyOf(letterSchema, b, row))
			r.listLetter(b, row, f)
		} else if counts[f] == 1 {
			first[f] = selectedLetter(b, row, f)
		}
	})
	for _, f := range []finding{unsearched, doubtful, elsewhere, opaque, foreign} {
		report := r.outOfReach
		if f == unsearched || f == doubtful {
			report = r.remains
		}
		l := first[f]
		if counts[f] > 0 {
			report("%s %s (the first is %s:%d:%d)", english.Plural(counts[f], "dead letter", ""), f, l.Topic, l.Partition, l.Offset)
		}
	}
	if m.err != nil {
		r.remains("dead letters that could not be decoded: repeat the command once the schema registry works: %v", m.err)
	}
	return err
}

func (r *run) listLetter(b *batch.Batch, row int, by finding) {
	r.update(func(d *api.Deletion) {
		if len(d.Letters) < listedMax {
			d.Letters = append(d.Letters, selectedLetter(b, row, by))
		}
	})
}

func selectedLetter(b *batch.Batch, row int, by finding) api.SelectedLetter {
	l, connector := deadLetterOf(b, row), sourceOf(b, row).Connector
	return api.SelectedLetter{Connector: connector, Topic: l.Topic, Partition: l.Partition, Offset: l.Offset, By: string(by)}
}

func deadLetterOf(b *batch.Batch, row int) *ingest.DeadLetter {
	v := func(column string) schema.Value { return cell(letterSchema, b, column, row) }
	bytes := func(column string) []byte {
		if v(column).Null {
			return nil
		}
		return append([]byte{}, v(column).Bytes...) // an empty value is not a tombstone
	}
	return &ingest.DeadLetter{
		Topic: string(v("topic").Bytes), Partition: int32(v("partition").Int), Offset: v("offset").Int, Timestamp: v("timestamp").Int,
		Key: bytes("key"), Value: bytes("value"), Headers: bytes("headers"),
	}
}
