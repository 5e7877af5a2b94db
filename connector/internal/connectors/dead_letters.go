package connectors

// Finds the dead letters that affect how their records are read again.

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/internal/codes"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// deadLetterTable reads nyala.dead_letters.
type deadLetterTable struct{ reader *read.Reader }

// unknownSchemas returns ingest.Options.UnknownSchemas for a run.
func (t deadLetterTable) unknownSchemas(run uint32) func(context.Context, offsets.Source, offsets.Range, func(int64)) error {
	return func(ctx context.Context, s offsets.Source, in offsets.Range, visit func(offset int64)) error {
		return t.eachLetter(ctx, s, in, func(offset int64, reason []byte) {
			if ingest.LackedSchema(string(reason), run) {
				visit(offset)
			}
		})
	}
}

// overflows implements ingest.Options.Overflows.
func (t deadLetterTable) overflows(ctx context.Context, s offsets.Source, in offsets.Range, visit func(offset int64)) error {
	return t.eachLetter(ctx, s, in, func(offset int64, reason []byte) {
		if code, _ := codes.OfDeadLetter(string(reason)); code == ingest.Overflow {
			visit(offset)
		}
	})
}

// deadLetters implements ingest.Options.DeadLetters.
func (t deadLetterTable) deadLetters(ctx context.Context, s offsets.Source, in offsets.Range, visit func(offset int64)) error {
	return t.eachLetter(ctx, s, in, func(offset int64, _ []byte) { visit(offset) })
}

func (t deadLetterTable) eachLetter(ctx context.Context, s offsets.Source, in offsets.Range,
	visit func(offset int64, reason []byte)) error {
	rows, err := t.reader.Rows(ctx, schema.DeadLettersTable, query.Request{Columns: []string{"offset", "reason"}, Where: []string{
		"topic_id = '" + read.TopicID(s.Topic) + "'",
		fmt.Sprintf("partition = %d", s.Partition), fmt.Sprintf("offset >= %d", in.First), fmt.Sprintf("offset < %d", in.Next),
		"connector = '" + strings.ReplaceAll(s.Connector, "'", "''") + "'",
	}})
	if err != nil {
		return err
	}
	err = read.Each(rows.Stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			visit(b.Columns[0].Int(i), b.Columns[1].Bytes(i))
		}
		return nil
	})
	return errors.Join(err, rows.Stream.Close())
}
