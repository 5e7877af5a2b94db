package complete

// The sampler, which advances the times of the connectors of one Kafka cluster.

import (
	"context"
	"fmt"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
)

const (
	// roundOffset places each round shortly after a full second, when the owners have saved their
	// checkpoints and a scheduled export may have become due.
	roundOffset  = 200 * time.Millisecond
	kafkaTimeout = 5 * time.Second

	// The interval of samples grows by sampleEvery for each further share of connectors or partitions.
	sampleEvery        = 2 * time.Second
	sampleEveryMax     = 10 * time.Second
	connectorsPerShare = 50
	partitionsPerShare = 2000
)

// sampler is owned by the goroutine of runSampler. A new leader starts without samples.
type sampler struct {
	*Service
	kafka    string               // the name of its Kafka cluster
	lister   *ingest.Lister       // nil until the first listing, and after a failed one
	followed map[string]*progress // by connector
	next     time.Time            // when the next sample is due
}

// progress is how far a connector is from its samples.
type progress struct {
	input   catalog.Input
	config  *configs.Connector
	state   *catalog.Connector
	samples samples
	hold    api.Hold // why the last listing gave no sample; zero if it gave one
	stops   map[offsets.Source]*stop
}

// runSampler loops until ctx is done.
func (s *Service) runSampler(ctx context.Context, kafka string) {
	w := &sampler{Service: s, kafka: kafka}
	defer w.disconnect()
	for wait.Sleep(ctx, time.Until(time.Now().Add(-roundOffset).Truncate(time.Second).Add(time.Second+roundOffset))) {
		w.follow(s.Catalog.Snapshot())
		if len(w.followed) == 0 {
			w.disconnect()
		} else {
			w.round(ctx)
		}
		s.holds.Store(kafka, w.findHolds())
	}
}

func (w *sampler) disconnect() {
	if w.lister != nil {
		w.lister.Close()
		w.lister = nil
	}
}

// follow selects the connectors to sample. One whose input has changed starts over.
func (w *sampler) follow(view *catalog.Snapshot) {
	before := w.followed
	w.followed = nil
	if !w.System.Leads() {
		return
	}
	config, err := w.Definition.Active(view)
	if err != nil { // the status reports it
		return
	}

	w.followed = map[string]*progress{}
	for i := range config.Connectors {
		c := &config.Connectors[i]
		input, state := inputOf(view, c)
		if c.Kafka != w.kafka || state == nil {
			continue
		}
		p := before[c.Name]
		if p == nil || p.input != input {
			p = &progress{input: input}
		}
		p.config, p.state = c, state
		w.followed[c.Name] = p
	}
}

func (w *sampler) round(ctx context.Context) {
	if !time.Now().Before(w.next) {
		w.sample(ctx)
	}
	w.record(ctx)
	w.inspectStops(ctx)
}

// sample takes a sample of each running connector.
func (w *sampler) sample(ctx context.Context) {
	wanted := map[string]ingest.Subscription{}
	for name, p := range w.followed {
		p.hold = api.Hold{}
		if p.state.Desired == catalog.Running {
			wanted[name] = ingest.Subscription{Topics: p.config.Topics, TopicsRegex: p.config.TopicsRegex, Known: p.state.Topics}
		}
	}
	if len(wanted) == 0 {
		return
	}

	// Both precede the listing. So it has all that Kafka had then, and no end is below a checkpoint.
	at, checkpoints := catalog.Micros(w.Clocks.Earliest()), map[offsets.Source]int64{}
	for _, c := range w.Catalog.Checkpoints() {
		checkpoints[c.Source] = c.Next
	}
	began := time.Now()
	listing, err := w.list(ctx, wanted)
	shares := 1 + max(len(wanted)/connectorsPerShare, listing.Described/partitionsPerShare)
	every := min(sampleEvery*time.Duration(shares), sampleEveryMax)
	w.next = began.Truncate(every).Add(every)

	truncated := w.findTruncated(ctx, listing, checkpoints)
	for name := range wanted {
		p, listed := w.followed[name], listing.Connectors[name]
		if err != nil {
			listed.Err = err
		}
		p.hold = p.objection(listing.Kafka, listed, truncated)
		if p.hold.Cause == "" && at != 0 {
			p.samples = p.samples.with(sample{at, listed.Logs})
		}
	}
}

// list reconnects after a failure, so that it follows a change of the node's file.
func (w *sampler) list(ctx context.Context, wanted map[string]ingest.Subscription) (ingest.Listing, error) {
	if w.lister == nil {
		kafka, err := w.connectors.Kafka(w.kafka)
		if err == nil {
			w.lister, err = kafka.NewLister(ctx)
		}
		if err != nil {
			return ingest.Listing{}, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	listing, err := w.lister.Ends(ctx, wanted)
	if err != nil {
		w.disconnect()
	}
	return listing, err
}

// findTruncated returns the logs that have lost records below their checkpoints. Their owners notice that
// too, but perhaps only after a sample has been reached. A log that has grown past its checkpoint again
// needs no check, because its owner would have to read on.
func (w *sampler) findTruncated(ctx context.Context, listing ingest.Listing, checkpoints map[offsets.Source]int64) map[offsets.Source]bool {
	truncated, epochs := map[offsets.Source]bool{}, map[ingest.Log]int32{}
	for _, listed := range listing.Connectors {
		for _, log := range listed.Logs {
			truncated[log.Source] = log.Next < checkpoints[log.Source]
			if checkpoint, mark, _ := w.Catalog.Mark(log.Source); checkpoint == log.Next && mark.Epoch.Known {
				epochs[log] = mark.Epoch.Number
			}
		}
	}
	if len(epochs) == 0 {
		return truncated
	}

	// If the epoch of the last stored record ends earlier, other records have taken the last offsets.
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	for log, end := range w.lister.EpochEnds(ctx, epochs) {
		truncated[log.Source] = truncated[log.Source] || end < log.Next
	}
	return truncated
}

// objection returns why a listing must not become a sample, or the zero value.
func (p *progress) objection(kafka string, listed ingest.ListedTopics, truncated map[offsets.Source]bool) api.Hold {
	switch {
	case listed.Err != nil:
		return holdOf(p.config, api.HoldKafka, "check the brokers, the network and the ACLs", "cannot list its partitions: %v", listed.Err)
	case p.state.Kafka == "" && kafka != "":
		return holdOf(p.config, api.HoldStarting, seeStatus, "has not started to read")
	case p.state.Kafka != kafka:
		return holdOf(p.config, api.HoldKafka, seeStatus, "reaches another Kafka cluster than that of its checkpoints")
	case len(listed.Missing) > 0:
		return holdOf(p.config, api.HoldTopic, "create the topic, or correct the connector's `topics`",
			"reads the topic %s, which does not exist", listed.Missing[0])
	case len(listed.Logs) == 0:
		return holdOf(p.config, api.HoldTopic, "create a topic, or correct the connector's `topics_regex`", "finds no topic to read")
	}
	for _, log := range listed.Logs {
		_, diverged := p.state.DivergenceOf(log.Source)
		if diverged || truncated[log.Source] { // new records may have offsets below the checkpoint
			return holdOf(p.config, api.HoldFailed, seeStatus, "has read records that Kafka has lost, in %s", partitionName(log))
		}
	}
	return api.Hold{}
}

func partitionName(log ingest.Log) string {
	return fmt.Sprintf("partition %d of %s", log.Source.Partition, log.Topic)
}

// record commits the times of the samples that were reached. After a failure, the next round repeats that.
func (w *sampler) record(ctx context.Context) {
	known := w.known()
	var note catalog.NoteComplete
	for _, p := range w.followed {
		recorded := p.input.CompleteThrough(known.connectors)
		p.samples = p.samples.within(recorded, known.now+clockSlack)
		if recorded > known.now+clockSlack {
			note.Connectors = append(note.Connectors, catalog.Completeness{Input: p.input})
			continue
		}
		reached := p.samples.reached(func(source offsets.Source) int64 { return w.position(p, source) })
		if reached != 0 {
			note.Connectors = append(note.Connectors, catalog.Completeness{Input: p.input, Through: reached})
		}
	}
	if note.Connectors == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, w.System.Timeout())
	defer cancel()
	if _, err := w.System.Propose(ctx, note); err != nil {
		w.Logger.Debug("completeness not recorded", "error", err) // the status reports a lost quorum
	}
}

// position returns the offset below which a source has nothing left to read.
func (w *sampler) position(p *progress, source offsets.Source) int64 {
	checkpoint, _ := w.Catalog.Checkpoint(source)
	if s := p.stops[source]; s != nil && s.checkpoint == checkpoint {
		return max(checkpoint, s.obstacle.Offset)
	}
	return checkpoint
}
