package ingest

// Schema evolution: changing the table for a record that needs other columns.

import (
	"context"
	"fmt"

	"nyala/ingest/internal/convert"
	"nyala/store/schema"
)

// tableChange returns an outcome that waits for the next settings version.
func (o *Options) tableChange(version uint32, next *schema.Schema) *convert.Rejection {
	message := fmt.Sprintf("waits for table %s to get the columns that the record needs", o.Table)
	return &convert.Rejection{Message: message, Await: func(ctx context.Context) error {
		if err := o.Host.ChangeTable(ctx, o.Name, version, next); err != nil {
			return fmt.Errorf("%s: %w", message, err)
		}
		return nil
	}}
}

// following is like Row, for a dead letter that may change the table. If dry is set, it leaves the
// table unchanged and returns what the verdict would be.
func (j *Judge) following(ctx context.Context, l *DeadLetter, dry bool) (Verdict, error) {
	v, err := j.Row(ctx, l)
	for err == nil && v.needs != nil {
		if dry {
			if err = j.use(v.needs); err == nil {
				v, err = j.convert(ctx, l)
			}
		} else if err = awaitBriefly(ctx, j.options.tableChange(j.version, v.needs)); err != nil {
			err = fmt.Errorf("ingest: %s/%d: offset %d %w", l.Topic, l.Partition, l.Offset, err)
		} else {
			v, err = j.Row(ctx, l)
		}
	}
	return v, err
}
