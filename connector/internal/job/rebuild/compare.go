package rebuild

// Resolving a plan's doubts: the copy is compared with the new definition on the newest records.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/internal/cluster/trial"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/store/batch"
	"nyala/store/schema"
)

// sample is the newest records of a topic, and the registry of their schemas.
type sample struct {
	records []decode.Record
	schemas *registry.Client
}

// sample reads each of the connector's topics once. A topic that does not exist has no records.
func (f *feed) sample(ctx context.Context, topic string) ([]decode.Record, *registry.Client, error) {
	s, taken := f.samples[topic]
	if !taken {
		var err error
		s.records, s.schemas, err = f.Samplers[f.name](ctx, topic)
		if err != nil && !errors.Is(err, ingest.ErrNoTopic) {
			return nil, nil, err
		}
		f.samples[topic] = s
	}
	return s.records, s.schemas, nil
}

// compare rejects each doubt that a record confirms, or that needs a record and has none.
func (f *feed) compare(ctx context.Context) {
	// These checks change no value.
	f.after.AcceptAnyTime()
	f.after.RefuseUnknownFields = false

	topics, equal := f.Topics[f.name], make([]int, len(f.doubts))
	for _, topic := range topics[:min(len(topics), trial.TopicsMax)] {
		if err := f.compareTopic(ctx, topic, equal); err != nil {
			f.reject(nil, "run the command again when the connector can read its topics",
				"%s, which must be compared with the records of connector %s: %v", f.doubts[0].change, f.name, err)
		}
		if f.no != nil {
			return
		}
	}
	for i, d := range f.doubts {
		switch {
		case equal[i] > 0:
			f.note("%s. The copy is right for the newest %d values of connector %s, and assumes that the others have the same form",
				d.change, equal[i], f.name)
		case d.usual:
			f.note("%s, and Kafka has no value to compare. The copy assumes the usual form: see docs/operate/rebuild.md", d.change)
		default:
			f.rejectDoubt(d, "and Kafka has no value that shows whether the copy would be right")
		}
	}
}

// compareTopic adds the number of equal values to each doubt's count. Messages show no values.
func (f *feed) compareTopic(ctx context.Context, topic string, equal []int) error {
	records, schemas, err := f.sample(ctx, topic)
	if err != nil {
		return err
	}
	old, errOld := try(ctx, f.before, schemas, records)
	fresh, errFresh := try(ctx, f.after, schemas, records)
	if err := cmp.Or(errOld, errFresh); err != nil {
		return err
	}
	c := newConverter(f.before.Schema, f.Command)
	for r, record := range records {
		where, wanted := fmt.Sprintf("offset %d of %s/%d", record.Offset, topic, record.Partition), rowsOf(fresh, r)
		for n, row := range rowsOf(old, r) {
			c.rows.Reset()
			if c.append(&old.Rows, row) != nil {
				continue // the rebuild stops if the table still has this row
			}
			if n >= len(wanted) {
				alone, err := try(ctx, f.after, schemas, records[r:r+1])
				if err == nil {
					f.rejectDoubt(f.doubts[0], "and "+where+" would no longer be a row: "+strings.Join(alone.Refused, ""))
				}
				return err
			}
			copied := c.rows.View()
			for i, d := range f.doubts {
				column, got, want := &c.columns[d.column], &copied.Columns[d.column], &fresh.Rows.Columns[d.column]
				switch {
				case want.IsKept(wanted[n]), got.IsNull(0) && want.IsNull(wanted[n]):
				case got.IsNull(0) == want.IsNull(wanted[n]) && bytes.Equal(textOf(column, got, 0), textOf(column, want, wanted[n])):
					equal[i]++
				default:
					f.rejectDoubt(d, "so the copy of "+where+" would differ from what connector "+f.name+" reads there")
					return nil
				}
			}
		}
	}
	return nil
}

func (f *feed) rejectDoubt(d doubt, why string) {
	f.reject([]string{"columns", f.after.Schema.Columns[d.column].Name}, d.hint, "%s, %s", d.change, why)
}

func try(ctx context.Context, s ingest.Settings, schemas *registry.Client, records []decode.Record) (*ingest.Trial, error) {
	return ingest.Try(ctx, &ingest.SettingsVersion{Settings: s, Schema: s.Schema}, schemas, records, nil)
}

// rowsOf returns the rows of one record, without its deletes.
func rowsOf(t *ingest.Trial, record int) (rows []int) {
	for row, _ := slices.BinarySearch(t.Records, record); row < len(t.Records) && t.Records[row] == record; row++ {
		if t.Ops[row] != batch.Delete {
			rows = append(rows, row)
		}
	}
	return rows
}

func textOf(c *schema.Column, values *batch.Column, row int) []byte {
	return c.AppendText(nil, values.Value(row))
}
