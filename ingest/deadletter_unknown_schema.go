package ingest

// Records whose schema the registry did not know: the stored dead letter is the final verdict.

import (
	"context"
	"fmt"
	"math"

	"nyala/ingest/decode"
	"nyala/ingest/internal/convert"
	"nyala/internal/codes"
	"nyala/offsets"
)

// "No such schema" is the only outcome that is not determined by a record and its settings: the
// registry may have the schema when the record is read again. Two rules keep the first outcome
// final.
//
//  1. Such a dead letter is applied before any later row is sent. Otherwise a tablet's ledger could
//     pass the record, a crash could lose the dead letter, and the tablet would drop the next
//     owner's row as a duplicate.
//  2. A reader that reads records again first looks up such dead letters, and rejects their records
//     again. Otherwise a record would be both a row and a dead letter.

// UnknownSchemaPrefix is the prefix of such a dead letter's reason.
const UnknownSchemaPrefix = string(decode.UnknownSchema) + ":"

// inRun returns the rejection as a run stores it after a seek. The outcome is final only within a run.
func inRun(r *convert.Rejection, run uint32) *convert.Rejection {
	if r.Code != string(decode.UnknownSchema) && r.Code != Overflow {
		return r
	}
	named := *r
	named.Message = codes.InRun(r.Message, run)
	return &named
}

// LackedSchema reports whether a dead letter's reason says that a run, or a later one, did not find
// the record's schema.
func LackedSchema(reason string, run uint32) bool {
	code, by := codes.OfDeadLetter(reason)
	return code == string(decode.UnknownSchema) && by >= run
}

// wasUnknown is the rejection of such a record when it is read again.
var wasUnknown = convert.Rejection{
	Stage: "decode", Code: string(decode.UnknownSchema),
	Message: UnknownSchemaPrefix + " the registry did not have the record's schema when it was first read",
}

// offsetSet is a bitset of offsets. With the wrong registry, it holds an entire partition.
type offsetSet map[int64]uint64

func (s offsetSet) add(offset int64)      { s[offset>>6] |= 1 << (offset & 63) }
func (s offsetSet) has(offset int64) bool { return len(s) > 0 && s[offset>>6]>>(offset&63)&1 != 0 }

// mayLackSchemas reports whether records can have been rejected for an unknown schema.
func (o *Options) mayLackSchemas(s *Settings) bool {
	return o.Kafka.Registry != nil && s.Format != "" && s.Given.Value == ""
}

// unknownSchemas returns the offsets in a range whose records were rejected for an unknown schema.
func (o *Options) unknownSchemas(ctx context.Context, source offsets.Source, in offsets.Range) (offsetSet, error) {
	set := offsetSet{}
	if err := o.Host.UnknownSchemas(ctx, source, in, set.add); err != nil {
		return nil, fmt.Errorf("cannot read the partition's dead letters: %w", err)
	}
	return set, nil
}

// recallUnknown implements the second rule, once per owner. It fails as await does.
func (w *worker) recallUnknown(offset int64) error {
	o := w.session.options
	if w.unknown == nil && o.mayLackSchemas(&w.versions.Each[w.version].Settings) {
		read := func(ctx context.Context) (err error) {
			w.unknown, err = o.unknownSchemas(ctx, w.source, offsets.Range{First: offset, Next: math.MaxInt64})
			return err
		}
		if err := w.await(&convert.Rejection{Message: "waits to read its dead letters", Await: read}, offset); err != nil {
			return err
		}
	}
	return nil
}

// recallUnknown implements the second rule for the records of a settings version, once per source.
func (c *rereadConverter) recallUnknown(ctx context.Context, s *RereadSource, version int) error {
	o := &c.options.Connector
	if s.unknown == nil && o.mayLackSchemas(&c.versions.Each[version].Settings) {
		unknown, err := o.unknownSchemas(ctx, s.Source, s.Wanted)
		if err != nil {
			return fmt.Errorf("ingest: %s/%d: %w", s.Topic, s.Source.Partition, err)
		}
		s.unknown = &unknown
	}
	c.unknown = nil
	if s.unknown != nil {
		c.unknown = *s.unknown
	}
	return nil
}

// sendDeadLetters sends a chunk's dead letters, and implements the first rule. It reports whether
// the chunk's rows may be sent. If not, the owner sends nothing more.
func (w *worker) sendDeadLetters(c *chunk) bool {
	letters := w.letters.chunk
	w.letters.send(c)
	if letters == nil || letters.released == nil || w.awaitChunk(letters) {
		return true
	}
	c.abandoned.Store(true)
	if w.ctx.Err() == nil {
		w.rejected("a dead letter was not written")
	}
	w.stop()
	return false
}

// awaitChunk waits until a chunk is released or the owner stops, and reports whether it was
// decided.
func (w *worker) awaitChunk(c *chunk) bool {
	select {
	case <-c.released:
		return !c.abandoned.Load()
	case <-w.ctx.Done():
		return false
	}
}
