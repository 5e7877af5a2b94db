package manifest

// The deletions in a manifest of the versions 1 to 6, which has no deletion files. A tablet writes such
// manifests until a Commit in its log converts it, because all replicas must do that at the same index.

import (
	"encoding/binary"
	"fmt"
	"math"
)

// appendDeletions is appendDetails before version 7.
func (m *Manifest) appendDeletions(b []byte, s *Listing, before *manifestBase) (_ []byte, changed bool) {
	since := Timestamp(math.MinInt64)
	if before != nil {
		since = before.timestamp
	}
	at := len(b)
	n := uint32(0)
	last := -1
	b = append(b, 0, 0, 0, 0)
	s.Recent.Between(0, s.Rows, since, m.Timestamp, func(row uint32, deleted Timestamp) {
		b = binary.AppendUvarint(b, uint64(int(row)-last))
		b = binary.AppendUvarint(b, uint64(m.Timestamp-deleted))
		n++
		last = int(row)
	})
	binary.LittleEndian.PutUint32(b[at:], n)
	return b, n > 0
}

// deletions decodes the output of appendDeletions, and adds it to s.
func (r *Decoder) deletions(s *Listing, until Timestamp) {
	n := r.Count(2)
	row := int64(-1)
	for i := 0; i < n && r.err == nil; i++ {
		step, ago := r.Uvarint(), r.Uvarint()
		if step == 0 || step > s.Rows || row+int64(step) >= int64(s.Rows) {
			r.err = fmt.Errorf("rowset %d: deletion of row %d + %d of %d", s.ID, row, step, s.Rows)
			return
		}
		row += int64(step)
		s.Recent.Set(uint32(row), until-int64(ago))
	}
}
