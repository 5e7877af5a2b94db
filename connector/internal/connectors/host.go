package connectors

// The node and the cluster, as one instance of a connector sees them.

import (
	"context"
	"slices"
	"sync"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/cluster/position"
	"nyala/connector/internal/cluster/router"
	"nyala/ingest"
	"nyala/internal/kafkaname"
	"nyala/internal/wait"
	"nyala/offsets"
)

// instanceHost implements ingest.Host. Its methods about sources are in sources.go, those about dead
// letters in dead_letters.go, and ChangeTable is in evolve.go.
type instanceHost struct {
	set         *Set
	connector   configs.Connector
	incarnation uint32 // the catalog rejects the commands of an earlier one
	run         uint32

	router    *router.Bound
	settings  *settingsVersions
	accounts  ingest.Accounts
	positions ingest.Positions
	mirrors   *mirrors
	attempted func(work, subject string, err error)
	freshness func(seconds float64, rows int)

	unread struct {
		sync.Mutex
		config *configs.Config // from which why was derived
		why    func(topic string) string
	}
}

// newHost returns the host of a connector's incarnation in a view of the catalog.
func (s *Set) newHost(c configs.Connector, view *catalog.Snapshot, incarnation uint32) *instanceHost {
	record := accounts{system: s.System, connector: c, incarnation: incarnation}
	return &instanceHost{
		set:         s,
		connector:   c,
		incarnation: incarnation,
		run:         view.RunOf(c.Name),
		router:      s.Router.Bind(view, c.Table),
		settings: &settingsVersions{catalog: s.Catalog, connector: c.Name, incarnation: incarnation,
			hasRegistry: control.HasRegistry(s.Definition.Now().Config, c)},
		accounts: record,
		positions: position.Record{System: s.System, Reader: s.Reader, Connector: c.Name, Incarnation: incarnation,
			KafkaName: c.Kafka, KafkaOf: s.kafkaOf},
		mirrors:   &mirrors{accounts: record, config: s.Definition.Now().Config},
		attempted: s.Failures.ForKafka(c.Kafka),
		freshness: s.Peaks.Freshness(c.Name, s.Metrics.ObserveFreshness(c.Name)),
	}
}

// CreateCheckpoint implements ingest.Host.
func (h *instanceHost) CreateCheckpoint(ctx context.Context, sources []offsets.Source, starts []int64) ([]int64, error) {
	return h.set.System.CreateCheckpoints(ctx, h.incarnation, sources, starts)
}

// Checkpoint implements ingest.Host.
func (h *instanceHost) Checkpoint(source offsets.Source) (int64, bool) {
	return h.set.Catalog.Checkpoint(source)
}

// Decided implements ingest.Host.
func (h *instanceHost) Decided(source offsets.Source) int64 { return h.set.Catalog.Decided(source) }

// Awaited implements ingest.Host.
func (h *instanceHost) Awaited(source offsets.Source) (int64, bool) { return h.mirrors.awaited(source) }

// Accounts implements ingest.Host.
func (h *instanceHost) Accounts() ingest.Accounts { return h.accounts }

// Positions implements ingest.Host.
func (h *instanceHost) Positions() ingest.Positions { return h.positions }

// Mirrors implements ingest.Host.
func (h *instanceHost) Mirrors() ingest.Mirrors { return h.mirrors }

// SettingsVersions implements ingest.Host.
func (h *instanceHost) SettingsVersions() (*ingest.SettingsVersions, error) { return h.settings.get() }

// HoldExpiry implements ingest.Host.
func (h *instanceHost) HoldExpiry(ctx context.Context, since int64) error {
	return h.router.HoldExpiry(ctx, since)
}

// Members implements ingest.Host.
func (h *instanceHost) Members() (ids []string) {
	for _, node := range h.set.Directory.IDs() {
		ids = append(ids, kafkaname.ClientID(node))
	}
	slices.Sort(ids)
	return ids
}

// Reaches implements ingest.Host.
func (h *instanceHost) Reaches(node string) bool { return h.set.Raft.Connected(node) }

// CountsIdle implements ingest.Host. Only one node may count, so that is the catalog's leader.
func (h *instanceHost) CountsIdle() bool { return h.set.System.Leads() }

// WatchesTopics implements ingest.Host.
func (h *instanceHost) WatchesTopics() bool { return h.connector.Watches != "" }

// Unread implements ingest.Host. It follows the definition, in which other tables and connectors may
// change while this connector runs.
func (h *instanceHost) Unread(topic string) string {
	now := h.set.Definition.Now().Config
	h.unread.Lock()
	defer h.unread.Unlock()
	if now != h.unread.config {
		h.unread.config = now
		h.unread.why = now.Unread(h.connector)
	}
	return h.unread.why(topic)
}

// Acquire implements ingest.Host. The rows need space on the nodes of their tablets, and not only on this one.
func (h *instanceHost) Acquire(ctx context.Context, bytes int64) error {
	for h.DiskFull() != "" {
		if !wait.Sleep(ctx, diskspace.Interval) {
			return ctx.Err()
		}
	}
	return h.set.Acquire(ctx, bytes)
}

// Release implements ingest.Host.
func (h *instanceHost) Release(bytes int64) { h.set.Tablets.Budget().Release(bytes) }

// DiskFull implements ingest.Host.
func (h *instanceHost) DiskFull() string {
	view := h.set.Catalog.Snapshot()
	why := h.set.Space.Reason()
	if t, ok := view.Table(h.connector.Table); ok && why == "" {
		why = view.SpaceShortage(t.ID)
	}
	return why
}

// Checkpointing implements ingest.Host.
func (h *instanceHost) Checkpointing(ctx context.Context, c *ingest.Connector) {
	h.set.Checkpointing(ctx, h.connector.Name, c)
}

// Attempted implements ingest.Host.
func (h *instanceHost) Attempted(work, subject string, err error) { h.attempted(work, subject, err) }

// BrokerFailed implements ingest.Host.
func (h *instanceHost) BrokerFailed(address string) { h.set.Links.BrokerFailed(address) }

// Freshness implements ingest.Host.
func (h *instanceHost) Freshness(seconds float64, rows int) { h.freshness(seconds, rows) }

// endedRunHost is a connector's host with the settings and dead letters of a run that a seek has ended.
type endedRunHost struct {
	ingest.Host
	set       *Set
	connector string
	view      *catalog.Snapshot
	run       catalog.EndedRun
}

// SettingsVersions implements ingest.Host.
func (h *endedRunHost) SettingsVersions() (*ingest.SettingsVersions, error) {
	k, _ := h.view.Connector(h.connector)
	t, _ := h.view.Table(k.Table)
	then := *k
	then.Run = h.run.Run
	then.Versions = h.run.Versions
	return control.SettingsVersions(&then, t), nil
}

// UnknownSchemas implements ingest.Host.
func (h *endedRunHost) UnknownSchemas(ctx context.Context, s offsets.Source, in offsets.Range, visit func(offset int64)) error {
	return h.set.eachUnknownSchema(ctx, h.run.Run, s, in, visit)
}
