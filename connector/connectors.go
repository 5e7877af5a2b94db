package connector

// The connectors that run on this node.

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/status"
	"nyala/ingest"
)

// runningConnector is this node's part of a connector: the consumer group gives it some partitions.
type runningConnector struct {
	*ingest.Connector
	paused bool // only run changes it
}

// connectors starts, pauses and stops this node's part of each connector.
type connectors struct {
	configured []configs.Connector
	catalog    *catalog.Catalog
	faults     *control.Faults
	start      func(configs.Connector) (*ingest.Connector, error)
	cutOff     atomic.Pointer[error] // why none may run; contact sets and resets it

	mu struct {
		sync.Mutex
		running  map[string]*runningConnector // by name
		stopping bool                         // set by stop: no connector is started any more
	}
}

func newConnectors(configured []configs.Connector, c *catalog.Catalog, faults *control.Faults, start func(configs.Connector) (*ingest.Connector, error)) *connectors {
	s := &connectors{configured: configured, catalog: c, faults: faults, start: start}
	s.mu.running = map[string]*runningConnector{}
	return s
}

// run starts a connector as soon as its table is there, and pauses and resumes it as the catalog
// says, until ctx is done. Then it stops all of them.
func (s *connectors) run(ctx context.Context) {
	for ctx.Err() == nil {
		view := s.catalog.Snapshot()
		if why := s.cutOff.Load(); why != nil {
			s.abandon(ctx, *why)
		} else {
			for _, c := range s.configured {
				s.follow(view, c)
			}
		}
		select {
		case <-view.Superseded():
		case <-time.After(replicas.ReconcileInterval):
		case <-ctx.Done():
		}
	}
	s.stop(ctx) // at once, since ctx is done
}

// follow brings a connector to what the catalog says.
func (s *connectors) follow(view *catalog.Snapshot, c configs.Connector) {
	wanted, known := view.Connector(c.Name)
	if running := s.all()[c.Name]; running != nil && (!known || running.Life() != wanted.Life) {
		s.drop(c.Name)
	}
	if _, ok := view.Table(c.Table); !ok || !known {
		return
	}
	if wanted.Table != c.Table {
		return // catalog.Plan says it, as a fault of the configuration
	}
	running, err := s.getOrStart(c)
	if err != nil {
		s.faults.Set(status.ConnectorFault+c.Name, err)
		return
	}
	if running == nil {
		return
	}
	if why := running.Excluded(); why != "" {
		s.faults.Set(status.ConnectorFault+c.Name, errors.New(why))
	} else {
		s.faults.Set(status.ConnectorFault+c.Name, nil)
	}
	if paused := wanted.Desired == catalog.Paused; paused != running.paused {
		running.paused = paused
		if paused {
			running.Pause()
		} else {
			running.Resume()
		}
	}
}

// getOrStart returns a running connector. It is nil while the node stops.
func (s *connectors) getOrStart(c configs.Connector) (*runningConnector, error) {
	s.mu.Lock()
	running, stopping := s.mu.running[c.Name], s.mu.stopping
	s.mu.Unlock()
	if running != nil || stopping {
		return running, nil
	}
	started, err := s.start(c)
	if err != nil {
		return nil, err
	}
	running = &runningConnector{Connector: started}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.running[c.Name] = running
	return running, nil
}

// drop ends a connector that was dropped with its table. Nothing of what it has read counts any
// more, so it is not asked to finish.
func (s *connectors) drop(name string) {
	s.mu.Lock()
	running := s.mu.running[name]
	delete(s.mu.running, name)
	s.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if running != nil {
		running.Close(ctx)
	}
}

// abandon has the connectors leave their consumer groups without finishing what they have read: this
// node cannot write it.
func (s *connectors) abandon(ctx context.Context, why error) {
	s.mu.Lock()
	running := s.mu.running
	s.mu.running = map[string]*runningConnector{}
	s.mu.Unlock()
	var all sync.WaitGroup
	for name, c := range running {
		s.faults.Set(status.ConnectorFault+name, why)
		c.SkipDrain()
		all.Go(func() { c.Close(ctx) })
	}
	all.Wait()
}

// all returns the running connectors by name.
func (s *connectors) all() map[string]*runningConnector {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.mu.running)
}

// statuses returns the status of each running connector by name.
func (s *connectors) statuses() map[string]ingest.ConnectorStatus {
	out := map[string]ingest.ConnectorStatus{}
	for name, c := range s.all() {
		out[name] = c.Status()
	}
	return out
}

// stop has the connectors finish what they have read, write their checkpoints and leave their
// consumer groups. What is not done when ctx is done, another node reads again.
func (s *connectors) stop(ctx context.Context) {
	s.mu.Lock()
	running := s.mu.running
	s.mu.running, s.mu.stopping = map[string]*runningConnector{}, true
	s.mu.Unlock()
	var all sync.WaitGroup
	for _, c := range running {
		all.Go(func() { c.Close(ctx) })
	}
	all.Wait()
}
