package ingest

// Records for which their table must change.

import (
	"context"
	"errors"
	"fmt"

	"nyala/ingest/decode"
	"nyala/ingest/evolve"
	"nyala/store/batch"
	"nyala/store/schema"
)

// follower compares each record of a converter with the table.
type follower struct {
	format decode.FieldLister
	table  *evolve.Table
}

// newFollower returns nil if the table does not follow the records of f.
func newFollower(f decode.Format) *follower {
	o := &f.AsRow().Options
	if lister, ok := f.(decode.FieldLister); ok && o.Evolve {
		return &follower{lister, evolve.New(o)}
	}
	return nil
}

// row looks at a record that became the last of rows. If the table does not take all of the record,
// the row is taken back.
func (f *follower) row(op batch.Op, rows *batch.Builder) *refusal {
	if op == batch.Delete || op == batch.Truncate {
		return nil
	}
	next, err := f.table.Next(f.format.Fields())
	if next == nil && err == nil {
		return nil
	}
	rows.Truncate(rows.Rows() - 1)
	if err != nil {
		return unknownField(err.Error(), nil)
	}
	return needing(next)
}

// refused looks at a record whose value was refused. It changes the table only if a wider column
// removes its fault.
func (f *follower) refused(err error) *refusal {
	var bad *decode.BadRecord
	if !errors.As(err, &bad) || bad.Reason != decode.OutOfRange && bad.Reason != decode.Inexact {
		return nil
	}
	if next, _ := f.table.Next(f.format.Fields()); next != nil { // else the record's own fault is told
		if i := next.Position(bad.Column); i >= 0 && next.Columns[i].Widened == next.Version {
			return needing(next)
		}
	}
	return nil
}

// needing is the outcome for a record that needs another schema. It is a dead letter only under a
// settings version that has ended. Such a record was refused for another reason when it was first
// read, such as a schema that the registry lacked.
func needing(next *schema.Schema) *refusal {
	return unknownField("the record needs columns that its settings version does not have: replay it", next)
}

func unknownField(why string, needs *schema.Schema) *refusal {
	return &refusal{stage: "decode", code: string(decode.UnknownField), message: string(decode.UnknownField) + ": " + why, needs: needs}
}

// tableChange is the wait for the settings version behind this one.
func (o *Options) tableChange(version uint32, next *schema.Schema) *refusal {
	message := fmt.Sprintf("waits for table %s to get the columns that the record needs", o.Table)
	return &refusal{message: message, await: func(ctx context.Context) error {
		if err := o.ChangeTable(ctx, o.Name, version, next); err != nil {
			return fmt.Errorf("%s: %w", message, err)
		}
		return nil
	}}
}

// following is Row for a letter that may change the table. With dry the table stays as it is, and
// the verdict is what it would be.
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
