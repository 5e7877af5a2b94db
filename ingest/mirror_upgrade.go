package ingest

// The source of a table that an earlier release has filled.

import (
	"cmp"
	"context"
	"slices"

	"nyala/ingest/decode"
	"nyala/internal/mirror"
	"nyala/offsets"
)

// recordEarlierSources starts a topic's history with the last records that were read without a
// check. Otherwise the first event after an upgrade would define the source, even if it is the first
// of another table or key.
func (w *worker) recordEarlierSources(ctx context.Context) error {
	o := w.session.options
	first := slices.IndexFunc(w.versions.Each, func(v SettingsVersion) bool { return v.Settings.Since(decode.FifthRules) })
	if first <= 0 || slices.ContainsFunc(o.Mirrors.History().Identities, func(id mirror.Identity) bool { return id.Topic == w.topic }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	earlier, err := takeSample(ctx, o.Kafka, w.topic, originSampleBytes, nil, func(spans []offsets.Range) map[int32]offsets.Range {
		for p := range spans {
			source := w.source
			source.Partition = int32(p)
			spans[p].Next = min(spans[p].Next, w.versions.Each[first].From[source])
		}
		return lastOffsets(spans, originSampleRecords)
	})
	if err != nil {
		return err
	}
	slices.SortStableFunc(earlier.Records, func(a, b decode.Record) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	version := w.versions.Each[w.version]
	version.Schema = w.schema
	t, err := Try(ctx, &version, o.Kafka.Registry, earlier.Records, nil)
	for i := 0; err == nil && i < len(t.Sources); i++ {
		err = o.Mirrors.Record(ctx, mirror.Note{Identity: t.Sources[i]})
	}
	return err
}
