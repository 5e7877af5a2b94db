package store

import (
	"bytes"
	"encoding/binary"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/rowset"
)

func sampleManifest() *manifest {
	m := emptyManifest(Spec{ID: 9, Schema: pairSchema()})
	m.durable = Durable{Index: 12, Term: 3, Members: []byte("members"), MembersIndex: 2}
	m.freeze, m.timestamp, m.horizon, m.committed = 12, 500, 20, 13
	m.ledger.Advance(offsets.Segment{Source: offsets.Source{Connector: "c"}, Range: offsets.Range{Next: 7}})
	m.rowsets = []manifestRowSet{newManifestRowSet(added{id: 4, rows: 10, parquet: file{size: 100}, keys: file{size: 50}})}
	for _, k := range []deletion.Row{{Number: 0, At: 499}, {Number: 3, At: 500}, {Number: 9, At: 1}} {
		m.rowsets[0].recent.Set(k.Number, k.At)
	}
	return m
}

// written re-encodes a parsed manifest.
func (m *manifest) written() []byte { return m.appendTo(nil) }

// The parser never panics, and any accepted input encodes back to the same bytes.
func FuzzManifest(f *testing.F) {
	f.Add(sampleManifest().written())
	f.Add(emptyManifest(Spec{ID: 1, Schema: pairSchema()}).appendTo(nil))
	changed := sampleManifest()
	changed.schema, changed.changed = 2, appended(pairSchema(), 0)
	f.Add(changed.written())
	changed.freeze = 7
	f.Add(changed.written())
	idle := sampleManifest()
	idle.freeze = 7
	f.Add(idle.written())
	idle.deletionFiles = true
	idle.rowsets[0].summary = &rowset.Summary{Least: []byte("a"), Greatest: []byte("b"), Ranges: []rowset.ColumnRange{{ID: 1}}}
	idle.rowsets[0].runs = []deletionRun{{in: deletionFile{6, file{size: 40}}, size: 34, chunks: 1, count: 1}}
	f.Add(idle.written())
	idle.rowsets[0].cold = &coldCopy{coldDirectory, file{size: 30}}
	f.Add(idle.written())
	f.Fuzz(func(t *testing.T, b []byte) {
		DumpManifest(b)
		m, err := parseManifest(b)
		if err != nil {
			return
		}
		again, err := parseManifest(m.written())
		if err != nil || !bytes.Equal(again.written(), m.written()) {
			t.Fatalf("%v\n%s\n%s", err, DumpManifest(b), DumpManifest(m.written()))
		}
	})
}

// Any file is either rejected or yields one of its records.
func FuzzManifestFile(f *testing.F) {
	one := manifestRecord(manifestMagic, 1, sampleManifest().written())
	two := append(bytes.Clone(one), manifestRecord(manifestMagic, 2, emptyManifest(Spec{ID: 1, Schema: pairSchema()}).appendTo(nil))...)
	f.Add(one)
	f.Add(two)
	f.Add(two[:len(two)-9])
	f.Add(append(bytes.Clone(two), make([]byte, 100)...))
	f.Add(append(bytes.Clone(one), manifestRecord(manifestMagic, 2, sampleChanges())...))
	f.Fuzz(func(t *testing.T, b []byte) {
		last, err := readManifests(b)
		if err == nil && (last.bodies == nil || last.end > len(b)) {
			t.Fatalf("no record and no error; end %d of %d", last.end, len(b))
		}
		if m, err := last.manifest(); err == nil && m != nil {
			_ = m.String()
		}
	})
}

// sampleChanges returns a delta from sampleManifest that deletes rows and adds a rowset.
func sampleChanges() []byte {
	m := sampleManifest()
	old, fresh := m.rowsets[0], newManifestRowSet(m.rowsets[0].added)
	fresh.id = 14
	before := m.base()
	m.timestamp = 600
	old.recent.Set(5, 550)
	old.recent.Set(7, 600)
	fresh.recent.Set(1, 40)
	m.rowsets = append(m.rowsets, fresh)
	return m.appendChanges(nil, before)
}

// A manifest delta is either rejected or refers only to existing rows.
func FuzzManifestChanges(f *testing.F) {
	f.Add(sampleChanges())
	m := sampleManifest()
	f.Add(m.withoutRowsets().appendChanges(nil, m.base()))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := sampleManifest().next(b)
		if err != nil {
			return
		}
		for _, r := range m.rowsets {
			r.recent.Span(r.rows, r.rows+chunkRows, deletion.EndOfTime, func(row uint32, _ Timestamp) {
				t.Fatalf("row %d of %d is deleted", row, r.rows)
			})
		}
	})
}

func FuzzCommand(f *testing.F) {
	f.Add(freezeCommand{horizon: -5, after: 3, format: rowset.SmallPages}.entry()[batch.HeaderSize:])
	f.Add(commitCommand{freeze: 7, removed: []uint64{1, 2}, added: sampleManifest().addedOnes()}.entry()[batch.HeaderSize:])
	f.Add(commitCommand{freeze: 7, deletionFiles: true}.entry()[batch.HeaderSize:])
	f.Add(compactCommand{removed: []uint64{1}, fileRows: 9}.entry()[batch.HeaderSize:])
	f.Add(AdvanceEntry(5)[batch.HeaderSize:])
	f.Add(FenceEntry(offsets.SettingsFloor{Connector: "app", Version: 2})[batch.HeaderSize:])
	f.Add(ForgetEntry(offsets.SettingsFloor{Connector: "app", Version: 2})[batch.HeaderSize:])
	f.Add(SchemaEntry(appended(pairSchema(), 1))[batch.HeaderSize:])
	f.Add(offloadCommand{2, coldDirectory, []offloaded{{sampleManifest().addedOnes()[0], file{size: 30}}}}.written())
	f.Fuzz(func(t *testing.T, body []byte) {
		if c, err := parseOffload(body); err == nil && !bytes.Equal(c.written(), body) {
			t.Fatal("offload")
		}
		if s, err := parseSchema(body); err == nil && !bytes.Equal(SchemaEntry(s)[batch.HeaderSize:], body) {
			t.Fatal("schema")
		}
		if c, err := parseFreeze(body); err == nil && !bytes.Equal(c.entry()[batch.HeaderSize:], body) {
			t.Fatal("freeze")
		}
		if c, err := parseCommit(body); err == nil && !bytes.Equal(c.entry()[batch.HeaderSize:], body) {
			t.Fatal("commit")
		}
		if c, err := parseCompact(body); err == nil && !bytes.Equal(c.entry()[batch.HeaderSize:], body) {
			t.Fatal("compact")
		}
		if to, _, err := parseAdvance(body); err == nil && !bytes.HasPrefix(body, AdvanceEntry(to)[batch.HeaderSize:]) {
			t.Fatal("advance")
		}
		if f, forget, err := parseFence(body); err == nil {
			entry := FenceEntry(f)
			if forget {
				entry = ForgetEntry(f)
			}
			if !bytes.Equal(entry[batch.HeaderSize:], body) {
				t.Fatal("fence")
			}
		}
		for _, k := range []batch.Kind{batch.KindWrite, batch.KindFreeze, batch.KindCommit, batch.KindAdvance, batch.KindFence,
			batch.KindSchema, batch.KindOffload, batch.KindDrop, 77} {
			DumpEntry(command(k, body))
		}
		if r, err := ParseResult(body); err == nil {
			if again, err := ParseResult(r.Append(nil)); err != nil || again != r {
				t.Fatal("result")
			}
		}
	})
}

// written returns the body of the command.
func (c offloadCommand) written() []byte {
	rowsets := binary.LittleEndian.AppendUint32(nil, uint32(len(c.rowsets)))
	for _, o := range c.rowsets {
		rowsets = appendFile(appendAdded(rowsets, o.added), o.stub)
	}
	return Offload{Directory: c.directory, RowSets: rowsets}.Entry(c.wakes)[batch.HeaderSize:]
}

func (m *manifest) addedOnes() (out []added) {
	for _, r := range m.rowsets {
		out = append(out, r.added)
	}
	return out
}

// Damage that precedes an intact record is corruption. Damage to the last record counts as a torn
// write.
func TestCorruptManifestFile(t *testing.T) {
	body, changes := sampleManifest().written(), sampleChanges()
	b := manifestRecord(manifestMagic, 1, body)
	size := len(b)
	b = append(b, manifestRecord(manifestMagic, 2, changes)...)
	for at := range b {
		c := bytes.Clone(b)
		c[at] ^= 0x10
		last, err := readManifests(c)
		seq := last.seq
		padding := at < size && at >= manifestHeader+len(body) || at >= size+manifestHeader+len(changes)
		switch {
		case padding && err == nil && seq == 2:
		case at < size && err == nil:
			t.Fatalf("byte %d flipped: got record %d", at, seq)
		case at >= size && !padding && (err != nil || seq != 1):
			t.Fatalf("byte %d flipped: got record %d %v", at, seq, err)
		}
	}
}
