package perf

// Per-second samples, written as JSON lines, and the quantiles of weighted values.

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"nyala/internal/launch"
)

// The phases of perf ingest that are sampled.
const (
	phaseIngest    = "ingest"
	phaseFreshness = "freshness"
)

// second is one line of --samples. Its field names are stable.
type second struct {
	Phase           string  `json:"phase"`
	Second          float64 `json:"second"` // the sample's end, relative to the start of the phase
	Events          int64   `json:"events"` // committed in the phase so far
	EventsPerSecond float64 `json:"events_per_second"`
	FreshP50        float64 `json:"fresh_p50_ms"`
	FreshP99        float64 `json:"fresh_p99_ms"`
	FreshMax        float64 `json:"fresh_max_ms"`
	CPUCores        float64 `json:"cpu_cores"` // of all nodes, without the broker
	RSSBytes        int64   `json:"rss_bytes"`
	Files           int     `json:"files"`      // of all replicas
	DiskBytes       int64   `json:"disk_bytes"` // without the log
	WALBytes        int64   `json:"wal_bytes"`  // segments in use and empty ones
	Merging         bool    `json:"merging"`    // a node was compacting at the end of the second
}

// sampler writes a sample of the nodes every second during a phase. Its goroutine runs between the
// calls to begin and end.
type sampler struct {
	file    *os.File // nil if samples were not requested
	cancel  context.CancelFunc
	done    chan error
	merging map[string]*merging // by phase, once it has ended
}

func newSampler(file string) (s *sampler, err error) {
	s = &sampler{merging: map[string]*merging{}}
	if file == "" {
		return s, nil
	}
	if s.file, err = os.Create(file); err != nil {
		return nil, fmt.Errorf("perf: --samples: %w", err)
	}
	return s, nil
}

func (s *sampler) close() error {
	if s.file == nil {
		return nil
	}
	return errors.Join(s.end(), s.file.Close())
}

// begin starts sampling a phase with the given number of events.
func (s *sampler) begin(phase string, events int64, c *cluster) {
	if s.file == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel, s.done = cancel, make(chan error, 1)
	c.recently(&distribution{})
	go func() {
		defer c.recently(nil)
		m := &merging{all: events}
		err := s.run(ctx, phase, c, m)
		if m.finish() {
			s.merging[phase] = m
		}
		s.done <- err
	}()
}

// end stops sampling the phase.
func (s *sampler) end() error {
	if s.cancel == nil {
		return nil
	}
	s.cancel()
	s.cancel = nil
	return <-s.done
}

func (s *sampler) run(ctx context.Context, phase string, c *cluster, merges *merging) error {
	out := json.NewEncoder(s.file)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	begin := used()
	first, err := c.committed(ctx)
	for last, events := begin, first; ; {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("perf: sample: %w", err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		now := used()
		var n int64
		if n, err = c.committed(ctx); err != nil {
			continue
		}
		d, took := c.recently(&distribution{}), now.at.Sub(last.at).Seconds()
		x := second{Phase: phase, Second: round(now.at.Sub(begin.at).Seconds(), 2), Events: n - first,
			EventsPerSecond: round(float64(n-events)/took, 0),
			FreshP50:        round(d.quantile(0.5), 2), FreshP99: round(d.quantile(0.99), 2), FreshMax: round(d.quantile(1), 2),
			CPUCores: round((now.cpu-last.cpu).Seconds()/took, 2)}
		x.RSSBytes, _ = launch.Resident(os.Getpid())
		for _, m := range c.nodes {
			tablets, wal := sizeOf(filepath.Join(m.Data, "tablets")), sizeOf(filepath.Join(m.Data, "wal"))
			x.Files, x.DiskBytes, x.WALBytes = x.Files+tablets.files+wal.files, x.DiskBytes+tablets.bytes, x.WALBytes+wal.bytes
			x.Merging = x.Merging || tablets.merging
		}
		merges.add(x, d)
		if err := out.Encode(x); err != nil {
			return fmt.Errorf("perf: --samples: %w", err)
		}
		last, events = now, n
	}
}

// readSamples reads a file of samples.
func readSamples(name string) (samples []second, err error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("perf: samples: %w", err)
	}
	defer f.Close()
	in := json.NewDecoder(bufio.NewReader(f))
	for {
		var s second
		if err := in.Decode(&s); err == io.EOF {
			break
		} else if err != nil {
			return nil, fmt.Errorf("perf: samples: %s: after %d samples: %w", name, len(samples), err)
		}
		if s.Phase == "" {
			return nil, fmt.Errorf("perf: samples: %s: line %d has no phase: want a file written by perf ingest --samples",
				name, len(samples)+1)
		}
		samples = append(samples, s)
	}
	if len(samples) == 0 {
		return nil, fmt.Errorf("perf: samples: %s is empty", name)
	}
	return samples, nil
}

// distribution stores weighted values without summarizing them, since a run has only some tens of
// thousands.
type distribution struct {
	values []weighted
	sorted bool
}

type weighted struct {
	value  float64
	weight int
}

func (d *distribution) add(value float64, weight int) {
	d.values, d.sorted = append(d.values, weighted{value, weight}), false
}

func (d *distribution) weight() (n int64) {
	for _, v := range d.values {
		n += int64(v.weight)
	}
	return n
}

// quantile returns the smallest value that a fraction q of the weight does not exceed, or 0 if
// there are no values.
func (d *distribution) quantile(q float64) float64 {
	if !d.sorted {
		slices.SortFunc(d.values, func(a, b weighted) int { return cmp.Compare(a.value, b.value) })
		d.sorted = true
	}
	sum, want := int64(0), q*float64(d.weight())
	for _, v := range d.values {
		sum += int64(v.weight)
		if float64(sum) >= want {
			return v.value
		}
	}
	return 0
}
