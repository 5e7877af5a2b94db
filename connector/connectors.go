package connector

// The connectors that run on this node.

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/status"
	"nyala/ingest"
)

// runningConnector is this node's instance of a connector. The consumer group assigns it some of
// the partitions.
type runningConnector struct {
	*ingest.Connector
	paused bool // owned by the run goroutine
}

// connectors starts, pauses and stops this node's instance of each connector.
type connectors struct {
	configured []configs.Connector
	catalog    *catalog.Catalog
	faults     *control.Faults
	start      func(configs.Connector) (*ingest.Connector, error)
	cutOff     atomic.Pointer[error] // why no connector may run; set and reset by contact

	mu struct {
		sync.Mutex
		running  map[string]*runningConnector // by name
		stopping bool                         // set by stop; prevents further starts
	}
}

func newConnectors(configured []configs.Connector, c *catalog.Catalog, faults *control.Faults,
	start func(configs.Connector) (*ingest.Connector, error)) *connectors {
	s := &connectors{configured: configured, catalog: c, faults: faults, start: start}
	s.mu.running = map[string]*runningConnector{}
	return s
}

// run starts each connector once its table exists, and pauses and resumes it as the catalog
// requires. When ctx is done, it stops all connectors.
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
		view.AwaitChange(ctx, replicas.ReconcileInterval)
	}
	s.stop(ctx) // immediately, since ctx is done
}

// follow reconciles a connector with the catalog.
func (s *connectors) follow(view *catalog.Snapshot, c configs.Connector) {
	wanted, known := view.Connector(c.Name)
	if running := s.all()[c.Name]; running != nil && (!known || running.Life() != wanted.Life) {
		s.drop(c.Name)
	}
	if _, ok := view.Table(c.Table); !ok || !known {
		return
	}
	if wanted.Table != c.Table {
		return // catalog.Plan reports this as a configuration error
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

// getOrStart returns the running connector, starting it if necessary. It returns nil during
// shutdown.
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

// drop stops a connector that was dropped with its table. What it has read no longer matters, so it
// is not drained.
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

// abandon makes the connectors leave their consumer groups without draining, because this node
// cannot write what they have read.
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

// stop makes the connectors drain, write their checkpoints and leave their consumer groups. Another
// node re-reads whatever is unfinished when ctx is done.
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
