package connectors

// Converts a connector's configuration to ingest options, including the settings version with which
// it decodes each record.

import (
	"errors"
	"fmt"
	"sync/atomic"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/internal/failpoint"
	"nyala/internal/generation"
)

func (s *Set) start(c configs.Connector) (*ingest.Connector, error) {
	o, err := s.OptionsOf(c)
	if err != nil {
		return nil, err
	}
	return ingest.New(o)
}

// OptionsOf implements feature.Host.OptionsOf.
func (s *Set) OptionsOf(c configs.Connector) (ingest.Options, error) {
	kafka, err := s.Kafka(c.Kafka)
	if err != nil {
		return ingest.Options{}, err
	}
	kafka.Rack = s.Directory.Rack()

	view := s.Catalog.Snapshot()
	var incarnation uint32
	var originalGroup string
	if known, ok := view.Connector(c.Name); ok {
		if known.Table != c.Table {
			return ingest.Options{}, fmt.Errorf("connector %s writes table %s, not %s", c.Name, known.Table, c.Table)
		}
		incarnation = known.Life
		if known.Original.DeadLetterTopic == c.DeadLetterTopic {
			originalGroup = known.Original.Group
		}
	}

	host := s.newHost(c, view, incarnation)
	connectors := max(1, len(s.Definition.Connectors()))
	o := ingest.Options{
		Name:            c.Name,
		Table:           c.Table,
		Kafka:           kafka,
		Topics:          c.Topics,
		TopicsRegex:     c.TopicsRegex,
		Start:           ingest.Start{Latest: c.StartFrom.At == configs.StartLatest, Time: c.StartFrom.Time, Offsets: c.StartFrom.Offsets},
		DeadLetterTopic: c.DeadLetterTopic,

		Group:         c.ConsumerGroup,
		OriginalGroup: originalGroup,
		Instance:      s.Self.ID,
		Cluster:       ingest.Cluster{Name: view.Cluster.Name, ID: view.Cluster.ID, Created: int64(view.Cluster.Created)},
		Life:          incarnation,
		Run:           host.run,

		Host:    host,
		Router:  host.router,
		Sender:  s.sender,
		Lookout: s.groupWatcher(c.Kafka),
		Logger:  s.Logger,
		Reached: failpoint.ByName[ingest.Point](s.Reached),

		Connectors:   max(connectors, s.Crowd),
		SessionBytes: s.RecordsBytes / int64(connectors),
		ChunkRows:    s.EntryRows,
		Heartbeat:    s.Heartbeat,
	}
	if c.OnOffsetOutOfRange == configs.OutOfRangeSkip {
		o.OutOfRange = ingest.OutOfRangeSkip
	}
	if c.OnBadRecord == configs.BadRecordFail {
		o.BadRecords = ingest.BadRecordFail
	}
	return o, nil
}

// OptionsInRun implements verify.Server.InRun.
func (s *Set) OptionsInRun(o ingest.Options, view *catalog.Snapshot, run catalog.EndedRun) ingest.Options {
	o.Run = run.Run
	o.Host = &endedRunHost{Host: o.Host, set: s, connector: o.Name, view: view, run: run}
	return o
}

// settingsVersions provides one connector's versions, which ingest requests before each chunk of
// records. They come from the catalog, never from this node's file, because the files differ during
// a rolling restart.
type settingsVersions struct {
	catalog     *catalog.Catalog
	connector   string
	incarnation uint32 // of the connector
	hasRegistry bool
	last        atomic.Pointer[convertedVersions]
}

// convertedVersions caches a connector's settings versions in the form that ingest uses.
type convertedVersions struct {
	from     *catalog.Connector
	versions *ingest.SettingsVersions
}

// get returns the versions. It fails with ingest.ErrSettingsChanging while a new version is
// pending.
func (s *settingsVersions) get() (*ingest.SettingsVersions, error) {
	view := s.catalog.Snapshot()
	c, ok := view.Connector(s.connector)
	if !ok {
		return nil, fmt.Errorf("connector: connector %s is not in the catalog", s.connector)
	}
	if c.Life != s.incarnation {
		return nil, fmt.Errorf("connector: connector %s was recreated, recovered or moved by a seek", s.connector)
	}
	if c.Coming != nil {
		return nil, fmt.Errorf("connector: settings version %d is pending: %w", c.Coming.Version, ingest.ErrSettingsChanging)
	}
	if last := s.last.Load(); last != nil && last.from == c {
		return last.versions, nil
	}
	t, ok := view.Table(c.Table)
	if !ok {
		return nil, fmt.Errorf("connector: connector %s writes table %s, which is not in the catalog", s.connector, c.Table)
	}
	versions := control.SettingsVersions(c, t)
	if why := control.NeedsConsent(c, t, s.hasRegistry); why != "" {
		return nil, errors.New(why)
	}
	// A new topic changes the table, but not the connector by which the versions are cached.
	versions.Generations = func() (generation.Logs, bool) { return s.catalog.Snapshot().GenerationsOf(s.connector), true }
	s.last.Store(&convertedVersions{c, versions})
	return versions, nil
}

// kafkaOf implements position.Record.KafkaOf.
func (s *Set) kafkaOf(connector, topic string) *ingest.Kafka {
	for _, k := range s.Definition.Connectors() {
		if k.Name != connector || !k.Reads(topic) {
			continue
		}
		if kafka, err := s.Kafka(k.Kafka); err == nil {
			return &kafka
		}
	}
	return nil
}
