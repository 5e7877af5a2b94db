package ingest

// Batches: one record with many rows (decode.Options.Rows).
//
// All rows have the record's offset, so those of one tablet must share an entry, as in
// convert_key_change.go. A chunk therefore ends only between records, and neither a piece nor a
// claim is ever split.
//
// A batch is all rows or one dead letter. The exception is a row whose range was dropped, which is
// left out as if retention had deleted it at once. A range can be dropped between two reads of a
// record, so a dead letter could duplicate the rows that other tablets have already applied.

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/internal/rule"
	"nyala/store/batch"
)

// convertBatch appends a row for each element of a batch, and leaves their operations in d.ops. If
// any element fails, it appends none and returns why.
func (d *converter) convertBatch(r *kgo.Record, rows *batch.Builder) (why *rejection) {
	defer d.unload()
	measure := rows.Bytes
	if d.cells && len(r.Value) <= smallCellBytes {
		measure = func() int { return 0 }
	}
	rowsBefore, bytesBefore := rows.Rows(), measure()
	recorded := r.Timestamp.UnixMilli()
	limit := d.batchRowsLimit(r)
	d.ops = d.ops[:0]

	// The limits are checked after each element, because a small record can expand to more rows than
	// the node has memory for.
	var size int64 // of the batch's rows so far
	for op, err := range d.transforms.Elements(d.load(r), rows) {
		d.rowless = d.transforms.Rowless()
		if err == decode.ErrNoRow {
			continue
		}

		size = int64(measure() - bytesBefore)
		count := int64(len(d.ops) + 1)
		switch {
		case err != nil:
			why = d.rejectionOf(err, r)
		case op == batch.Truncate: // the only element of its record
			why = d.truncationOutcome()
		case size > limit:
			why = batchTooLarge(limit)
		case d.exceeds(size+count*rowBytes, min((size/count+rowBytes)*int64(d.transforms.Len()), limit)):
			// The estimate for the complete batch assumes that the other rows are like these.
			why = &outgrown
		case op == batch.Merge && len(d.ops) >= mergedRowsMax:
			why = &mergeTooLarge
		default:
			why = d.checkRow(op, rows, recorded)
		}
		if why != nil {
			rows.Truncate(rowsBefore)
			return why
		}
		d.ops = append(d.ops, op)
	}

	if len(d.ops) == 0 {
		return &noRow
	}
	d.expanded += size + int64(len(d.ops)*rowBytes)
	return nil
}

// smallCellBytes is the size up to which the row of one cell is not measured, which takes a step for
// each column. It is charged as its record, like a row outside a batch.
const smallCellBytes = 64 << 10

// expandedBatchBytesMax bounds a batch together with its rows, because a replay stores both in one
// dead letter. A log entry has 64 MiB, and also holds up to 8 MiB of the chunk's earlier rows.
const expandedBatchBytesMax = 52 << 20

// batchRowsLimit returns the bytes that the rows of a batch may have.
func (d *converter) batchRowsLimit(r *kgo.Record) int64 {
	if !rule.Applies(rule.LargerBatches, d.row.Options.Rules) {
		return recordBytesMax
	}
	return int64(max(recordBytesMax, expandedBatchBytesMax-kafkaBytes(r)))
}

func batchTooLarge(limit int64) *rejection {
	return &rejection{stage: "decode", code: string(decode.TooLarge),
		message: fmt.Sprintf("too_large: got a batch whose rows have more than %d bytes, want smaller batches", limit)}
}

// mergedRowsMax bounds a batch of merges, for the reason of keepingRowsMax: its entry cannot be split.
const mergedRowsMax = 4096

var mergeTooLarge = rejection{stage: "decode", code: string(decode.TooLarge),
	message: fmt.Sprintf("too_large: got a batch of more than %d rows with write: merge, want smaller batches", mergedRowsMax)}

// rowOps returns the operation of each row of the last converted record. op is the result of convert.
func (d *converter) rowOps(op batch.Op) []batch.Op {
	if !d.batches {
		d.ops = append(d.ops[:0], op)
	}
	return d.ops
}

// fullOfBatches reports whether a chunk of batches must end. Other chunks are bounded by their
// number of records.
func (d *converter) fullOfBatches(rows *batch.Builder, chunkRows int) bool {
	return d.batches && (rows.Rows() >= chunkRows || (rows.Rows() >= keepingRowsMax && rows.Keeps()))
}

// finalizeBatches gives each batch one outcome, after routing has found no tablet for some rows.
//
// If the range of any row is rejected, the entire record is, and its other rows leave the slots.
// Otherwise the record is late only if all its rows are. One with both late and placed rows keeps
// the placed ones, and is counted in c.late. The result has one row for each rejected or late record.
func (c *chunk) finalizeBatches(left unplaced) (out unplaced) {
	if len(left.rejected)+len(left.late) == 0 {
		return left
	}

	// These sets hold the indexes of the records that have such a row.
	hasRejected, hasLate, hasPlaced := map[int32]bool{}, map[int32]bool{}, map[int32]bool{}
	for _, row := range left.late {
		hasLate[c.records[row]] = true
	}
	for _, row := range left.rejected {
		hasRejected[c.records[row]] = true
	}

	// A replay of the dead letter writes all rows of the batch, so none of them may be sent here.
	for i := range c.slots {
		s := &c.slots[i]
		s.rows = slices.DeleteFunc(s.rows, func(row uint32) bool { return hasRejected[c.records[row]] })
		for _, row := range s.rows {
			hasPlaced[c.records[row]] = true
		}
	}
	c.slots = slices.DeleteFunc(c.slots, func(s slot) bool { return len(s.rows) == 0 })

	// The first row stands for its record, so that the caller writes one dead letter for it.
	for row, record := range c.records {
		if !c.firstOfRecord(uint32(row)) {
			continue
		}
		switch {
		case hasRejected[record]:
			out.rejected = append(out.rejected, uint32(row))
		case !hasPlaced[record]:
			out.late = append(out.late, uint32(row))
		case hasLate[record]:
			c.late++
		}
	}
	return out
}

// firstOfRecord reports whether a row is the first of its record, and so stands for it.
func (d *decoded) firstOfRecord(row uint32) bool {
	return row == 0 || d.records[row-1] != d.records[row]
}

// batchClaim encodes the rows of a replayed batch in their order, each with its operation.
func batchClaim(rows *batch.Batch, ops []batch.Op, schemaVersion uint32) []byte {
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: schemaVersion}, Batches: []batch.Batch{*rows}, Ops: ops}
	for row := range uint32(rows.Rows) {
		w.Refs = append(w.Refs, batch.Ref{Row: row})
	}
	return batch.AppendWrite(nil, w)
}

// ClaimOps returns the operation of each row of a parsed Claim.Row, or nil if it is invalid. op is
// the claim's.
func ClaimOps(p *batch.Parsed, op batch.Op) (ops []batch.Op) {
	if p.Header.Kind == batch.KindWrite {
		for row := range p.Batch.Rows {
			ops = append(ops, p.Op(row))
		}
	} else if p.Batch.Rows == 1 || p.Batch.Rows == 2 {
		ops = []batch.Op{op, batch.Delete}[:p.Batch.Rows] // of the former key
	}
	return ops
}
