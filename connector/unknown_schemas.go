package connector

// Finds the dead letters of records whose schema the registry did not know.

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// unknownSchemas is ingest.Options.UnknownSchemas.
func (t *systemTables) unknownSchemas(ctx context.Context, s offsets.Source, in offsets.Range, visit func(offset int64)) error {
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
			if strings.HasPrefix(string(b.Columns[1].Bytes(i)), ingest.UnknownSchemaPrefix) {
				visit(b.Columns[0].Int(i))
			}
		}
		return nil
	})
	return errors.Join(err, rows.Stream.Close())
}
