package ingest

// The generation that a key or version of offsets includes. Package generation explains it.

import (
	"errors"
	"fmt"
	"math"

	"nyala/ingest/internal/convert"
	"nyala/internal/codes"
	"nyala/internal/generation"
	"nyala/offsets"
	"nyala/store/schema"
)

// OffsetUse returns which columns of a table include the generation under these settings.
func (s *Settings) OffsetUse(table *schema.Schema) generation.Use {
	var key []string
	for _, column := range table.Key {
		key = append(key, table.Columns[column].Name)
	}
	return generation.UseOf(s.Add, key, table.VersionColumnName())
}

// errNoGeneration means that the catalog on this node has no generation for a topic. It is either
// behind, or has forgotten the topic long after Kafka deleted it.
var errNoGeneration = errors.New("the catalog has no generation for the topic")

// generations returns the table's generations, if some columns include them.
func (d *SettingsVersions) generations(use generation.Use) (_ generation.Logs, included bool) {
	if use.Column() == "" || d.Generations == nil {
		return nil, false
	}
	return d.Generations()
}

// offsetBase returns decode.Record.OffsetBase for a record, and the offset up to which it holds.
func (d *SettingsVersions) offsetBase(use generation.Use, s offsets.Source, offset int64) (base, until int64, _ error) {
	logs, included := d.generations(use)
	if !included {
		return 0, math.MaxInt64, nil
	}
	numbers, next, ok := logs.At(s.Topic, s.Partition, offset)
	if !ok {
		return 0, 0, fmt.Errorf("column %s needs the generation of topic %s: %w", use.Column(), s.Topic, errNoGeneration)
	}
	base, until, err := generation.Base(use.Of(numbers), offset)
	if err != nil {
		return 0, 0, fmt.Errorf("column %s cannot hold the offset with its generation: %w: read the topic into a new table, "+
			"whose primary key has a column with the topic's name", use.Column(), err)
	}
	return base + numbers.Shift, min(next, until), nil
}

// useGeneration prepares the converter for a source's records from an offset on. It returns the offset at
// which it must be called again.
func (d *converter) useGeneration(versions *SettingsVersions, s offsets.Source, offset int64) (until int64, err error) {
	base, until, err := versions.offsetBase(d.offsetUse, s, offset)
	d.SetOffsetBase(base)
	return until, err
}

// useGenerationAt follows useSettingsAt. The worker waits for a generation that it does not know yet,
// and stops its partition at one that the column cannot hold.
func (w *worker) useGenerationAt(offset int64) error {
	until, err := w.converter.useGeneration(w.versions, w.source, offset)
	if err != nil && !errors.Is(err, errNoGeneration) {
		w.failWith(Failed, failure{Reason: codes.Reason{Text: err.Error()}, offset: offset})
		return errRestartOwner
	}
	w.versionEnd = min(w.versionEnd, until)
	return err
}

// offsetReused rejects the replay of a dead letter at an offset that two records have had. A dead letter
// does not say which of them it is, and under the wrong generation it would replace the other's row.
var offsetReused = convert.Rejection{Stage: "route", Code: "offset_reused",
	Message: "offset_reused: Kafka has lost and reused this offset, which identifies a row or its version: produce the record again"}

// useGenerationOf prepares the converter for a dead letter, or returns why that cannot become a row.
func (j *Judge) useGenerationOf(l *DeadLetter) *convert.Rejection {
	source := offsets.Source{Topic: l.TopicID, Partition: l.Partition}
	if logs, _ := j.versions.generations(j.converter.offsetUse); logs.Reused(l.TopicID, l.Partition, l.Offset) {
		return &offsetReused
	}
	if _, err := j.converter.useGeneration(j.versions, source, l.Offset); err != nil {
		return &convert.Rejection{Stage: "route", Code: "no_generation", Message: "no_generation: " + err.Error()}
	}
	return nil
}
