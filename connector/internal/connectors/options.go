package connectors

// Converts a connector's configuration to ingest options, including the settings version with which
// it decodes each record.

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/position"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/internal/failpoint"
	"nyala/internal/generation"
	"nyala/offsets"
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
	view := s.Catalog.Snapshot()
	cluster, incarnation, originalGroup := view.Cluster, uint32(0), ""
	if known, ok := view.Connector(c.Name); ok {
		if known.Table != c.Table {
			return ingest.Options{}, fmt.Errorf("connector %s writes table %s, not %s", c.Name, known.Table, c.Table)
		}
		incarnation = known.Life
		if known.Original.DeadLetterTopic == c.DeadLetterTopic {
			originalGroup = known.Original.Group
		}
	}
	notes := sourceNotes{s.Catalog, s.System, s.Logger, c.Name, view.RunOf(c.Name)}
	connectors := max(1, len(s.Definition.Connectors()))
	letters := deadLetterTable{s.Reader}
	router := s.Router.Bind(view, c.Table)
	o := ingest.Options{
		Cluster: ingest.Cluster{Name: cluster.Name, ID: cluster.ID, Created: int64(cluster.Created)},
		Life:    incarnation, Name: c.Name, Kafka: kafka, Topics: c.Topics, TopicsRegex: c.TopicsRegex, Group: c.ConsumerGroup,
		Instance: s.Self.ID, Table: c.Table, Start: ingest.Start{Latest: c.StartFrom.At == configs.StartLatest,
			Time: c.StartFrom.Time, Offsets: c.StartFrom.Offsets},
		Unread:           s.unread(c),
		DeadLetterTopic:  c.DeadLetterTopic,
		SettingsVersions: (&settingsVersions{catalog: s.Catalog, connector: c.Name, incarnation: incarnation, rules: s.Rules}).get,
		Router:           router, Sender: s.sender, HoldExpiry: router.HoldExpiry,
		CreateCheckpoint: func(ctx context.Context, sources []offsets.Source, starts []int64) ([]int64, error) {
			return s.System.CreateCheckpoints(ctx, incarnation, sources, starts)
		},
		RaiseCheckpoints: func(ctx context.Context, next map[offsets.Source]int64) error {
			return s.System.RaiseCheckpoints(ctx, incarnation, next)
		},
		Checkpoint: s.Catalog.Checkpoint, Decided: s.Catalog.Decided, UnknownSchemas: letters.unknownSchemas(notes.run),
		ChangeTable: notes.changeTable, Acquire: s.Acquire, Release: s.Tablets.Budget().Release, DiskFull: s.Space.Reason,
		Overflows:    letters.overflows,
		Attempted:    s.Failures.ForKafka(c.Kafka),
		SessionBytes: s.RecordsBytes / int64(connectors),
		Freshness:    s.Peaks.Freshness(c.Name, s.Metrics.ObserveFreshness(c.Name)),
		Logger:       s.Logger, Reached: failpoint.ByName[ingest.Point](s.Reached),
		TableConnectors: notes.countConnectors,
		ChunkRows:       s.EntryRows, Heartbeat: s.Heartbeat, Connectors: max(connectors, s.Crowd),
	}
	o.Run, o.EarlierRuns, o.DeadLetters = notes.run, notes.reached, letters.deadLetters
	o.Accounts, o.OriginalGroup = accounts{s.System, c, incarnation}, originalGroup
	sources := mirrors{accounts{s.System, c, incarnation}, s.Definition.Now().Config}
	o.Mirrors, o.Awaited = sources, sources.awaited
	o.Lookout, o.Reaches = s.groupWatcher(c.Kafka), s.Raft.Connected
	o.Positions = position.Record{System: s.System, Reader: s.Reader, Connector: c.Name, Incarnation: incarnation,
		KafkaName: c.Kafka, KafkaOf: s.kafkaOf}
	o.Checkpointing = func(ctx context.Context, k *ingest.Connector) { s.Checkpointing(ctx, c.Name, k) }
	o.Predecessor = func(source offsets.Source) (int64, bool) { return s.furthestOther(c.Table, source) }
	o.BrokerFailed = s.Links.BrokerFailed
	o.Idle, o.CountsIdle = notes.atCut, s.System.Leads
	o.HasRead, o.NoteTopic, o.BeginTruncation = notes.hasRead, notes.noteTopic, notes.beginTruncation
	o.CurrentMembers, o.Kafka.Rack = s.clientIDs, s.Directory.Rack()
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
	o.Run, o.UnknownSchemas = run.Run, deadLetterTable{s.Reader}.unknownSchemas(run.Run)
	o.SettingsVersions = func() (*ingest.SettingsVersions, error) {
		k, _ := view.Connector(o.Name)
		t, _ := view.Table(k.Table)
		then := *k
		then.Versions = run.Versions
		return control.SettingsVersions(&then, t, s.Rules), nil
	}
	return o
}

// settingsVersions provides one connector's versions, which ingest requests before each chunk of
// records. They come from the catalog, never from this node's file, because the files differ during
// a rolling restart.
type settingsVersions struct {
	catalog     *catalog.Catalog
	connector   string
	incarnation uint32       // of the connector
	rules       decode.Rules // the newest decoder rules that this node knows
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
	versions := control.SettingsVersions(c, t, s.rules)
	// A new topic changes the table, but not the connector by which the versions are cached.
	versions.Generations = func() (generation.Logs, bool) { return s.catalog.Snapshot().GenerationsOf(s.connector) }
	s.last.Store(&convertedVersions{c, versions})
	return versions, nil
}

// clientIDs returns the Kafka client ids of all nodes, in the same order on each node.
func (s *Set) clientIDs() (ids []string) {
	for _, node := range s.Directory.IDs() {
		ids = append(ids, clientID(node))
	}
	slices.Sort(ids)
	return ids
}

// unread implements ingest.Options.Unread. It follows the definition, in which other tables and
// connectors may change while this connector runs.
func (s *Set) unread(c configs.Connector) func(topic string) string {
	if c.Watches == "" {
		return nil
	}
	var mu sync.Mutex
	var of *configs.Config
	var why func(string) string
	return func(topic string) string {
		now := s.Definition.Now().Config
		mu.Lock()
		defer mu.Unlock()
		if now != of {
			of, why = now, now.Unread(c)
		}
		return why(topic)
	}
}

// furthestOther implements ingest.Options.Predecessor.
func (s *Set) furthestOther(table string, own offsets.Source) (furthest int64, found bool) {
	for _, k := range s.Catalog.Snapshot().ConnectorsOf(table) {
		next, begun := s.Catalog.Checkpoint(offsets.Source{Connector: k.Name, Topic: own.Topic, Partition: own.Partition})
		if begun && k.Name != own.Connector {
			furthest, found = max(furthest, next), true
		}
	}
	return furthest, found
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
