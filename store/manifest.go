package store

// A manifest: everything that a tablet is at one log index.

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Durable is how far a tablet is on disk: entries at or below Index are in its manifest.
type Durable struct {
	Index, Term  uint64
	Members      []byte // the newest membership entry as of Index, opaque
	MembersIndex uint64
}

// manifest says everything that a tablet is as of one log index, beside the content of the files
// that it names. It is self-contained: it is what a lagging replica is given. The tablet's own file
// has it, too, but mostly as changes since the one before (manifest_changes.go).
//
// Its deletion vectors are those of all rowsets up to exactly the durable index, never later and
// never of some rowsets only: the log above that index is applied again to it, and finds each row
// in the state in which it was found the first time. Deaths from above the index would hide rows
// from replayed inserts.
//
//	1  version: 4 if the tablet was closed or opened, else 3 if no Freeze is at the durable index, else 2 if there is a schema, else 1
//	3  zero
//	8  tablet
//	4  schema version
//	   from version 2 on: 4  length, schema; from version 3 on the length is 0 if no columns were appended since the tablet was made
//	   from version 3 on: 8  index of the newest Freeze
//	   in version 4: 8  index of the Close behind which the tablet takes no rows, or 0    4  number of the last Open
//	8  durable index     8  its term
//	8  last timestamp as of the durable index
//	8  history horizon as of the durable index
//	8  index of the newest Commit carried out
//	8  index of the membership entry    4  length, members
//	4  length, ledger (package offsets) as of the durable index
//	4  rowsets, each:
//	     as in a Commit: 8 id, 8 rows, two files of 8 size, 32 hash
//	     4  deaths, each: uvarint rows since the one before (plus one; the first from -1), uvarint durable timestamp - death
type manifest struct {
	tablet    uint64
	schema    uint32
	changed   *schema.Schema // nil: the one that the tablet was made with
	durable   Durable
	freeze    uint64 // index of the newest Freeze: the durable index, unless the tablet was idle (idle.go)
	timestamp Timestamp
	horizon   Timestamp
	openness
	committed uint64
	ledger    *offsets.Ledger
	rowsets   []manifestRowSet
}

type manifestRowSet struct {
	added
	deaths []death // in row order, unless they were read from several records of a file
}

type death struct {
	row uint32
	at  Timestamp
}

const (
	manifestVersion       = 1
	manifestVersionSchema = 2
	manifestVersionIdle   = 3
	manifestVersionSleep  = 4
)

// manifestOf is the tablet as of the last entry of s, which has the timestamp at. The rowsets, and
// the newest Commit carried out, are not in it.
func (t *Tablet) manifestOf(s *state, at Timestamp) manifest {
	return manifest{
		tablet: uint64(t.spec.ID), schema: s.schema.Version, changed: t.changed(s.schema),
		durable: Durable{Index: s.applied, Term: s.term, Members: s.members, MembersIndex: s.membersAt}, freeze: s.lastFreeze,
		timestamp: at, horizon: s.horizon, openness: s.openness, ledger: s.ledger.Clone(),
	}
}

func (m *manifest) withoutRowsets() *manifest {
	out := *m
	out.rowsets = nil
	return &out
}

// manifestBody is the durable manifest's content. It is made anew each time: the deaths of a large
// tablet take megabytes.
func (s *state) manifestBody() []byte { return s.saved.appendTo(nil, s.disks) }

// rowSetsBytes is about what a manifest takes for these rowsets.
func rowSetsBytes(disks []*diskRowSet) int {
	size := 4
	for _, d := range disks {
		size += addedBytes + 4 + deathBytes*int(d.deaths.count.Load())
	}
	return size
}

// appendTo appends m with the rowsets disks and their deaths up to m's timestamp.
func (m *manifest) appendTo(b []byte, disks []*diskRowSet) []byte {
	b = binary.LittleEndian.AppendUint32(slices.Grow(m.appendHead(b), rowSetsBytes(disks)), uint32(len(disks)))
	for _, d := range disks {
		b, _ = m.appendDeaths(appendAdded(b, d.added), d, math.MinInt64)
	}
	return b
}

// appendHead appends m up to its rowsets.
func (m *manifest) appendHead(b []byte) []byte {
	le := binary.LittleEndian
	version := byte(manifestVersion)
	switch {
	case m.openness != openness{}:
		version = manifestVersionSleep
	case m.freeze != m.durable.Index:
		version = manifestVersionIdle
	case m.changed != nil:
		version = manifestVersionSchema
	}
	b = append(b, version, 0, 0, 0)
	b = le.AppendUint64(b, m.tablet)
	b = le.AppendUint32(b, m.schema)
	if version != manifestVersion {
		var text []byte
		if m.changed != nil {
			text = m.changed.Text()
		}
		b = le.AppendUint32(b, uint32(len(text)))
		b = append(b, text...)
	}
	if version >= manifestVersionIdle {
		b = le.AppendUint64(b, m.freeze)
	}
	if version == manifestVersionSleep {
		b = le.AppendUint64(b, m.closed)
		b = le.AppendUint32(b, m.wakes)
	}
	b = le.AppendUint64(b, m.durable.Index)
	b = le.AppendUint64(b, m.durable.Term)
	b = le.AppendUint64(b, uint64(m.timestamp))
	b = le.AppendUint64(b, uint64(m.horizon))
	b = le.AppendUint64(b, m.committed)
	b = le.AppendUint64(b, m.durable.MembersIndex)
	b = le.AppendUint32(b, uint32(len(m.durable.Members)))
	b = append(b, m.durable.Members...)
	ledger := m.ledger.AppendTo(nil)
	b = le.AppendUint32(b, uint32(len(ledger)))
	return append(b, ledger...)
}

// deathBytes is what a death takes in a manifest if rows live for days. There may be millions: the
// bytes are made in place.
const deathBytes = 7

// appendDeaths appends the deaths in d after since and up to m's timestamp, and says how many.
func (m *manifest) appendDeaths(b []byte, d *diskRowSet, since Timestamp) ([]byte, uint32) {
	at, n, last := len(b), uint32(0), -1
	b = append(b, 0, 0, 0, 0)
	d.deaths.between(0, d.added.rows, since, m.timestamp, func(row uint32, died Timestamp) {
		b = binary.AppendUvarint(b, uint64(int(row)-last))
		b = binary.AppendUvarint(b, uint64(m.timestamp-died))
		n, last = n+1, int(row)
	})
	binary.LittleEndian.PutUint32(b[at:], n)
	return b, n
}

func parseManifest(b []byte) (*manifest, error) {
	r := &reader{b: b}
	m, err := r.head()
	if err != nil {
		return nil, err
	}
	n := r.count(addedBytes + 4)
	for i := 0; i < n && r.err == nil; i++ {
		s := manifestRowSet{added: r.added()}
		r.deaths(&s, m.timestamp)
		m.rowsets = append(m.rowsets, s)
	}
	return m, r.end("manifest")
}

// head reads what appendHead wrote.
func (r *reader) head() (*manifest, error) {
	head := r.take(4)
	if r.err == nil && (head[0] < manifestVersion || head[0] > manifestVersionSleep) {
		why := vfs.ErrNewerFormat // the checksum of its record holds
		if head[0] < manifestVersion {
			why = batch.ErrCorrupt
		}
		return nil, fmt.Errorf("store: manifest: version %d, want at most %d: %w", head[0], manifestVersionSleep, why)
	}
	m := &manifest{tablet: r.u64(), schema: r.u32()}
	if head[0] != manifestVersion {
		r.schema(m, head[0] >= manifestVersionIdle)
	}
	if head[0] >= manifestVersionIdle {
		m.freeze = r.u64()
	}
	if head[0] == manifestVersionSleep {
		m.closed, m.wakes = r.u64(), r.u32()
	}
	m.durable.Index, m.durable.Term = r.u64(), r.u64()
	if head[0] < manifestVersionIdle {
		m.freeze = m.durable.Index
	}
	if r.err == nil && m.freeze > m.durable.Index {
		r.err = fmt.Errorf("newest Freeze at %d, want at most the durable index %d", m.freeze, m.durable.Index)
	}
	m.timestamp, m.horizon, m.committed = int64(r.u64()), int64(r.u64()), r.u64()
	m.durable.MembersIndex = r.u64()
	m.durable.Members = slices.Clone(r.bytes())
	ledger := r.bytes()
	if r.err != nil {
		return nil, r.end("manifest")
	}
	var err error
	if m.ledger, err = offsets.ParseLedger(ledger); err != nil {
		return nil, fmt.Errorf("store: manifest: %w: %w", err, batch.ErrCorrupt)
	}
	return m, nil
}

func (r *reader) schema(m *manifest, optional bool) {
	text := r.bytes()
	if r.err != nil || optional && len(text) == 0 {
		return
	}
	if m.changed, r.err = schema.ParseSchema(text); r.err == nil && m.changed.Version != m.schema {
		r.err = fmt.Errorf("schema of version %d, want %d", m.changed.Version, m.schema)
	}
}

// deaths reads what appendDeaths wrote, and adds it to those of s.
func (r *reader) deaths(s *manifestRowSet, until Timestamp) {
	n := r.count(2)
	s.deaths = slices.Grow(s.deaths, n)
	row := int64(-1)
	for i := 0; i < n && r.err == nil; i++ {
		step, ago := r.uvarint(), r.uvarint()
		if step == 0 || step > s.rows || row+int64(step) >= int64(s.rows) {
			r.err = fmt.Errorf("rowset %d: death of row %d + %d of %d", s.id, row, step, s.rows)
			return
		}
		row += int64(step)
		s.deaths = append(s.deaths, death{uint32(row), until - int64(ago)})
	}
}

// files are those that the manifest names, with their sizes and hashes.
func (m *manifest) files() map[string]file {
	out := map[string]file{}
	for _, r := range m.rowsets {
		for i, name := range r.names() {
			out[name] = r.added.files()[i]
		}
	}
	return out
}

// DumpManifest prints a manifest, as Tablet.Manifest returns it, for `nyala dump` and goldens.
func DumpManifest(b []byte) string {
	m, err := parseManifest(b)
	if err != nil {
		return err.Error() + "\n"
	}
	return m.String()
}

// String has a line for each thing that a manifest says, but only the number of deaths.
func (m *manifest) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "tablet %d schema %d\n", m.tablet, m.schema)
	if m.changed != nil {
		for _, c := range m.changed.Columns {
			if c.Since > 0 {
				fmt.Fprintf(&s, "column %d %s %s since schema %d\n", c.ID, c.Name, c.Type, c.Since)
			}
		}
	}
	fmt.Fprintf(&s, "durable %d term %d timestamp %d horizon %d committed %d members %d (%d bytes)\n",
		m.durable.Index, m.durable.Term, m.timestamp, m.horizon, m.committed, m.durable.MembersIndex, len(m.durable.Members))
	if m.freeze != m.durable.Index {
		fmt.Fprintf(&s, "idle since freeze %d\n", m.freeze)
	}
	if m.openness != (openness{}) {
		fmt.Fprintf(&s, "closed at %d, woken %d times\n", m.closed, m.wakes)
	}
	for source, next := range m.ledger.All() {
		fmt.Fprintf(&s, "ledger %s %d\n", source, next)
	}
	for _, f := range m.ledger.Floors() {
		fmt.Fprintf(&s, "fence %s settings version %d\n", f.Connector, f.Version)
	}
	for _, r := range m.rowsets {
		fmt.Fprintf(&s, "rowset %d rows %d dead %d parquet %d %s keys %d %s\n",
			r.id, r.rows, len(r.deaths), r.parquet.size, r.parquet.hash, r.keys.size, r.keys.hash)
	}
	return s.String()
}
