package connectors

// A connector's source tables in the catalog.

import (
	"context"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/internal/mirror"
	"nyala/offsets"
)

// mirrors implements ingest.Mirrors for one instance of a connector.
type mirrors struct {
	accounts
	config *configs.Config // with which it started
}

// History implements ingest.Mirrors.
func (m mirrors) History() mirror.History {
	if k, ok := m.system.Catalog.Snapshot().Connector(m.connector.Name); ok {
		return k.Mirror
	}
	return mirror.History{}
}

// Lacks implements ingest.Mirrors.
func (m mirrors) Lacks(n mirror.Note) bool {
	_, lacked := m.History().With(n)
	return lacked || m.system.Catalog.Snapshot().LacksFirstEvent(m.withKafka(n).Seen)
}

// Record implements ingest.Mirrors.
func (m mirrors) Record(ctx context.Context, n mirror.Note) error {
	_, err := m.commit(ctx, catalog.NoteSource{Connector: m.connector.Name, Incarnation: m.incarnation, Created: m.created(),
		Note: m.withKafka(n)})
	return err
}

// withKafka adds the connector's Kafka cluster to a note of a first event.
func (m mirrors) withKafka(n mirror.Note) mirror.Note {
	if n.Seen.Table != "" {
		n.Seen.Kafka = m.connector.Kafka
	}
	return n
}

func (m mirrors) created() bool {
	return m.config.TableOf(m.connector).CreatedFrom != "" && m.config.WrittenName(m.connector) != m.connector.Name
}

// awaited implements ingest.Host.Awaited.
func (m mirrors) awaited(source offsets.Source) (from int64, ok bool) {
	view := m.system.Catalog.Snapshot()
	watch := view.WatchOf(m.config.WrittenName(m.connector))
	if !m.created() || watch.Pattern == "" {
		return 0, false
	}
	for _, p := range watch.Starts {
		if p.Source(source.Connector) == source {
			from = p.Next
		}
	}
	// In a shared topic, the connectors of the other tables know where this one's events start.
	start := from
	for _, other := range m.config.PartsOf(watch.Connector) {
		source.Connector = other.Name
		if first, begun := m.system.Catalog.Begun(source); begun && first <= start {
			next, _ := m.system.Catalog.Checkpoint(source)
			from = max(from, next)
		}
	}
	table := m.config.TableOf(m.connector).Source.Table
	for _, seen := range m.system.Catalog.Snapshot().FirstEvents { // as of those checkpoints
		if seen.Table == table && seen.TopicID == source.Topic.String() && seen.Partition == source.Partition {
			from = min(from, seen.Offset)
		}
	}
	return from, true
}
