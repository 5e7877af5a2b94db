package ingest

// Settings versions: which settings apply to a record.

import (
	"errors"
	"fmt"
	"math"
	"time"

	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/internal/generation"
	"nyala/offsets"
	"nyala/store/schema"
)

// Settings determine a record's outcome: whether it becomes a row, and which one.
type Settings struct {
	decode.Options // except Schema, which comes from the settings version
	Transforms     transform.Options
	// Past and Future bound how far the time in the table's range column may be from the record's
	// timestamp, in microseconds. 0 means no bound.
	Past, Future int64
	// Expiry has the same bounds for the column by which the rows expire.
	Expiry ColumnBounds
	// Bounds are those of single columns.
	Bounds []ColumnBounds
	// LateLetters turns records that arrive after their range was dropped into dead letters.
	// Otherwise they are counted and skipped.
	LateLetters bool
	Truncations Truncations
	// SourcesUnchecked is set if a release up to 0.4.0 stored the settings. It applied change events
	// without comparing them with their source, so its records are never rejected for that.
	SourcesUnchecked bool
}

// AcceptAnyTime removes all bounds.
func (s *Settings) AcceptAnyTime() {
	s.Past, s.Future = 0, 0
	s.Expiry, s.Bounds = ColumnBounds{}, nil
}

// Check returns an error if the settings cannot produce rows of the table.
func (s *Settings) Check(table *schema.Schema) error {
	_, err := newConverter(s, table, nil, nil)
	return err
}

// SettingsVersions holds the versions of a connector's settings that its sources may still need. A
// record's outcome never changes, so in each source a version starts after all previously decided
// records (docs/internals/exactly-once.md).
//
// An owner keeps the SettingsVersions that it started with, and restarts when there are newer ones.
// It cannot switch while running: its decoded but undelivered rows may lie after the offset where
// the new version starts.
type SettingsVersions struct {
	Version uint32            // number of the newest version; entries carry it
	Each    []SettingsVersion // oldest first, at least one
	Paused  bool              // the records of the newest version must not be decided yet
	// Generations returns those of the table's logs. If it is nil, or kept is false, all offsets are
	// stored as they are.
	Generations func() (logs generation.Logs, kept bool)
	// Window has, for each source, the offset from which this decoder has decided the records of an
	// older decoder's settings again.
	Window map[offsets.Source]int64
}

// SettingsVersion is one version of the settings.
type SettingsVersion struct {
	Settings Settings
	// why the settings are unreadable; this node then converts none of their records
	Unknown error
	Schema  *schema.Schema // schema for decoding; nil: the layout's
	// offset where the version starts; 0 for an unlisted source
	From map[offsets.Source]int64
	// OfOlderDecoder is set if an older release may have given its records other outcomes.
	OfOlderDecoder bool
}

// schema returns the schema for decoding. All schemas of a table route a row to the same tablet.
func (d *SettingsVersion) schema(l *Layout) *schema.Schema {
	if d.Schema != nil {
		return d.Schema
	}
	return l.Schema
}

// at returns the index of the version for an offset, and the offset where the next version starts.
// The index is -1 if the offset's settings are no longer kept, because every record there was
// decided long ago.
func (d *SettingsVersions) at(s offsets.Source, offset int64) (i int, until int64) {
	until = math.MaxInt64
	for i = len(d.Each) - 1; i >= 0; i-- {
		from := d.Each[i].From[s]
		if from <= offset {
			return i, until
		}
		until = from
	}
	return -1, until
}

// ErrSettingsChanging is returned by Host.SettingsVersions during a settings change. The owners
// wait.
var ErrSettingsChanging = errors.New("the settings are being changed")

// errRestartOwner stops the work of an owner that must restart.
var errRestartOwner = errors.New("ingest: the owner must restart")

// useSettingsAt gives the worker the converter for the record at an offset. The first call pins the
// owner's settings versions. If there are newer ones, it restarts the owner and returns
// errRestartOwner.
func (w *worker) useSettingsAt(layout *Layout, offset int64) error {
	current, err := w.session.options.Host.SettingsVersions()
	if err != nil {
		return err
	}
	if w.versions == nil {
		w.versions = current
	}

	// The owner cannot switch to newer versions, because it may already have decoded records after the
	// offset at which they start. Its successor reads those again.
	index, until := w.versions.at(w.source, offset)
	switch {
	case current.Version != w.versions.Version:
		w.restartForSettings(current.Version)
		return errRestartOwner
	case index < 0:
		w.rejected(fmt.Sprintf("the settings for offset %d are no longer kept: it is below the checkpoint", offset))
		return errRestartOwner
	}
	w.versionEnd = until
	w.paused = current.Paused

	// This runs before each chunk, so the converter is kept for as long as it fits.
	version := &w.versions.Each[index]
	rowSchema := version.schema(layout)
	if w.converter != nil && index == w.version && sameSchema(w.schema, rowSchema) {
		return nil
	}

	created, err := w.session.options.converter(version, rowSchema)
	if err != nil {
		return err
	}
	created.Watch(w.source.Topic, w.recordEarlierSources)
	w.converter = created
	w.version = index
	w.schema = rowSchema
	w.pool = w.session.connector.chunks(rowSchema)
	return nil
}

// restartForSettings restarts the owner because there are newer settings. Each new column causes that, so it
// is neither a warning nor a failed attempt.
func (w *worker) restartForSettings(version uint32) {
	if w.requestRestart() {
		w.session.options.Logger.Info("partition restarts with new settings", "topic", w.topic, "partition", w.source.Partition,
			"version", version, "previous", w.versions.Version)
	}
}

// staleSettings is a settings version that a tablet has rejected, and when that first happened.
type staleSettings struct {
	version uint32
	since   time.Time
}

// rejectedAsStale restarts the owner because a tablet wants newer settings than version. The tablets learn of
// each change before the owners do, so that is only a warning if the same version is still used after quietFor.
func (o *owner) rejectedAsStale(version uint32) {
	stale := o.session.connector.stale.Load()
	if stale == nil || stale.version < version {
		stale = &staleSettings{version: version, since: time.Now()}
		o.session.connector.stale.Store(stale)
	}

	if time.Since(stale.since) >= quietFor {
		o.rejected(rejections[Stale])
	} else if o.requestRestart() {
		o.session.options.Logger.Info("partition waits for new settings", "topic", o.topic, "partition", o.source.Partition,
			"previous", version)

		// The status has a delay of its own, which must count from the first rejection.
		o.attempted(WorkStart, errors.New(rejections[Stale]))
	}
}

// hasOldSettings reports whether newer settings explain why an owner has ended, so that its successor
// needs no delay. That cannot loop, because the successor pins the newer ones. The worker must have
// returned.
func (o *owner) hasOldSettings() bool {
	if o.versions == nil {
		return false
	}
	now, err := o.session.options.Host.SettingsVersions()
	if err != nil {
		return errors.Is(err, ErrSettingsChanging)
	}
	return now.Version != o.versions.Version
}
