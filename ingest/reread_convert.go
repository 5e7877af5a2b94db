package ingest

// Converting records that are read again.

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/convert"
	"nyala/ingest/internal/fetch"
	"nyala/internal/mirror"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Reread is the result of converting a run of a source's records again.
type Reread struct {
	Source int           // index in RereadOptions.Sources
	Span   offsets.Range // their offsets; those without a record are markers, aborted, or compacted
	Gone   bool          // Kafka has deleted all of them
	// TooLarge is set if these offsets end with a batch that is too large to read.
	TooLarge bool
	Records  int
	Skipped  int         // records that the settings skip
	Holes    int64       // offsets with neither a record nor a marker: aborted, or compacted
	Rows     batch.Batch // the table's columns
	Offsets  []int64     // per row
	Batches  bool        // a record may have any number of rows
	Letters  batch.Batch // rows of nyala.dead_letters
	// Truncations are the offsets of records that delete all rows of their Scopes.
	Truncations []int64
	Scopes      []batch.Scope
	// OfOlderRelease is set if only an older release's decoder has decided these records, so that their
	// stored outcomes may differ.
	OfOlderRelease bool

	chunk *rereadConverter
}

// Op returns a row's operation.
func (r *Reread) Op(row int) batch.Op { return r.chunk.ops[row] }

// Dropped returns what the rows wrote to a column that the table no longer has.
func (r *Reread) Dropped(c schema.Column) *batch.Column {
	rows := r.chunk.rows.View()
	return &FillWritten(&rows, r.chunk.ops, []schema.Column{c}).Columns[0]
}

// Former reports whether a row deletes the former key of an update. It is never a dead letter.
func (r *Reread) Former(row int) bool { return r.chunk.formers.has(uint32(row)) }

// Refused builds the rows of nyala.dead_letters for rows that have no range in the table. They are
// valid until the next call, or until visit returns.
func (r *Reread) Refused(rows []int) batch.Batch {
	c := r.chunk
	c.rejected.Reset()
	for _, row := range rows {
		appendDeadLetter(c.rejected, c.source, c.records[c.from[row]], &rangeRejected)
	}
	return c.rejected.View()
}

// rereadConverter turns records into a Reread. It reuses its memory.
type rereadConverter struct {
	options         *RereadOptions
	versions        *SettingsVersions
	converters      []*converter   // by settings version; nil where the settings cannot be read
	unusable        []error        // by settings version: why there is no converter
	unknown         offsetSet      // the records of the current source that were rejected for an unknown schema
	rejectedByOlder offsetSet      // those that an older decoder has rejected
	schema          *schema.Schema // the schema of rows
	source          offsets.Source
	records         []*kgo.Record
	rows            *batch.Builder
	letters         *batch.Builder
	rejected        *batch.Builder
	offsets         []int64
	from            []int32 // per row: its record
	ops             []batch.Op
	formers         formerRows
	out             Reread
}

func (c *rereadConverter) init(o *RereadOptions) error {
	c.options = o
	c.letters = batch.NewBuilder(schema.DeadLetters().Columns, 16)
	c.rejected = batch.NewBuilder(schema.DeadLetters().Columns, 16)
	var err error
	if c.versions, err = o.Connector.Host.SettingsVersions(); err != nil {
		return err
	}
	audited := &mirror.History{}
	for i := range c.versions.Each {
		s := c.versions.Each[i].schema(&Layout{Schema: o.Schema})
		d, err := o.Connector.converter(&c.versions.Each[i], s)
		if err == nil && o.Audit {
			d.Audit(audited)
		}
		// Unusable settings matter only if a record needs them. A connector that was out of the
		// definition while its columns changed has a version that names the old ones.
		c.converters = append(c.converters, d)
		c.unusable = append(c.unusable, err)
	}
	return nil
}

// take converts the records of s up to the end of the wanted range, and recycles all of them. next
// is the first missing offset.
func (c *rereadConverter) take(ctx context.Context, s *RereadSource, at int, next int64, records []*kgo.Record,
	visit func(*Reread) error) error {
	defer fetch.Recycle(records)
	if i, known := c.versions.at(s.Source, next); i < 0 {
		return fmt.Errorf("ingest: %s/%d: the settings for records below offset %d are no longer kept, so their expected rows are unknown",
			s.Topic, s.Source.Partition, known)
	}
	for {
		if i, _ := c.versions.at(s.Source, max(records[0].Offset, next)); c.unusable[i] != nil {
			return fmt.Errorf("ingest: %s/%d: offset %d: %w", s.Topic, s.Source.Partition, next, c.unusable[i])
		}
		n, err := c.convert(ctx, s, next, records)
		if err != nil {
			return err
		}
		c.out.Source = at
		if err := visit(&c.out); err != nil {
			return err
		}
		next = c.out.Span.Next
		records = records[n:]
		if len(records) == 0 || next >= s.Wanted.Next {
			return nil
		}
	}
}

// convert converts the first records into c.out, and returns how many it consumed. next is the first
// offset that no earlier run has covered. Like a chunk, the run has one settings version and a
// bounded size. It fails if the offsets do not increase.
func (c *rereadConverter) convert(ctx context.Context, s *RereadSource, next int64, records []*kgo.Record) (int, error) {
	// Each record must get the outcome that it had in ingestion. So it needs the settings and the
	// generation of its offset, and the dead letters that are final.
	first := max(records[0].Offset, next)
	version, versionEnd := c.versions.at(s.Source, first)
	converter := c.converters[version]
	if err := c.recallUnknown(ctx, s, version); err != nil {
		return 0, err
	}
	if err := c.recallOlder(ctx, s, version); err != nil {
		return 0, err
	}
	generationEnd, err := converter.useGeneration(c.versions, s.Source, first)
	if err != nil {
		return 0, fmt.Errorf("ingest: %s/%d: %w", s.Topic, s.Source.Partition, err)
	}
	isOlder, olderEnd := c.versions.beforeWindow(s.Source, version, first)
	until := min(versionEnd, generationEnd, olderEnd)
	converter.LimitExpansion(0)
	c.beginRun(s.Source, version, next, records)
	c.out.OfOlderRelease = isOlder

	limits := &c.options.Connector
	consumed := 0
	for bytes := int64(0); consumed < len(records) && consumed < limits.ChunkRows && bytes < limits.ChunkBytes; consumed++ {
		record := records[consumed]
		if record.Offset < next {
			return 0, fmt.Errorf("ingest: %s/%d: offset went back below %d: the partition's log was rewritten",
				s.Topic, s.Source.Partition, next)
		}

		// A record after the wanted range proves that the rest of the range has none. The source is then
		// complete, and its other records are dropped.
		if record.Offset >= s.Wanted.Next {
			c.out.Holes += s.Wanted.Next - next
			next = s.Wanted.Next
			consumed = len(records)
			break
		}
		if record.Offset >= until || converter.outgrew(limits.ChunkBytes) {
			break
		}

		// A transaction's marker has no outcome, but its offset is not a hole.
		bytes += recordBytes(record)
		c.out.Holes += record.Offset - next
		next = record.Offset + 1
		if record.Attrs.IsControl() {
			continue
		}
		if err := c.addRecord(ctx, converter, consumed); err != nil {
			return 0, err
		}
	}

	// The rows are compared with the table, so they get its columns, whatever the version's schema is.
	// A column that the version lacks gets its default or null, as in the table.
	rows := c.rows.View()
	c.out.Span.Next = next
	c.out.Rows = *FillWritten(&rows, c.ops, c.options.Schema.Columns)
	c.out.Letters = c.letters.View()
	c.out.Offsets = c.offsets
	return consumed, nil
}

// beginRun discards the last result, and starts one at the offset next for records of a settings version.
func (c *rereadConverter) beginRun(source offsets.Source, version int, next int64, records []*kgo.Record) {
	// One builder serves all versions: with schema evolution, there may be hundreds.
	rowSchema := c.versions.Each[version].schema(&Layout{Schema: c.options.Schema})
	if c.rows == nil || !sameSchema(rowSchema, c.schema) {
		c.schema = rowSchema
		c.rows = batch.NewBuilder(rowSchema.Columns, min(len(records), c.options.Connector.ChunkRows))
	}

	c.rows.Reset()
	c.letters.Reset()
	c.source = source
	c.records = records
	c.offsets = c.offsets[:0]
	c.from = c.from[:0]
	c.ops = c.ops[:0]
	c.formers = c.formers[:0]
	c.out = Reread{Span: offsets.Range{First: next}, Batches: c.converters[version].Batches(), chunk: c}
}

// addRecord adds the outcome of the record at an index of c.records to the result.
func (c *rereadConverter) addRecord(ctx context.Context, converter *converter, index int) error {
	record := c.records[index]
	c.out.Records++
	if c.unknown.has(record.Offset) {
		appendDeadLetter(c.letters, c.source, record, &wasUnknown)
		return nil
	}
	if c.rejectedByOlder.has(record.Offset) {
		appendDeadLetter(c.letters, c.source, record, &rejectedByOlder)
		return nil
	}

	op, why, err := converter.convertWaiting(ctx, record, c.rows)
	if err != nil {
		return err
	}

	switch {
	case why == nil:
		for _, op := range converter.RowOps(op) {
			c.addRow(record.Offset, index, op)
		}
	case why == &convert.Truncation:
		c.out.Truncations = append(c.out.Truncations, record.Offset)
		c.out.Scopes = append(c.out.Scopes, converter.Scope())
	case !why.Skip:
		appendDeadLetter(c.letters, c.source, record, why)
	default:
		c.out.Skipped++
	}

	if converter.ConvertFormer(record, why, c.rows) {
		c.formers = append(c.formers, uint32(len(c.offsets)))
		c.addRow(record.Offset, index, batch.Delete)
	}
	return nil
}

// FillWritten is rowset.Fill for rows that were written with some operations. A partial update keeps
// the columns that it predates.
func FillWritten(rows *batch.Batch, ops []batch.Op, columns []schema.Column) *batch.Batch {
	out := rowset.Fill(rows, columns)
	if !slices.ContainsFunc(ops, batch.Op.KeepsUnknown) {
		return out
	}
	kept := make([]byte, (len(ops)+7)/8)
	for row, op := range ops {
		if op.KeepsUnknown() {
			kept[row/8] |= 1 << (row % 8)
		}
	}
	for i := range columns {
		if rows.Find(i, columns[i].ID) == nil {
			out.Columns[i].Kept = kept
		}
	}
	return out
}

func (c *rereadConverter) addRow(offset int64, record int, op batch.Op) {
	c.offsets = append(c.offsets, offset)
	c.from = append(c.from, int32(record))
	c.ops = append(c.ops, op)
}
