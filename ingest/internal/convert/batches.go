package convert

// Batches: one record with many rows (decode.Options.Rows). A batch is all rows or one rejection.

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/store/batch"
)

// Batches reports whether a record may have any number of rows.
func (c *Converter) Batches() bool { return c.batches }

// convertBatch appends a row for each element of a batch, and leaves their operations in c.ops. If
// any element fails, it appends none and returns why.
func (c *Converter) convertBatch(r *kgo.Record, rows *batch.Builder) (why *Rejection) {
	defer c.unload()
	measure := rows.Bytes
	if c.cells && len(r.Value) <= smallCellBytes {
		measure = func() int { return 0 }
	}
	rowsBefore, bytesBefore := rows.Rows(), measure()
	recorded := r.Timestamp.UnixMilli()
	limit := batchRowsLimit(r)
	c.ops = c.ops[:0]

	// The limits are checked after each element, because a small record can expand to more rows than
	// the node has memory for.
	var size int64 // of the batch's rows so far
	for op, err := range c.transforms.Elements(c.load(r), rows) {
		c.rowless = c.transforms.Rowless()
		if err == decode.ErrNoRow {
			continue
		}

		size = int64(measure() - bytesBefore)
		count := int64(len(c.ops) + 1)
		switch {
		case err != nil:
			why = c.rejectionOf(err, r)
		case op == batch.Truncate: // the only element of its record
			why = c.truncationOutcome()
		case size > limit:
			why = batchTooLarge(limit)
		case c.exceeds(size+count*RowBytes, min((size/count+RowBytes)*int64(c.transforms.Len()), limit)):
			// The estimate for the complete batch assumes that the other rows are like these.
			why = &Outgrown
		case op == batch.Merge && len(c.ops) >= mergedRowsMax:
			why = &mergeTooLarge
		default:
			why = c.checkRow(op, rows, recorded)
		}
		if why != nil {
			rows.Truncate(rowsBefore)
			return why
		}
		c.ops = append(c.ops, op)
	}

	if len(c.ops) == 0 {
		return &noRow
	}
	c.expanded += size + int64(len(c.ops)*RowBytes)
	return nil
}

// smallCellBytes is the size up to which the row of one cell is not measured, which takes a step for
// each column. It is charged as its record, like a row outside a batch.
const smallCellBytes = 64 << 10

// expandedBatchBytesMax bounds a batch together with its rows, because a replay stores both in one
// dead letter. A log entry has 64 MiB, and also holds up to 8 MiB of the chunk's earlier rows.
const expandedBatchBytesMax = 52 << 20

// batchRowsLimit returns the bytes that the rows of a batch may have.
func batchRowsLimit(r *kgo.Record) int64 {
	return int64(max(RecordBytesMax, expandedBatchBytesMax-KafkaBytes(r)))
}

func batchTooLarge(limit int64) *Rejection {
	return &Rejection{Stage: "decode", Code: string(decode.TooLarge),
		Message: fmt.Sprintf("too_large: got a batch whose rows have more than %d bytes, want smaller batches", limit)}
}

// mergedRowsMax bounds a batch of merges. When it is applied, each row may grow to the size of the
// stored one, and its entry cannot be split.
const mergedRowsMax = 4096

var mergeTooLarge = Rejection{Stage: "decode", Code: string(decode.TooLarge),
	Message: fmt.Sprintf("too_large: got a batch of more than %d rows with write: merge, want smaller batches", mergedRowsMax)}
