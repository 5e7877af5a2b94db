package ingest

// Dry runs of settings on records, without a table or a connector.

import (
	"cmp"
	"context"

	"nyala/ingest/decode"
	"nyala/ingest/internal/convert"
	"nyala/ingest/registry"
	"nyala/internal/mirror"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Trial is the result of converting some records.
type Trial struct {
	Rows    batch.Batch
	Records []int      // per row: index of its record
	Ops     []batch.Op // per row
	Refused []string   // the reason of each dead letter
	// Needs is the table's next schema, if the settings have rescue and a record evolves the table.
	// Such a record is neither a row nor a dead letter.
	Needs *schema.Schema
	// Sources are the source tables and keys that change events have named, unless each event is a row.
	Sources []mirror.Identity

	RefusedCodes []string // the code of each reason in Refused
	Skipped      int      // records that the settings skip, such as those that a filter excludes
	Rescued      int      // records with a value that did not fit its column
}

// Try converts records as a connector would under a settings version, without changing the table.
// listed receives the fields of each upsert, as reported by decode.FieldLister; it may be nil.
// Settings with rescue list nothing.
func Try(ctx context.Context, v *SettingsVersion, schemas *registry.Client, records []decode.Record, listed func([]decode.Field)) (*Trial,
	error) {
	return try(ctx, v, schemas, records, listed, v.Settings.Rescue != "")
}

// TryEvolving is like Try, but lets the records evolve a copy of the table. It also returns the schema of the rows.
func TryEvolving(ctx context.Context, v SettingsVersion, schemas *registry.Client, records []decode.Record) (*Trial, *schema.Schema,
	error) {
	for {
		t, err := try(ctx, &v, schemas, records, nil, true)
		if err != nil || t.Needs == nil {
			return t, v.Schema, err
		}
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		v.Schema = t.Needs
	}
}

// try is Try. Unless evolves is set, the table's columns alone decide each record.
func try(ctx context.Context, v *SettingsVersion, schemas *registry.Client, records []decode.Record, listed func([]decode.Field),
	evolves bool) (*Trial, error) {
	c, err := v.converter(v.Schema, schemas, nil)
	if err != nil {
		return nil, err
	}
	c.Try(evolves, listed)

	trial := &Trial{}
	rows := batch.NewBuilder(v.Schema.Columns, 16)
	for i := range records {
		switch op, why, err := c.convertWaiting(ctx, kafkaRecord(&records[i]), rows); {
		case err != nil:
			return nil, err
		case why != nil && why.Needs != nil:
			// A connector would change the table for the first such record, so that one counts.
			trial.Needs = cmp.Or(trial.Needs, why.Needs)
		case why != nil && !why.Skip:
			trial.Refused = append(trial.Refused, why.Message)
			trial.RefusedCodes = append(trial.RefusedCodes, why.Code)
		case why != nil && why != &convert.Truncation:
			trial.Skipped++
		case why == nil && op != batch.Truncate:
			trial.Rescued += min(1, len(c.Rescued()))
			for _, op := range c.RowOps(op) {
				trial.Records = append(trial.Records, i)
				trial.Ops = append(trial.Ops, op)
			}
		}
	}

	trial.Rows = rows.View()
	trial.Sources = c.Sources()
	return trial, nil
}
