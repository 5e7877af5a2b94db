package convert

// The tombstone that Debezium sends after each delete event.

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

// repeatedDeletes recognizes a tombstone that directly follows the delete event of its key. The event has a version,
// so a tablet ignores it if the row is newer. The tombstone has none, and would remove that row.
//
// Skipping all tombstones would be simpler, but a compacted topic or a flattened stream may have no event. This is
// the only outcome that depends on an earlier record. A reader that starts between the two applies the tombstone,
// which has the same effect as skipping it unless the event was outdated.
type repeatedDeletes struct {
	version int // the position of the version column
	last    map[topicPartition]deleteEvent
}

type topicPartition struct {
	topic     string
	partition int32
}

type deleteEvent struct {
	offset int64
	key    []byte
}

// newRepeatedDeletes returns nil if every tombstone is applied.
func newRepeatedDeletes(o *decode.Options, s *schema.Schema) *repeatedDeletes {
	hasRowVersions := s.VersionColumn() >= 0 && s.CellVersionsColumn() < 0
	if !hasRowVersions || !recordformat.Of(o.Format).Debezium {
		return nil
	}
	return &repeatedDeletes{version: s.VersionColumn(), last: map[topicPartition]deleteEvent{}}
}

// repeats reports whether the last row, which is the delete of a record, only repeats the preceding one.
func (d *repeatedDeletes) repeats(r *kgo.Record, rows *batch.Builder) bool {
	at := topicPartition{r.Topic, r.Partition}
	if !rows.Columns[d.version].LastIsNull() {
		d.last[at] = deleteEvent{r.Offset, append(d.last[at].key[:0], r.Key...)}
		return false
	}
	event, exists := d.last[at]
	return exists && r.Offset == event.offset+1 && len(r.Key) > 0 && bytes.Equal(r.Key, event.key)
}
