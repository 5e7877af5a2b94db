package history

// The Recorder, and how it samples a node.

import (
	"context"
	"slices"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/cluster/peer"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
)

const (
	step = 5 * time.Second
	span = time.Hour
)

// Options are the parts of a node that a Recorder observes.
type Options struct {
	Node, Version  string
	Nodes          *directory.Directory
	Now            func() time.Time // the cluster's timestamp, so that the steps of all nodes align
	Wall           func() time.Time // the time of day, for events; valid before the clocks are agreed
	ActiveFailures func() []string  // as status.Local.ActiveFailures
	Peers          *peer.Client
	Peaks          *Peaks
	View           func() *catalog.Snapshot
	Connectors     func() map[string]ingest.ConnectorStatus
	FeatureEvents  func() []api.Event // as status.Sources.Events
	Space          *diskspace.Monitor
}

// Recorder keeps the samples and events of one node.
type Recorder struct {
	Options
	Gets, Puts Requests // the routes report to them

	started  time.Time
	failures map[string]*failure // by text; owned by the Run goroutine
	events   eventLog
	mu       struct {
		sync.Mutex
		samples []api.Sample // oldest first; an element never changes
	}
}

// New returns the Recorder of a node that has just started.
func New(o Options) *Recorder {
	return &Recorder{Options: o, started: time.Now(), failures: map[string]*failure{}}
}

// Run takes a sample at each multiple of the step until ctx is done.
func (r *Recorder) Run(ctx context.Context) {
	var meters map[string]meter
	var observed *catalog.Snapshot
	for first := true; ; first = false {
		var sample api.Sample
		sample, meters = r.sample(meters)
		if !first { // a rate needs two readings
			r.keep(sample)
		}
		if view := r.View(); !view.SameExceptWriters(observed) {
			observed = view
			r.events.add(catalogEvents(view)...)
		}
		r.events.add(r.FeatureEvents()...)
		r.noteFailures()
		now := r.Now()
		if !wait.Sleep(ctx, now.Round(step).Add(step).Sub(now)) {
			return
		}
	}
}

func (r *Recorder) sample(before map[string]meter) (api.Sample, map[string]meter) {
	slowest, freshness := r.Peaks.take()
	node := api.NodeSample{SyncSeconds: slowest.Seconds(), Gets: r.Gets.take(), Puts: r.Puts.take()}
	for _, d := range r.Space.Disks() {
		if d.Name != r.Space.WAL {
			node.DiskFree += d.Free
		}
	}
	out := api.Sample{
		Time: r.Now().Round(step).Unix(), Nodes: map[string]api.NodeSample{r.Node: node}, Connectors: map[string]api.ConnectorSample{},
	}
	meters := map[string]meter{}
	for name, status := range r.Connectors() {
		last, known := before[name]
		var c api.ConnectorSample
		c, meters[name] = last.next(&status, time.Now())
		if known {
			c.FreshnessSeconds = freshness[name]
			out.Connectors[name] = c
		}
	}
	return out, meters
}

// keep appends a sample, and drops those that are too old or, after the clock was set back, not older.
func (r *Recorder) keep(s api.Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.samples = append(slices.DeleteFunc(r.mu.samples, func(old api.Sample) bool {
		return old.Time <= s.Time-int64(span.Seconds()) || old.Time >= s.Time
	}), s)
}

// own returns this node's samples after a time.
func (r *Recorder) own(since int64) api.History {
	out := api.History{StepSeconds: int64(step.Seconds()), Versions: map[string]string{r.Node: r.Version}}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.mu.samples {
		if s.Time > since {
			out.Samples = append(out.Samples, s)
		}
	}
	return out
}

// meter has a connector's counters at the previous sample, from which the next one gets its rates.
type meter struct {
	at               time.Time
	records, letters int64
	ends             map[offsets.Source]logEnd
}

// logEnd is the end of a partition at a time, and how fast it grew until then.
type logEnd struct {
	offset int64
	at     time.Time
	rate   float64
}

// next returns the sample that ends at now, and the meter for the following one.
func (m meter) next(s *ingest.ConnectorStatus, now time.Time) (api.ConnectorSample, meter) {
	after := meter{at: now, records: s.Counters.Records, ends: map[offsets.Source]logEnd{}}
	for _, n := range s.Counters.DeadLetters {
		after.letters += n
	}
	if after.records < m.records || after.letters < m.letters { // the connector was restarted
		m.records, m.letters = 0, 0
	}
	elapsed := now.Sub(m.at).Seconds()
	out := api.ConnectorSample{
		Consumed: float64(after.records-m.records) / elapsed, DeadLetters: float64(after.letters-m.letters) / elapsed,
		Partitions: s.Survey.Partitions, LagUnknown: s.Unresponsive || s.Survey.At.IsZero() || len(s.Survey.Denied) > 0,
	}
	add := func(source offsets.Source, end logEnd, lag int64, unknown bool) {
		if _, counted := after.ends[source]; counted {
			return
		}
		if last, ok := m.ends[source]; ok && last.offset >= 0 && end.offset >= last.offset {
			out.Sampled++
			end.rate = last.rate
			if end.at.After(last.at) { // a survey can be older than a step
				end.rate = float64(end.offset-last.offset) / end.at.Sub(last.at).Seconds()
			}
		}
		after.ends[source] = end
		out.Produced += end.rate
		out.LagRecords += lag
		out.LagUnknown = out.LagUnknown || unknown
	}
	for _, p := range s.Partitions {
		add(offsets.Source{Topic: p.TopicID, Partition: p.Partition}, logEnd{offset: p.HighWatermark, at: now}, p.LagRecords, p.LagUnknown)
	}
	for _, p := range s.Survey.Unread {
		lag, _ := p.Lag(now)
		if p.Counted {
			end := logEnd{offset: p.End, at: s.Survey.At}
			add(offsets.Source{Topic: p.TopicID, Partition: p.Partition}, end, lag, min(p.Next, p.End) < 0)
		}
	}
	return out, after
}
