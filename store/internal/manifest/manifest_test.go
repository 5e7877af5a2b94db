package manifest

import (
	"bytes"
	"testing"

	"nyala/offsets"
	"nyala/store/internal/deletion"
	"nyala/store/rowset"
	"nyala/store/schema"
)

func sampleManifest() *Manifest {
	m := emptyOf(9)
	m.Durable = Durable{Index: 12, Term: 3, Members: []byte("members"), MembersIndex: 2}
	m.Freeze, m.Timestamp, m.Horizon, m.Committed = 12, 500, 20, 13
	m.Ledger.Advance(offsets.Segment{Source: offsets.Source{Connector: "c"}, Range: offsets.Range{Next: 7}})
	m.RowSets = []Listing{NewListing(Added{ID: 4, Rows: 10, Parquet: File{Size: 100}, Keys: File{Size: 50}})}
	for _, k := range []deletion.Row{{Number: 0, At: 499}, {Number: 3, At: 500}, {Number: 9, At: 1}} {
		m.RowSets[0].Recent.Set(k.Number, k.At)
	}
	return m
}

// written re-encodes a parsed manifest.
func (m *Manifest) written() []byte { return m.AppendTo(nil) }

// The parser never panics, and any accepted input encodes back to the same bytes.
func FuzzManifest(f *testing.F) {
	f.Add(sampleManifest().written())
	f.Add(emptyOf(1).AppendTo(nil))
	changed := sampleManifest()
	changed.SchemaVersion, changed.Schema = 2, secondSchema()
	f.Add(changed.written())
	changed.Freeze = 7
	f.Add(changed.written())
	idle := sampleManifest()
	idle.Freeze = 7
	f.Add(idle.written())
	idle.DeletionFiles = true
	idle.RowSets[0].Summary = &rowset.Summary{Least: []byte("a"), Greatest: []byte("b"), Ranges: []rowset.ColumnRange{{ID: 1}}}
	idle.RowSets[0].Runs = []Run{{In: DeletionFile{6, File{Size: 40}}, Size: 34, Chunks: 1, Count: 1}}
	f.Add(idle.written())
	idle.RowSets[0].Cold = &ColdCopy{Directory: "s3://lake/cold", Stub: File{Size: 30}}
	f.Add(idle.written())
	f.Fuzz(func(t *testing.T, b []byte) {
		dump(b)
		m, err := Parse(b)
		if err != nil {
			return
		}
		again, err := Parse(m.written())
		if err != nil || !bytes.Equal(again.written(), m.written()) {
			t.Fatalf("%v\n%s\n%s", err, dump(b), dump(m.written()))
		}
	})
}

// Any file is either rejected or yields one of its records.
func FuzzManifestFile(f *testing.F) {
	one := manifestRecord(manifestMagic, 1, sampleManifest().written())
	two := append(bytes.Clone(one), manifestRecord(manifestMagic, 2, emptyOf(1).AppendTo(nil))...)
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
	old, fresh := m.RowSets[0], NewListing(m.RowSets[0].Added)
	fresh.ID = 14
	before := m.base()
	m.Timestamp = 600
	old.Recent.Set(5, 550)
	old.Recent.Set(7, 600)
	fresh.Recent.Set(1, 40)
	m.RowSets = append(m.RowSets, fresh)
	return m.appendChanges(nil, before)
}

// A manifest delta is either rejected or refers only to existing rows.
func FuzzManifestChanges(f *testing.F) {
	f.Add(sampleChanges())
	m := sampleManifest()
	f.Add(m.WithoutRowSets().appendChanges(nil, m.base()))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := sampleManifest().next(b)
		if err != nil {
			return
		}
		for _, r := range m.RowSets {
			r.Recent.Span(r.Rows, r.Rows+1<<15, deletion.EndOfTime, func(row uint32, _ Timestamp) {
				t.Fatalf("row %d of %d is deleted", row, r.Rows)
			})
		}
	})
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

func ignoreStep(Step) {}

func emptyOf(tablet uint64) *Manifest {
	return &Manifest{Tablet: tablet, SchemaVersion: 1, Ledger: &offsets.Ledger{}}
}

// secondSchema returns a schema to which a column has been added.
func secondSchema() *schema.Schema {
	return &schema.Schema{Version: 2, Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "k", Type: schema.Type{Kind: schema.Int64}},
		{ID: 2, Name: "v", Type: schema.Type{Kind: schema.Int64}, Nullable: true, Since: 2},
	}}
}

// dump returns the text of an encoded manifest, or its error.
func dump(b []byte) string {
	m, err := Parse(b)
	if err != nil {
		return err.Error()
	}
	return m.String()
}
