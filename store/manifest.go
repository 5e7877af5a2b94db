package store

// The manifest, which is the complete state of a tablet at one log index.

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"nyala/internal/reserve"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Durable is the position up to which a tablet is on disk. Its manifest includes all entries up to
// Index.
type Durable struct {
	Index, Term  uint64
	Members      []byte // the newest membership entry as of Index, opaque
	MembersIndex uint64
}

// manifest is the complete state of a tablet at one log index, apart from the contents of the files
// that it lists. It is self-contained, so it can be sent to a lagging replica. The tablet's own
// manifest file mostly stores it as a delta from the previous one (manifest_changes.go).
//
// Its deletion vectors cover all rowsets, up to exactly the durable index. Replaying the log after
// that index then finds each row in the same state as the first time. Later deletions would hide
// rows from replayed inserts.
//
//	1  version: 7 if deletions are in files, else 6 if a leader has reserved timestamps, else 5 if
//	   the tablet had a purge, else 4 if it was closed or opened, else 3 if no Freeze is at the
//	   durable index, else 2 if there is a schema, else 1
//	1  1 if a purge exempts rowsets, else 0
//	1  1 if it has a deleteRecord, which needs data format 9, else 0
//	1  1 if a rowset is cold, which needs data format 9, else 0
//	8  tablet
//	4  schema version
//	   from version 2 on: 4  length, schema; from version 3 on, the length is 0 for the initial schema
//	   from version 3 on: 8  index of the newest Freeze
//	   from version 4 on: 8  index of the Close in effect, or 0    4  number of the last Open
//	   from version 5 on: 8  purge time
//	   if it exempts rowsets: 4  their number, each: 8  fingerprint
//	   from version 6 on: 8  term of the reservation    8  its last timestamp
//	   with a deleteRecord: its five times, 8 bytes each
//	8  durable index     8  its term
//	8  last timestamp as of the durable index
//	8  history horizon as of the durable index
//	8  index of the last executed Commit
//	8  index of the membership entry    4  length, members
//	4  length, ledger (package offsets) as of the durable index
//	4  rowsets, each as in manifestRowSet
//	   if one is cold, for each rowset: its coldCopy, or 4 zero
type manifest struct {
	tablet    uint64
	schema    uint32
	changed   *schema.Schema // nil if the tablet still has its initial schema
	durable   Durable
	freeze    uint64 // index of the newest Freeze: the durable index, unless the tablet was idle (idle.go)
	timestamp Timestamp
	horizon   Timestamp
	purge     purgeOrder
	deletes   deleteRecord
	reserved  reserve.Span
	openness
	committed uint64
	ledger    *offsets.Ledger
	rowsets   []manifestRowSet

	deletionFiles bool // deletions are in files; set by the first Commit of data format 8, and never reset
}

const (
	manifestVersion       = 1
	manifestVersionSchema = 2
	manifestVersionIdle   = 3
	manifestVersionSleep  = 4
	manifestVersionPurge  = 5
	manifestVersionReads  = 6
	manifestVersionFiles  = 7
)

// manifestOf returns the manifest as of the last entry of s, whose timestamp is at. It omits the
// rowsets and the index of the last executed Commit.
func (t *Tablet) manifestOf(s *state, at Timestamp) manifest {
	return manifest{
		tablet: uint64(t.spec.ID), schema: s.schema.Version, changed: t.changed(s.schema),
		durable: Durable{Index: s.applied, Term: s.term, Members: s.members, MembersIndex: s.membersAt}, freeze: s.lastFreeze,
		timestamp: at, horizon: s.horizon, purge: s.purge, reserved: s.reserved, openness: s.openness, ledger: s.ledger.Clone(),
		deletes: s.deletes,
	}
}

func (m *manifest) withoutRowsets() *manifest {
	out := *m
	out.rowsets = nil
	return &out
}

// withRowSets returns a copy of m that lists disks.
func (m *manifest) withRowSets(disks []*diskRowSet) *manifest {
	out := *m
	out.rowsets = make([]manifestRowSet, len(disks))
	for i, d := range disks {
		out.rowsets[i] = d.manifestRowSet
	}
	return &out
}

// manifestBody encodes the durable manifest.
func (s *state) manifestBody() []byte { return s.saved.withRowSets(s.disks).appendTo(nil) }

// appendTo encodes m, with the deletions up to its timestamp.
func (m *manifest) appendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(slices.Grow(m.appendHead(b), m.rowSetsBytes()), uint32(len(m.rowsets)))
	for i := range m.rowsets {
		r := &m.rowsets[i]
		b, _ = m.appendDetails(appendAdded(b, r.added), r, nil)
	}
	if m.hasCold() {
		b = m.appendCold(b)
	}
	return b
}

// appendHead encodes the part of m that precedes its rowsets.
func (m *manifest) appendHead(b []byte) []byte {
	le := binary.LittleEndian

	// The version is the lowest one that can express m, so that an older release can read the
	// manifest of a tablet that uses no newer feature.
	version := byte(manifestVersion)
	switch {
	case m.deletionFiles:
		version = manifestVersionFiles
	case m.reserved != reserve.Span{}:
		version = manifestVersionReads
	case m.purge.at != 0:
		version = manifestVersionPurge
	case m.openness != openness{}:
		version = manifestVersionSleep
	case m.freeze != m.durable.Index:
		version = manifestVersionIdle
	case m.changed != nil:
		version = manifestVersionSchema
	}

	exempts := byte(min(len(m.purge.exempt), 1))
	var deletes, cold byte
	if m.hasCold() {
		cold = 1
	}
	if m.deletes != (deleteRecord{}) {
		deletes = 1
	}
	b = append(b, version, exempts, deletes, cold)

	// Each version has the fields of all earlier ones. Those with a flag do not depend on the
	// version.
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
	if version >= manifestVersionSleep {
		b = le.AppendUint64(b, m.closed)
		b = le.AppendUint32(b, m.wakes)
	}
	if version >= manifestVersionPurge {
		b = le.AppendUint64(b, uint64(m.purge.at))
	}
	if exempts != 0 {
		b = appendFingerprints(b, m.purge.exempt)
	}
	if version >= manifestVersionReads {
		b = le.AppendUint64(le.AppendUint64(b, m.reserved.Term), uint64(m.reserved.Until))
	}
	if deletes != 0 {
		b = m.deletes.appendTo(b)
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

func parseManifest(b []byte) (*manifest, error) {
	r := &reader{b: b}
	m, err := r.head()
	if err != nil {
		return nil, err
	}
	n := r.count(addedBytes + 4)
	for i := 0; i < n && r.err == nil; i++ {
		s := newManifestRowSet(r.added())
		r.details(m, &s)
		m.rowsets = append(m.rowsets, s)
	}
	if r.err == nil && b[3] != 0 {
		r.cold(m)
	}
	return m, r.end("manifest")
}

// head decodes the output of appendHead.
func (r *reader) head() (*manifest, error) {
	head := r.take(4)
	version := head[0]
	hasExempt := head[1] != 0
	hasDeletes := head[2] != 0
	if r.err == nil && (version < manifestVersion || version > manifestVersionFiles) {
		why := vfs.ErrNewerFormat // the record's checksum is valid
		if version < manifestVersion {
			why = batch.ErrCorrupt
		}
		return nil, fmt.Errorf("store: manifest: version %d, want at most %d: %w", version, manifestVersionFiles, why)
	}

	// The reader remembers its first error, so one check after the last field suffices.
	m := &manifest{tablet: r.u64(), schema: r.u32(), deletionFiles: version >= manifestVersionFiles}
	if version != manifestVersion {
		r.schema(m, version >= manifestVersionIdle)
	}
	if version >= manifestVersionIdle {
		m.freeze = r.u64()
	}
	if version >= manifestVersionSleep {
		m.closed = r.u64()
		m.wakes = r.u32()
	}
	if version >= manifestVersionPurge {
		m.purge.at = int64(r.u64())
	}
	if hasExempt {
		m.purge.exempt = r.fingerprints()
	}
	if version >= manifestVersionReads {
		m.reserved = reserve.Span{Term: r.u64(), Until: int64(r.u64())}
	}
	if hasDeletes {
		m.deletes = r.deleteRecord()
	}

	// A version without the index of the newest Freeze is written only if that is the durable
	// index.
	m.durable.Index, m.durable.Term = r.u64(), r.u64()
	if version < manifestVersionIdle {
		m.freeze = m.durable.Index
	}
	if r.err == nil && m.freeze > m.durable.Index {
		r.err = fmt.Errorf("newest Freeze at %d, want at most the durable index %d", m.freeze, m.durable.Index)
	}

	m.timestamp = int64(r.u64())
	m.horizon = int64(r.u64())
	m.committed = r.u64()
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
	if r.err != nil || (optional && len(text) == 0) {
		return
	}
	if m.changed, r.err = schema.ParseSchema(text); r.err == nil && m.changed.Version != m.schema {
		r.err = fmt.Errorf("schema of version %d, want %d", m.changed.Version, m.schema)
	}
}

// files returns the local files that the manifest lists, with their sizes and hashes.
func (m *manifest) files() map[string]file {
	out := map[string]file{}
	for _, r := range m.rowsets {
		names, files := r.localFiles()
		for i, name := range names {
			out[name] = files[i]
		}
		for _, run := range r.runs {
			out[run.in.name()] = run.in.file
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

// String formats the manifest with one item per line. Deletions are only counted.
func (m *manifest) String() string {
	var out strings.Builder
	fmt.Fprintf(&out, "tablet %d schema %d\n", m.tablet, m.schema)
	if m.changed != nil {
		for _, column := range m.changed.Columns {
			if column.Since > 0 {
				fmt.Fprintf(&out, "column %d %s %s since schema %d\n", column.ID, column.Name, column.Type, column.Since)
			}
		}
	}
	fmt.Fprintf(&out, "durable %d term %d timestamp %d horizon %d committed %d members %d (%d bytes)\n",
		m.durable.Index, m.durable.Term, m.timestamp, m.horizon, m.committed, m.durable.MembersIndex, len(m.durable.Members))

	if m.freeze != m.durable.Index {
		fmt.Fprintf(&out, "idle since freeze %d\n", m.freeze)
	}
	if m.openness != (openness{}) {
		fmt.Fprintf(&out, "closed at %d, woken %d times\n", m.closed, m.wakes)
	}
	if m.reserved.Until != 0 {
		fmt.Fprintf(&out, "reserved until %d in term %d\n", m.reserved.Until, m.reserved.Term)
	}
	if m.purge.at != 0 {
		fmt.Fprintf(&out, "purge %d\n", m.purge.at)
	}
	if len(m.purge.exempt) > 0 {
		fmt.Fprintf(&out, "%d rowsets exempt from the purge\n", len(m.purge.exempt))
	}
	if deletes := m.deletes; deletes != (deleteRecord{}) {
		fmt.Fprintf(&out, "last delete %d, without a trace %d, without a marker %d, truncation %d, of an unseen row %d\n",
			deletes.last, deletes.traceless, deletes.unmarked, deletes.truncated, deletes.unseen)
	}

	for source, next := range m.ledger.All() {
		fmt.Fprintf(&out, "ledger %s %d\n", source, next)
		for _, rejection := range m.ledger.Rejections(source, offsets.Range{Next: next}) {
			fmt.Fprintf(&out, "rejected %s %d column %d\n", source, rejection.Offset, rejection.Column)
		}
	}
	for _, floor := range m.ledger.Floors() {
		fmt.Fprintf(&out, "fence %s settings version %d\n", floor.Connector, floor.Version)
	}

	for _, r := range m.rowsets {
		fmt.Fprintf(&out, "rowset %s rows %d dead %d parquet %d %s keys %d %s\n",
			rowSetName(r.id), r.rows, countOf(r.runs)+r.recent.Count(), r.parquet.size, r.parquet.hash, r.keys.size, r.keys.hash)
		if r.isCold() {
			fmt.Fprintf(&out, "  cold in %s, stub %d %s\n", r.cold.directory, r.cold.stub.size, r.cold.stub.hash)
		}
		for _, run := range r.runs {
			fmt.Fprintf(&out, "  %d deletions from %d to %d in %s, %d bytes at %d\n",
				run.count, run.earliest, run.latest, run.in.name(), run.size, run.off)
		}
	}
	return out.String()
}
