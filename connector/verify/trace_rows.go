package verify

// What became of the rows of a traced record, and which other record the table matches instead.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

const (
	tracedRowsMax = 100              // each is a read by key
	searchTimeout = 20 * time.Second // for reading the topics in search of the records that won
)

// tracedRow is a row of the record that the table does not match.
type tracedRow struct {
	*api.TracedRow
	key       []byte
	op        batch.Op
	version   batch.Version
	record    batch.Batch // a copy of the row
	stored    values      // nil if the table has no row with its key
	differing []int
	old       string // why its key's row may have expired, or ""
	newer     string // a record of its key with a higher version, or ""
	ended     bool   // a record of its key is a delete without a version, or has a time that has expired
}

// traceRows compares the record's rows with the table.
func (t *tracer) traceRows(ctx context.Context, in *ingest.Reread) error {
	b, s := &in.Rows, t.o.Table.Schema
	for i := range b.Rows {
		if _, place := t.rangeOf(b, i); place == rejectedRange && !in.Former(i) {
			t.conclude(api.TraceDeadLetter, "the table has no range partition for its row")
			return nil
		}
	}
	t.Outcome, t.Reason = api.TraceRows, ""
	t.Rows, t.MoreRows = make([]api.TracedRow, min(b.Rows, tracedRowsMax)), max(0, b.Rows-tracedRowsMax)
	t.hash.encode(b)
	for i := range t.Rows {
		record := valuesOf(b, i)
		stored, err := t.storedRow(ctx, record)
		if err != nil {
			return err
		}
		row := &tracedRow{TracedRow: &t.Rows[i], key: bytes.Clone(t.hash.keys.At(i)), op: opOf(s, in, i),
			version: t.versionOf(b, i),
			record:  record.batch(s), stored: stored, differing: differing(s, in, i, stored)}
		row.Key, row.old = t.keyText(record), t.expiry.whyOld(in, i)
		switch p, place := t.rangeOf(b, i); {
		case place == droppedRange || place == existingRange && t.isDropped(p) && stored == nil:
			row.Outcome, row.Reason = api.TraceLate, "retain has dropped its range, before or after the record arrived"
		case row.op == batch.Delete && stored == nil:
			row.Outcome = api.TraceDeleted
		case row.op == batch.Merge && t.combines && t.open:
			row.Outcome = api.TraceInFlight
		case row.op == batch.Merge && t.combines && stored != nil:
			row.combine(s)
		case row.op != batch.Delete && stored != nil && row.differing == nil:
			row.Outcome = api.TraceStored
		case t.byCell && t.traceCells(row, cellWrite(s, b, i, in.Op(i))):
		case t.open:
			row.Outcome = api.TraceInFlight
		case stored == nil && row.old != "":
			row.expire()
		default:
			t.lose(row)
		}
	}
	return nil
}

// combine reports a merge into a row with totals, whose other columns may have been replaced since.
func (row *tracedRow) combine(s *schema.Schema) {
	row.Outcome, row.Reason = api.TraceCombined, "a total does not show its records: nyala verify checks the totals"
	for _, i := range row.differing {
		row.Columns = append(row.Columns, s.Columns[i].Name)
		if s.Columns[i].Merge != "" {
			row.Outcome = api.TraceUnmatched
			row.Reason = "the totals lack its values, so the row was set or deleted later: nyala verify checks the table"
		}
	}
	if row.old != "" && row.Outcome == api.TraceUnmatched {
		row.expire()
	} else if row.old != "" {
		row.Reason = row.old + ", so its row may have expired and started again; " + row.Reason
	}
}

func (v values) batch(s *schema.Schema) batch.Batch {
	b := batch.NewBuilder(s.Columns, 1)
	for i := range v {
		b.Columns[i].AppendValue(v[i])
	}
	return b.View()
}

// storedRow reads the row with a record's key from the snapshot. It returns nil if none exists.
func (t *tracer) storedRow(ctx context.Context, record values) (row values, err error) {
	s, request := t.o.Table.Schema, query.Request{At: t.o.Timestamp, Exact: true}
	for _, k := range s.Key {
		equal := rowset.Predicate{Column: s.Columns[k].ID, Op: rowset.Equal, Values: record[k : k+1]}
		request.Where = append(request.Where, where.Text(&equal, s))
	}
	in, err := t.reader.Rows(ctx, t.Table, request)
	if err != nil {
		return nil, err
	}
	err = each(in.Stream, nil, func(b *batch.Batch) error {
		if b.Rows > 0 {
			row = valuesOf(rowset.Fill(b, s.Columns), 0)
		}
		return nil
	})
	return row, err
}

// differing lists the columns that a row sets to other values than the stored row has. Of the values that
// it combines, only those differ that the stored total cannot include.
func differing(s *schema.Schema, in *ingest.Reread, row int, stored values) (columns []int) {
	byCell := s.CellVersionsColumn() >= 0
	for i := range stored {
		switch c, k := &s.Columns[i], &in.Rows.Columns[i]; {
		case byCell && c.Cell == "", c.IsWriteTime, k.IsKept(row), same(c, k.Value(row), stored[i]):
		case c.By != "" && in.Op(row) == batch.Merge: // its time column shows whether the row lacks the record
		case c.Merge == "", in.Op(row) != batch.Merge, beats(c, k.Value(row), stored[i]):
			columns = append(columns, i)
		}
	}
	return columns
}

// lose reports what the table alone says about a row that it does not match.
func (t *tracer) lose(row *tracedRow) {
	t.lost, row.Outcome = append(t.lost, row), api.TraceUnmatched
	columns := t.o.Table.Schema.Columns
	if row.op != batch.Delete {
		for _, i := range row.differing {
			row.Columns = append(row.Columns, columns[i].Name)
		}
	}
	if v := t.versionColumn; v >= 0 && !t.byCell && row.stored != nil &&
		row.op.Outdated(row.version, batch.VersionOf(row.stored[v].Int)) {
		row.Outcome, row.Reason = api.TraceOutdated, fmt.Sprintf("its %s is %s, and the row's is %s", columns[v].Name,
			schema.AppendText(nil, columns[v].Type, row.record.Columns[v].Value(0)), schema.AppendText(nil, columns[v].Type, row.stored[v]))
	}
}

// errExplained ends a search that has found every cause.
var errExplained = errors.New("verify: all rows are explained")

// findCauses searches the topics for the records that the table matches instead.
func (t *tracer) findCauses(ctx context.Context) error {
	if len(t.lost) == 0 {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	reason := "no record that the connectors have read since their last seek explains it; a direct write, a delete, a replay or a record " +
		"that Kafka has deleted may"
	err := t.search(bounded)
	if bounded.Err() != nil {
		reason = fmt.Sprintf("a search of %s found no record that explains it", searchTimeout)
	} else if err != nil && !errors.Is(err, errExplained) {
		return err
	}
	for _, row := range t.lost {
		if row.Outcome == api.TraceUnmatched && row.old != "" {
			row.expire()
		} else if row.Outcome == api.TraceUnmatched && row.newer != "" && row.ended {
			row.Outcome, row.By, row.Reason = api.TraceIgnored, row.newer, "a row with a higher version was deleted or has expired"
		} else if row.Outcome == api.TraceUnmatched {
			row.Reason = reason + ": nyala verify checks the table"
		}
	}
	return ctx.Err()
}

// search reads the rest of the record's partition, where a key's other records usually are, and then
// all sources.
func (t *tracer) search(ctx context.Context) error {
	read := func(c ingest.Options, sources []ingest.RereadSource) error {
		return t.reread(ctx, c, sources, func(in *ingest.Reread) error {
			t.explain(&t.sources[t.index[sources[in.Source].Source]], in)
			if len(t.lost) == 0 {
				return errExplained
			}
			return nil
		})
	}
	own := t.source.wanted
	rest := offsets.Range{First: min(max(own.First, t.at.offset), own.Next), Next: own.Next}
	err := read(t.options(), []ingest.RereadSource{{Source: t.source.Source.Source, Wanted: rest}})
	for i := 0; i < len(t.o.Connectors) && err == nil; i++ {
		err = read(t.o.Connectors[i], t.wanted(t.o.Connectors[i].Name))
	}
	return err
}

// explain removes the lost rows that some records of a source explain.
func (t *tracer) explain(s *source, in *ingest.Reread) {
	if in.Rows.Rows > 0 {
		t.hash.encode(&in.Rows)
	}
	t.lost = slices.DeleteFunc(t.lost, func(row *tracedRow) bool {
		for i, offset := range in.Offsets {
			if len(t.expiry.columns) > 0 && bytes.Equal(t.hash.keys.At(i), row.key) {
				t.noteOld(row, s, in, i)
			}
			if t.versionColumn >= 0 && row.stored == nil && bytes.Equal(t.hash.keys.At(i), row.key) {
				t.noteNewer(row, s, in, i)
			}
			if !t.hash.affects(&in.Rows, i, row.key) || !row.matchedBy(t.o.Table.Schema, in, i) {
				continue
			}
			if t.blame(row, s, offset, opOf(t.o.Table.Schema, in, i), t.versionOf(&in.Rows, i)) {
				return true
			}
		}
		for i, offset := range in.Truncations {
			if row.stored != nil || !in.Scopes[i].Covers(&row.record, 0) {
				continue
			}
			if t.blame(row, s, offset, batch.Delete, batch.NoVersion) {
				return true
			}
		}
		return false
	})
}

// noteNewer remembers whether a record of an absent row's key may have left a marker that kept the row out.
func (t *tracer) noteNewer(row *tracedRow, s *source, in *ingest.Reread, i int) {
	version := t.versionOf(&in.Rows, i)
	if row.op.Outdated(row.version, version) {
		row.newer = position{s.topic, s.Partition, in.Offsets[i]}.String()
	}
	isTombstone := in.Op(i) == batch.Delete && version == batch.NoVersion
	row.ended = row.ended || isTombstone || t.expiry.whyOld(in, i) != ""
}

// matchedBy reports whether the table has what another row with the same key wrote. Of a partial
// update, one column in which the traced row differs is enough.
func (row *tracedRow) matchedBy(s *schema.Schema, in *ingest.Reread, i int) bool {
	if deletes := opOf(s, in, i) == batch.Delete; deletes || row.stored == nil {
		return deletes && row.stored == nil
	}
	other := differing(s, in, i, row.stored)
	if other != nil && in.Op(i) != batch.Merge {
		return false
	}
	return row.op == batch.Delete ||
		slices.ContainsFunc(row.differing, func(c int) bool { return !in.Rows.Columns[c].IsKept(i) && !slices.Contains(other, c) })
}

// blame names another record as the cause, and reports false if that record cannot have won.
func (t *tracer) blame(row *tracedRow, s *source, offset int64, op batch.Op, version batch.Version) bool {
	earlier, later := s == t.source && offset < t.at.offset, s == t.source && offset > t.at.offset
	switch outdated := row.op.Outdated(row.version, version); {
	case outdated && earlier:
		row.Outcome = api.TraceIgnored
	case outdated:
		row.Outcome = api.TraceOutdated
	case row.op == batch.Insert && op != batch.Delete && !later:
		row.Outcome, row.Reason = api.TraceIgnored, "its key existed, and write: insert keeps the first row"
	case earlier, op.Outdated(version, row.version):
		return false
	case op == batch.Delete:
		row.Outcome = api.TraceDeleted
	default:
		row.Outcome = api.TraceReplaced
	}
	if op == batch.Delete && row.Outcome != api.TraceDeleted {
		row.Reason = "a delete has a higher version"
	}
	row.By = position{s.topic, s.Partition, offset}.String()
	return true
}
