package ingest

// Records whose schema the registry did not know: their dead letters are the verdict.

import (
	"context"
	"fmt"
	"math"

	"nyala/ingest/decode"
	"nyala/offsets"
)

// "No such schema" is the one outcome that does not follow from a record and its settings. The
// registry may have the schema when the record is read again. Two rules make the first answer last.
//
//  1. Such a dead letter is applied before any row behind it is sent. Otherwise a tablet's ledger
//     could pass the record, the letter be lost in a crash, and the tablet drop the row that the next
//     owner makes.
//  2. Whoever reads records again looks for such letters first, and refuses their records again.
//     Otherwise a record would be a row and a dead letter.

// UnknownSchemaPrefix begins the reason of such a dead letter.
const UnknownSchemaPrefix = string(decode.UnknownSchema) + ":"

// wasUnknown is why a record is refused again.
var wasUnknown = refusal{
	stage: "decode", code: string(decode.UnknownSchema),
	message: UnknownSchemaPrefix + " the registry did not have the record's schema when it was read first",
}

// offsetSet has a bit for each offset. With a wrong registry it holds all of a partition.
type offsetSet map[int64]uint64

func (s offsetSet) add(offset int64)      { s[offset>>6] |= 1 << (offset & 63) }
func (s offsetSet) has(offset int64) bool { return len(s) > 0 && s[offset>>6]>>(offset&63)&1 != 0 }

// mayLackSchemas tells whether records can have been refused for an unknown schema.
func (o *Options) mayLackSchemas(s *Settings) bool {
	return o.Kafka.Registry != nil && o.UnknownSchemas != nil && s.Format != "" && s.Given.Value == ""
}

// unknownSchemas are the offsets in a range whose records were refused for an unknown schema.
func (o *Options) unknownSchemas(ctx context.Context, source offsets.Source, in offsets.Range) (offsetSet, error) {
	set := offsetSet{}
	if err := o.UnknownSchemas(ctx, source, in, set.add); err != nil {
		return nil, fmt.Errorf("cannot read the partition's dead letters: %w", err)
	}
	return set, nil
}

// recallUnknown follows the second rule, once for an owner. It fails as await does.
func (w *worker) recallUnknown(offset int64) error {
	o := w.session.options
	if w.unknown == nil && o.mayLackSchemas(&w.versions.Each[w.version].Settings) {
		read := func(ctx context.Context) (err error) {
			w.unknown, err = o.unknownSchemas(ctx, w.source, offsets.Range{First: offset, Next: math.MaxInt64})
			return err
		}
		if err := w.await(&refusal{message: "waits for a read of its dead letters", await: read}, offset); err != nil {
			return err
		}
	}
	w.converter.unknown = w.unknown
	return nil
}

// recallUnknown follows the second rule for the converter of a settings version, once for a source.
func (c *rereadConverter) recallUnknown(ctx context.Context, s *RereadSource, version int) error {
	o := &c.options.Connector
	if s.unknown == nil && o.mayLackSchemas(&c.versions.Each[version].Settings) {
		unknown, err := o.unknownSchemas(ctx, s.Source, s.Wanted)
		if err != nil {
			return fmt.Errorf("ingest: %s/%d: %w", s.Topic, s.Source.Partition, err)
		}
		s.unknown = &unknown
	}
	c.converters[version].unknown = nil
	if s.unknown != nil {
		c.converters[version].unknown = *s.unknown
	}
	return nil
}

// sendLetters sends the dead letters of a chunk, and follows the first rule. It tells whether the
// chunk's rows may be sent. If not, the owner sends nothing more.
func (w *worker) sendLetters(c *chunk) bool {
	letters := w.letters.chunk
	w.letters.send(c)
	if letters == nil || letters.released == nil || w.awaitChunk(letters) {
		return true
	}
	c.abandoned.Store(true)
	if w.ctx.Err() == nil {
		w.refused("a dead letter was not written")
	}
	w.stop()
	return false
}

// awaitChunk waits until a chunk is released or the owner stops, and tells whether it was decided.
func (w *worker) awaitChunk(c *chunk) bool {
	select {
	case <-c.released:
		return !c.abandoned.Load()
	case <-w.ctx.Done():
		return false
	}
}
