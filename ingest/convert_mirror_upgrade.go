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
// of another table or key. The oldest records count too, but only for whether the table has one source.
func (w *worker) recordEarlierSources(ctx context.Context) error {
	o := w.session.options
	first := slices.IndexFunc(w.versions.Each, func(v SettingsVersion) bool { return !v.Settings.SourcesUnchecked })
	mirrors := o.Host.Mirrors()
	if first <= 0 || slices.ContainsFunc(mirrors.History().Identities, func(id mirror.Identity) bool { return id.Topic == w.topic }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*sampleTimeout)
	defer cancel()
	newest, err := w.sourcesBefore(ctx, first, false)
	if err != nil {
		return err
	}
	oldest, err := w.sourcesBefore(ctx, first, true)
	all := mirror.History{Identities: append(oldest, newest...)}
	combined := slices.ContainsFunc(all.Identities, func(id mirror.Identity) bool { return id.Table != "" && id.Table != all.FirstTable() })
	for i := 0; err == nil && i < len(newest); i++ {
		err = mirrors.Record(ctx, mirror.Note{Identity: newest[i], Combined: combined})
	}
	return err
}

// sourcesBefore returns the sources of the newest or oldest records that precede a settings version.
func (w *worker) sourcesBefore(ctx context.Context, version int, oldest bool) ([]mirror.Identity, error) {
	o := w.session.options
	earlier, err := takeSample(ctx, o.Kafka, w.topic, originSampleBytes, nil, func(spans []offsets.Range) map[int32]offsets.Range {
		for p := range spans {
			source := w.source
			source.Partition = int32(p)
			spans[p].Next = min(spans[p].Next, w.versions.Each[version].From[source])
			if oldest {
				spans[p].Next = min(spans[p].Next, spans[p].First+int64(max(1, originSampleRecords/len(spans))))
			}
		}
		return lastOffsets(spans, originSampleRecords)
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(earlier.Records, func(a, b decode.Record) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	settings := w.versions.Each[w.version]
	settings.Schema = w.schema
	t, err := Try(ctx, &settings, o.Kafka.Registry, earlier.Records, nil)
	if err != nil {
		return nil, err
	}
	return t.Sources, nil
}
