package complete

// Service, which derives the times of tables from those of their connectors.

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/export"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
)

// clockSlack is how far a recorded time may be ahead of this node's clock. A later one came from
// clocks that have been corrected since.
const clockSlack = catalog.Micros(5 * time.Second / time.Microsecond)

// Service reports the times through which tables are complete. On the catalog's leader, it also
// advances them.
type Service struct {
	*feature.Host
	connectors *connectors.Set
	holds      sync.Map // map[string]api.Hold by Kafka cluster: what its sampler has found, by connector
}

// New returns the Service of a node.
func New(h *feature.Host, connectors *connectors.Set) *Service {
	return &Service{Host: h, connectors: connectors}
}

// Parts implements feature.Feature.
func (s *Service) Parts() feature.Parts {
	sample := func(ctx context.Context) { s.connectors.ForEachKafka(ctx, s.runSampler) }
	return feature.Parts{
		Routes: s.routes(),
		Loops:  []feature.Loop{{From: feature.CaughtUp, Run: sample}},
		Status: status.Source{Report: s.report, Check: s.checkStatus, ClusterMetrics: clusterMetrics},
	}
}

// Completeness implements export.Server.Completeness.
func (s *Service) Completeness() export.Completeness {
	known := s.known()
	return func(view *catalog.Snapshot, t *catalog.Table) int64 {
		through, _ := known.through(view, t)
		return int64(through)
	}
}

// Through returns the time through which a table is complete by this node's catalog, or 0. It waits
// for nothing.
func (s *Service) Through(table string) int64 {
	through, view := s.Completeness(), s.Catalog.Snapshot()
	t, exists := view.Table(table)
	if !exists {
		return 0
	}
	return through(view, t)
}

// knowledge is what a node knows to be complete at one moment.
type knowledge struct {
	service    *Service
	passed     catalog.Micros // a time that had certainly passed
	now        catalog.Micros
	connectors []catalog.Completeness
}

func (s *Service) known() knowledge {
	connectors := s.Catalog.Completeness()
	return knowledge{service: s, connectors: connectors, passed: catalog.Micros(s.Clocks.Earliest()), now: s.Clocks.Times().Now}
}

// through returns the time through which a table is complete, or 0. It also returns the connector that
// is furthest behind, if one is.
func (k knowledge) through(view *catalog.Snapshot, t *catalog.Table) (through catalog.Micros, last *configs.Connector) {
	config, err := k.service.Definition.Active(view)
	if err != nil {
		return 0, nil
	}
	through = k.passed
	for i := range config.Connectors {
		c := &config.Connectors[i]
		if !feeds(view, c, t) {
			continue
		}
		if own := k.ofConnector(view, c); own < through {
			through, last = own, c
		}
	}
	return through, last
}

// feeds reports whether a connector writes to a table. All write to the system tables, such as the dead
// letters. The table may be from an earlier view, and have had another name there.
func feeds(view *catalog.Snapshot, c *configs.Connector, t *catalog.Table) bool {
	if current, exists := view.TableByID(t.ID); exists && current.Name == c.Table {
		return true
	}
	return c.Table == t.Name || t.IsSystem()
}

func (k knowledge) ofConnector(view *catalog.Snapshot, c *configs.Connector) catalog.Micros {
	input, _ := inputOf(view, c)
	if through := input.CompleteThrough(k.connectors); through <= k.now+clockSlack {
		return through
	}
	return 0
}

// inputOf returns the input of a connector of the definition, and its state. Both are zero until the
// catalog has the connector.
func inputOf(view *catalog.Snapshot, c *configs.Connector) (catalog.Input, *catalog.Connector) {
	state, hasConnector := view.Connector(c.Name)
	t, hasTable := view.Table(c.Table)
	if !hasConnector || !hasTable || state.Table != c.Table {
		return catalog.Input{}, nil
	}
	topics := control.Fingerprint(fmt.Sprintf("%q %q %q", c.Kafka, slices.Sorted(slices.Values(c.Topics)), string(c.TopicsRegex)))
	return catalog.Input{Connector: c.Name, Incarnation: state.Life, Table: t.ID, Topics: topics}, state
}

// report adds what this node's samplers have found.
func (s *Service) report(out *api.Local) {
	out.Holds = map[string]api.Hold{}
	for _, holds := range s.holds.Range {
		maps.Copy(out.Holds, holds.(map[string]api.Hold))
	}
}
