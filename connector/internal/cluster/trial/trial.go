package trial

// What a connector would make of the newest records.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	rowsShown     = 3
	valueBytesMax = 200 // of a value in those rows
)

// Candidate is a connector as a definition would have it.
type Candidate struct {
	configs.Connector
	Settings string         // as the catalog would store them
	Schema   *schema.Schema // nil for a connector that creates its tables, whose topics are only looked up

	LacksDefaultBounds bool // its table exists, and is older than those
}

// Run tries a connector. A failure is part of the result, because an outage must not block a change.
func (all Kafkas) Run(ctx context.Context, k Candidate) api.Trial {
	t := tally{Trial: api.Trial{Connector: k.Name, Table: k.Table}, filled: map[string]bool{}, reasons: map[string]int{}}
	if err := all.tryTopics(ctx, k, &t); err != nil {
		t.Error = err.Error()
	}
	t.EmptyColumns = slices.DeleteFunc(t.EmptyColumns, func(column string) bool { return t.filled[column] })
	return t.Trial
}

func (all Kafkas) tryTopics(ctx context.Context, k Candidate, t *tally) error {
	topics, err := all.topicsWithRecords(ctx, k.Connector, &t.Trial)
	if err != nil || k.Schema == nil {
		return err
	}
	settings, err := control.ParseSettingsFor(k.Settings, k.Schema)
	if err != nil {
		return err
	}
	settings.Bounds = control.ApplyingBounds(settings.Bounds, !k.LacksDefaultBounds)
	sample := all.SamplerOf(k.Connector)
	for _, topic := range topics[:min(len(topics), TopicsMax)] {
		records, schemas, err := sample(ctx, topic)
		if err != nil {
			return err
		}
		tried, table, err := ingest.TryEvolving(ctx, ingest.SettingsVersion{Settings: settings, Schema: k.Schema}, schemas, records)
		if err != nil {
			return err
		}
		t.Topics = append(t.Topics, topic)
		t.addRecords(len(records), tried)
		t.addRows(tried, table, settings.Rescue)
	}
	return nil
}

// topicsWithRecords lists the topics to sample, and notes those that Kafka lacks.
func (all Kafkas) topicsWithRecords(ctx context.Context, k configs.Connector, t *api.Trial) (topics []string, _ error) {
	kafka, err := all(k.Kafka)
	if err != nil {
		return nil, err
	}
	listed, err := kafka.Topics(ctx, k.Reads)
	if err != nil {
		return nil, err
	}
	for _, topic := range listed {
		if !topic.Empty {
			topics = append(topics, topic.Name)
		}
	}
	if k.TopicsRegex != "" && listed == nil {
		t.UnmatchedPattern = k.TopicsRegex.String()
	}

	// The list also lacks the topics that this login may not see, and only a request by name tells them apart.
	for _, topic := range k.Topics {
		if slices.ContainsFunc(listed, func(l ingest.ListedTopic) bool { return l.Name == topic }) {
			continue
		}
		if _, err := ingest.TakeSample(ctx, kafka, topic, 0); errors.Is(err, ingest.ErrNoTopic) {
			t.MissingTopics = append(t.MissingTopics, topic)
		} else if err != nil {
			return nil, err
		} else {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// tally adds up the results of a connector's topics. Until Run ends, EmptyColumns has all columns that
// records could fill.
type tally struct {
	api.Trial
	filled     map[string]bool // the columns that have had a value
	reasons    map[string]int  // rejected records, by code
	commonCode string          // that of Reason
}

func (t *tally) addRecords(records int, tried *ingest.Trial) {
	t.Records += records
	t.Rejected += len(tried.Refused)
	t.Skipped += tried.Skipped
	t.Rescued += tried.Rescued
	for i, code := range tried.RefusedCodes {
		t.reasons[code]++
		if t.reasons[code] >= t.reasons[t.commonCode] {
			t.commonCode, t.Reason = code, tried.Refused[i]
		}
	}
}

func (t *tally) addRows(tried *ingest.Trial, table *schema.Schema, rescue string) {
	var written []int
	for row, op := range tried.Ops {
		if op == batch.Delete {
			t.Deletes++
		} else {
			written = append(written, row)
		}
	}
	t.Rows += len(written)
	if written == nil {
		return
	}

	for i := range table.Columns {
		c, values := &table.Columns[i], &tried.Rows.Columns[i]
		if c.Name == rescue || isInternal(c) {
			continue
		}
		if !slices.Contains(t.EmptyColumns, c.Name) {
			t.EmptyColumns = append(t.EmptyColumns, c.Name)
		}
		if slices.ContainsFunc(written, func(row int) bool { return hasValue(c, values, row) }) {
			t.filled[c.Name] = true
		}
	}
	for _, row := range written[max(0, len(written)-(rowsShown-len(t.Examples))):] {
		t.Examples = append(t.Examples, example(table, &tried.Rows, row))
	}
}

// isInternal reports whether a column gets its value only when the row is stored.
func isInternal(c *schema.Column) bool { return c.IsWriteTime || c.IsCellVersions }

// hasValue reports whether a row has something else in a column than it would have without the field.
func hasValue(c *schema.Column, values *batch.Column, row int) bool {
	if values.IsKept(row) || values.IsNull(row) {
		return false
	}
	return c.Default == nil || string(c.AppendJSON(nil, values.Value(row))) != string(c.AppendJSON(nil, *c.Default))
}

// example returns a row as a JSON object, without the columns that its record leaves as they are.
func example(table *schema.Schema, rows *batch.Batch, row int) json.RawMessage {
	out := []byte{'{'}
	for i := range table.Columns {
		c, values := &table.Columns[i], &rows.Columns[i]
		if isInternal(c) || values.IsKept(row) {
			continue
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(schema.AppendJSONString(out, []byte(c.Name)), ':')
		value := c.AppendJSON(nil, values.Value(row))
		if len(value) > valueBytesMax || !utf8.Valid(value) {
			value = fmt.Appendf(nil, `"(%d bytes)"`, len(value))
		}
		out = append(out, value...)
	}
	return append(out, '}')
}
