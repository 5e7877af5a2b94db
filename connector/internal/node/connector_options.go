package node

// Converts a connector's configuration to ingest options, including the settings version with which
// it decodes each record.

import (
	"context"
	"fmt"
	"slices"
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

func (n *Node) startConnector(c configs.Connector) (*ingest.Connector, error) {
	o, err := n.ConnectorOptions(c)
	if err != nil {
		return nil, err
	}
	return ingest.New(o)
}

// ConnectorOptions converts a configured connector to ingest options.
func (n *Node) ConnectorOptions(c configs.Connector) (ingest.Options, error) {
	kafka, err := n.kafka(c.Kafka)
	if err != nil {
		return ingest.Options{}, err
	}
	view := n.Catalog.Snapshot()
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
	notes := sourceNotes{n.Catalog, n.System, n.log, c.Name, view.RunOf(c.Name)}
	connectors := max(1, len(n.Definition.Connectors()))
	router := n.Router.bound(view, c.Table)
	o := ingest.Options{
		Cluster: ingest.Cluster{Name: cluster.Name, ID: cluster.ID, Created: int64(cluster.Created)},
		Life:    incarnation, Name: c.Name, Kafka: kafka, Topics: c.Topics, TopicsRegex: c.TopicsRegex, Group: c.ConsumerGroup,
		Instance: n.options.Node, Table: c.Table, Start: ingest.Start{Latest: c.StartFrom.At == configs.StartLatest,
			Time: c.StartFrom.Time},
		Unread:           n.unread(c),
		DeadLetterTopic:  c.DeadLetterTopic,
		SettingsVersions: (&settingsVersions{catalog: n.Catalog, connector: c.Name, incarnation: incarnation, rules: n.rules()}).get,
		Router:           router, Sender: n.sender, HoldExpiry: router.holdExpiry,
		CreateCheckpoint: func(ctx context.Context, sources []offsets.Source, starts []int64) ([]int64, error) {
			return n.System.CreateCheckpoints(ctx, incarnation, sources, starts)
		},
		RaiseCheckpoints: func(ctx context.Context, next map[offsets.Source]int64) error {
			return n.System.RaiseCheckpoints(ctx, incarnation, next)
		},
		Checkpoint: n.Catalog.Checkpoint, Decided: n.Catalog.Decided, UnknownSchemas: n.systemTables.unknownSchemas(notes.run),
		ChangeTable: notes.changeTable, Acquire: n.acquire, Release: n.Tablets.Budget().Release, DiskFull: n.disks.Reason,
		Overflows:    n.systemTables.overflows,
		Attempted:    n.failures.ForKafka(c.Kafka),
		SessionBytes: divideMemory(n.options.Config.Node.MemoryBytes).records / int64(connectors),
		Freshness:    n.peaks.Freshness(c.Name, n.Metrics.ObserveFreshness(c.Name)),
		Logger:       n.log, Reached: failpoint.ByName[ingest.Point](n.options.Reached),
		TableConnectors: notes.countConnectors,
		ChunkRows:       n.options.EntryRows, Heartbeat: n.options.Heartbeat, Connectors: max(connectors, n.options.Crowd),
	}
	o.Run, o.EarlierRuns, o.DeadLetters = notes.run, notes.reached, n.systemTables.deadLetters
	o.Accounts, o.OriginalGroup = accounts{n.System, c, incarnation}, originalGroup
	sources := mirrors{accounts{n.System, c, incarnation}, n.Definition.Now().Config}
	o.Mirrors, o.Awaited = sources, sources.awaited
	o.Lookout, o.Reaches = n.groupWatcher(c.Kafka), n.Raft.Connected
	o.Positions = position.Record{System: n.System, Reader: n.systemTables.reader, Connector: c.Name, Incarnation: incarnation,
		KafkaName: c.Kafka}
	o.BrokerFailed = n.Links.BrokerFailed
	o.Idle, o.CountsIdle = notes.atCut, n.System.Leads
	o.HasRead, o.NoteTopic, o.BeginTruncation = notes.hasRead, notes.noteTopic, notes.beginTruncation
	o.CurrentMembers, o.Kafka.Rack = n.clientIDs, n.Directory.Rack()
	if c.OnOffsetOutOfRange == configs.OutOfRangeSkip {
		o.OutOfRange = ingest.OutOfRangeSkip
	}
	if c.OnBadRecord == configs.BadRecordFail {
		o.BadRecords = ingest.BadRecordFail
	}
	return o, nil
}

// optionsInRun implements verify.Server.InRun.
func (n *Node) optionsInRun(o ingest.Options, view *catalog.Snapshot, run catalog.EndedRun) ingest.Options {
	o.Run, o.UnknownSchemas = run.Run, n.systemTables.unknownSchemas(run.Run)
	o.SettingsVersions = func() (*ingest.SettingsVersions, error) {
		k, _ := view.Connector(o.Name)
		t, _ := view.Table(k.Table)
		then := *k
		then.Versions = run.Versions
		return control.SettingsVersions(&then, t, n.rules()), nil
	}
	return o
}

// acquire waits for free disk space and for memory. All data from Kafka passes through it.
func (n *Node) acquire(ctx context.Context, bytes int64) error {
	if err := n.disks.Await(ctx); err != nil {
		return err
	}
	return n.Tablets.Budget().Acquire(ctx, bytes)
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
func (n *Node) clientIDs() (ids []string) {
	for _, node := range n.Directory.IDs() {
		ids = append(ids, clientID(node))
	}
	slices.Sort(ids)
	return ids
}
