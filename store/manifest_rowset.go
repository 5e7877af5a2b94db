package store

// What a manifest records about a DiskRowSet.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"nyala/store/internal/deletion"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// manifestRowSet is a DiskRowSet in a manifest. It starts as in a Commit: 8 id, 8 rows, and two files
// of 8 size and 32 hash. From version 7 on, these details follow:
//
//	   the summary, except in a delta for a rowset that exists:
//	     4  length, least key         4  length, greatest key
//	     8  first insert time         8  last insert time
//	     4  schema version            8  mean row size         4  checksum of the key file's footer
//	     4  ranges, each: 4 column, 8 least, 8 greatest
//	4  runs that stay from the previous record
//	4  further runs, oldest first, each:
//	     8  id, 8 size and 32 hash of the deletion file        8  offset    8  size
//	     4  chunks    4  CRC32C of the index    4  deletions    8  earliest time    8  latest time
//
// Before version 7, the details are the deletions themselves:
//
//	4  deletions, each: uvarint row minus the previous row (initially -1),
//	   uvarint durable timestamp minus delete time
type manifestRowSet struct {
	added
	summary *rowset.Summary  // nil if it must be read from the files
	runs    []deletionRun    // each is entirely later than the previous one
	recent  *deletion.Vector // those that are not in runs; before version 7, all
	cold    *coldCopy        // nil if its files are on the local disk
}

// Encoded sizes: of a summary without keys and ranges, a range, a run, and a deletion of a row that
// lived for days.
const summaryBytes, rangeBytes, deletionRunBytes, deletionBytes = 44, 20, 92, 7

func newManifestRowSet(a added) manifestRowSet {
	return manifestRowSet{added: a, recent: &deletion.Vector{}}
}

// allNames returns the names of the rowset's local files and deletion files.
func (s *manifestRowSet) allNames() []string {
	names, _ := s.localFiles()
	for i := range s.runs {
		names = append(names, s.runs[i].in.name())
	}
	return names
}

func (m *manifest) hasCold() bool {
	return slices.ContainsFunc(m.rowsets, func(s manifestRowSet) bool { return s.isCold() })
}

// appendCold encodes which of m's rowsets are cold.
func (m *manifest) appendCold(b []byte) []byte {
	for _, r := range m.rowsets {
		if r.isCold() {
			b = appendFile(appendText(b, r.cold.directory), r.cold.stub)
		} else {
			b = appendText(b, "")
		}
	}
	return b
}

// cold decodes the output of appendCold into m.
func (r *reader) cold(m *manifest) {
	var last string // most rowsets share it
	for i := range m.rowsets {
		directory := r.bytes()
		if r.err != nil || len(directory) == 0 {
			continue
		}
		if string(directory) != last {
			last = string(directory)
		}
		m.rowsets[i].cold = &coldCopy{directory: last, stub: r.file()}
	}
	if r.err == nil && (!m.deletionFiles || !m.hasCold()) {
		r.err = errors.New("the flag for cold rowsets is set, but there are none, or the version is too old")
	}
}

// rowSetsBytes estimates the encoded size of m's rowsets.
func (m *manifest) rowSetsBytes() int {
	size := 4
	for _, r := range m.rowsets {
		size += addedBytes + 4
		if m.deletionFiles {
			s := r.summary
			size += summaryBytes + len(s.Least) + len(s.Greatest) + rangeBytes*len(s.Ranges) + 4 + deletionRunBytes*len(r.runs)
		} else {
			size += deletionBytes * int(r.recent.Count())
		}
	}
	return size
}

// appendDetails encodes the details of a rowset of m that before lacks, and reports whether there are
// any. before is nil, or a record that has the rowset.
func (m *manifest) appendDetails(b []byte, s *manifestRowSet, before *manifestBase) (_ []byte, changed bool) {
	if !m.deletionFiles {
		return m.appendDeletions(b, s, before)
	}
	le := binary.LittleEndian
	kept := 0
	if before == nil {
		b = appendSummary(b, s.summary)
	}
	for before != nil && kept < len(s.runs) && s.runs[kept].in.id <= before.committed {
		kept++
	}
	b = le.AppendUint32(le.AppendUint32(b, uint32(kept)), uint32(len(s.runs)-kept))
	for _, run := range s.runs[kept:] {
		b = append(le.AppendUint64(le.AppendUint64(b, run.in.id), uint64(run.in.size)), run.in.hash[:]...)
		b = le.AppendUint64(le.AppendUint64(b, uint64(run.off)), uint64(run.size))
		b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, run.chunks), run.crc), run.count)
		b = le.AppendUint64(le.AppendUint64(b, uint64(run.earliest)), uint64(run.latest))
	}
	return b, before == nil || kept < len(s.runs)
}

func appendSummary(b []byte, s *rowset.Summary) []byte {
	le := binary.LittleEndian
	b = append(le.AppendUint32(b, uint32(len(s.Least))), s.Least...)
	b = append(le.AppendUint32(b, uint32(len(s.Greatest))), s.Greatest...)
	b = le.AppendUint64(le.AppendUint64(b, uint64(s.FirstInsert)), uint64(s.LastInsert))
	b = le.AppendUint32(le.AppendUint64(le.AppendUint32(b, s.SchemaVersion), uint64(s.RowBytes)), s.Checksum)
	b = le.AppendUint32(b, uint32(len(s.Ranges)))
	for _, r := range s.Ranges {
		b = le.AppendUint64(le.AppendUint64(le.AppendUint32(b, uint32(r.ID)), uint64(r.Least)), uint64(r.Greatest))
	}
	return b
}

// appendDeletions is appendDetails before version 7.
func (m *manifest) appendDeletions(b []byte, s *manifestRowSet, before *manifestBase) (_ []byte, changed bool) {
	since := Timestamp(math.MinInt64)
	if before != nil {
		since = before.timestamp
	}
	at := len(b)
	n := uint32(0)
	last := -1
	b = append(b, 0, 0, 0, 0)
	s.recent.Between(0, s.rows, since, m.timestamp, func(row uint32, deleted Timestamp) {
		b = binary.AppendUvarint(b, uint64(int(row)-last))
		b = binary.AppendUvarint(b, uint64(m.timestamp-deleted))
		n++
		last = int(row)
	})
	binary.LittleEndian.PutUint32(b[at:], n)
	return b, n > 0
}

// details decodes the output of appendDetails into s.
func (r *reader) details(m *manifest, s *manifestRowSet) {
	if !m.deletionFiles {
		r.deletions(s, m.timestamp)
		return
	}
	if s.summary == nil {
		s.summary = r.summary()
	}
	kept := int(r.u32())
	if kept > len(s.runs) {
		r.err = fmt.Errorf("rowset %d: %d of %d runs stay", s.id, kept, len(s.runs))
		return
	}
	s.runs = s.runs[:kept]
	for range r.count(deletionRunBytes) {
		s.runs = append(s.runs, r.run())
	}
	if dead := countOf(s.runs); r.err == nil && uint64(dead) > s.rows {
		r.err = fmt.Errorf("rowset %d: %d deletions of %d rows", s.id, dead, s.rows)
	}
}

func (r *reader) summary() *rowset.Summary {
	s := &rowset.Summary{Least: slices.Clone(r.bytes()), Greatest: slices.Clone(r.bytes())}
	s.FirstInsert, s.LastInsert = int64(r.u64()), int64(r.u64())
	s.SchemaVersion = r.u32()
	s.RowBytes = int64(r.u64())
	s.Checksum = r.u32()
	for range r.count(rangeBytes) {
		s.Ranges = append(s.Ranges, rowset.ColumnRange{ID: schema.ColumnID(r.u32()), Least: int64(r.u64()), Greatest: int64(r.u64())})
	}
	return s
}

func (r *reader) run() (run deletionRun) {
	run.in.id, run.in.size = r.u64(), int64(r.u64())
	copy(run.in.hash[:], r.take(len(run.in.hash)))
	run.off, run.size = int64(r.u64()), int64(r.u64())
	run.chunks = r.u32()
	run.crc = r.u32()
	run.count = r.u32()
	run.earliest, run.latest = int64(r.u64()), int64(r.u64())
	inside := run.off >= 0 && run.off <= run.in.size && run.size <= run.in.size-run.off
	if r.err == nil && (!inside || run.size <= run.indexBytes()) {
		r.err = fmt.Errorf("%s of %d bytes: %d chunks in %d bytes at %d", run.in.name(), run.in.size, run.chunks, run.size, run.off)
	}
	return run
}

// deletions decodes the output of appendDeletions, and adds it to s.
func (r *reader) deletions(s *manifestRowSet, until Timestamp) {
	n := r.count(2)
	row := int64(-1)
	for i := 0; i < n && r.err == nil; i++ {
		step, ago := r.uvarint(), r.uvarint()
		if step == 0 || step > s.rows || row+int64(step) >= int64(s.rows) {
			r.err = fmt.Errorf("rowset %d: deletion of row %d + %d of %d", s.id, row, step, s.rows)
			return
		}
		row += int64(step)
		s.recent.Set(uint32(row), until-int64(ago))
	}
}
