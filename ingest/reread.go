package ingest

// Rereader reads ingested records again, for `nyala verify`.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/fetch"
	"nyala/ingest/internal/kafka"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store/schema"
)

// RereadOptions configures a Rereader. Fields without a default are required.
type RereadOptions struct {
	// only the Kafka connection and the settings are used
	Connector Options
	Schema    *schema.Schema // the table's columns
	Sources   []RereadSource // all from one connector
	// Since is when the connector was created. If it is set, the start of each source is checked.
	Since      time.Time
	FetchBytes int           // memory for fetched records; 0 means 16 MiB
	Patience   time.Duration // timeout for Kafka to return records; 0 means 30 s
	// Audit records the changes at the source that were not noticed because of Settings.SourcesUnchecked.
	Audit bool
}

// RereadSource is the part of a source to read again. OpenReread fills in all but the first two
// fields.
type RereadSource struct {
	Source offsets.Source
	Wanted offsets.Range
	Floor  int64 // records below it are treated as if Kafka had deleted them

	Topic string        // empty: the topic was deleted
	Found offsets.Range // the part of Wanted that Kafka still has
	// the topic's cleanup.policy includes compact, or it is unknown because this user may not read it
	Compacted, PolicyUnknown bool
	Skipped                  int64 // offsets below Wanted that Kafka has, if starts are checked

	// The records of Wanted that were rejected for an unknown schema; nil: not read yet. It is a
	// pointer so that the struct stays comparable.
	unknown         *offsetSet
	rejectedByOlder *offsetSet // likewise, those that an older decoder rejected
}

// Rereader reads previously ingested records again, and converts them to rows as ingestion does. It
// has its own client, is not a member of the consumer group, and commits nothing.
type Rereader struct {
	options      RereadOptions
	sources      []RereadSource
	client       *kgo.Client
	decompressor *fetch.Decompressor
	lastError    connectError
	throttles    throttles
	converter    rereadConverter

	positions  map[topicPartition]int // index of each partition in sources
	next       []int64                // per source: next offset
	unfinished int                    // sources that have not reached their end
}

// lookupTimeout bounds the requests for topics and their start and end offsets.
const lookupTimeout = 10 * time.Second

// pollPause is the pause after a poll without records.
const pollPause = 50 * time.Millisecond

// OpenReread queries which parts of the sources Kafka still has. If the brokers are unreachable,
// the error names them. The caller must call Close.
func OpenReread(ctx context.Context, o RereadOptions) (*Rereader, error) {
	o.Connector = o.Connector.withDefaults()
	setDefault(&o.FetchBytes, fetch.BytesMax)
	setDefault(&o.Patience, 30*time.Second)
	r := &Rereader{options: o, sources: slices.Clone(o.Sources), positions: map[topicPartition]int{}}
	var err error
	if err = r.converter.init(&r.options); err != nil {
		return nil, err
	}
	r.decompressor = fetch.NewDecompressor(2*int64(o.FetchBytes), math.MaxInt64)
	if r.client, err = r.newClient(fetchWait); err != nil {
		return nil, fmt.Errorf("ingest: connector %s: %w", o.Connector.Name, err)
	}
	if err := r.find(ctx); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

func (r *Rereader) newClient(maxWait time.Duration) (*kgo.Client, error) {
	k := r.options.Connector.Kafka
	k.ClientID += "-verify"
	return k.newClient(
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		// so that a partition whose last record was aborted comes to its end
		kgo.KeepControlRecords(),
		kgo.FetchMaxBytes(int32(r.options.FetchBytes)),
		kgo.FetchMaxPartitionBytes(fetch.PartitionBytesMax),
		kgo.FetchMaxWait(maxWait),
		kgo.MaxConcurrentFetches(2),
		kgo.WithDecompressor(r.decompressor),
		kgo.WithPools(r.decompressor.Pool()),
		kgo.WithHooks(&r.lastError, &r.throttles),
		kafka.LogTo(r.options.Connector.Logger),
	)
}

// Close closes the client.
func (r *Rereader) Close() { r.client.Close() }

// Settings returns the settings versions for these records, oldest first.
func (r *Rereader) Settings() (all []Settings) {
	for _, d := range r.converter.versions.Each {
		all = append(all, d.Settings)
	}
	return all
}

// Sources returns the sources of the options, with the parts that Kafka has.
func (r *Rereader) Sources() []RereadSource { return r.sources }

// StartAt skips the records of the i-th source below an offset. It must precede Run.
func (r *Rereader) StartAt(i int, offset int64) {
	if found := r.sources[i].Found; !found.Empty() && r.next[i] < min(offset, found.Next) {
		r.moveTo(i, min(offset, found.Next))
	}
}

// find fills in each source's topic, and the part of its wanted offsets that Kafka still has.
func (r *Rereader) find(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	// A source has only its topic's id, and Kafka lists offsets by name. A topic that was deleted gets
	// no name, even if it was recreated.
	names, err := r.topicNames(ctx)
	if err != nil {
		return r.explain(err)
	}
	var topics []string
	for i := range r.sources {
		source := &r.sources[i]
		source.Topic = names[source.Source.Topic]
		if source.Topic != "" && !slices.Contains(topics, source.Topic) {
			topics = append(topics, source.Topic)
		}
	}
	if len(topics) == 0 { // no names would mean all
		return nil
	}

	admin := kadm.NewClient(r.client)
	for {
		starts, err := admin.ListStartOffsets(ctx, topics...)
		if err != nil {
			return r.explain(err)
		}
		ends, err := admin.ListCommittedOffsets(ctx, topics...)
		if err != nil {
			return r.explain(err)
		}

		// This may extend the wanted offsets, so it precedes begin.
		if !r.options.Since.IsZero() {
			if err := r.checkStarts(ctx, starts); err != nil {
				return r.explain(err)
			}
		}

		// A partition's new leader may briefly report fewer records than the old one. So an early end
		// counts as a loss only if it lasts until the timeout.
		if err = r.begin(starts, ends); err == nil {
			break
		}
		if !errors.Is(err, errEndsEarly) || !wait.Sleep(ctx, time.Second) {
			return err
		}
	}

	r.findPolicies(ctx, admin, topics)
	return nil
}

// findPolicies queries which topics are compacted. A topic whose configuration is not readable may
// be, so it counts as compacted.
func (r *Rereader) findPolicies(ctx context.Context, admin *kadm.Client, topics []string) {
	all, err := admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		r.options.Connector.Logger.Warn("cannot read topic configuration", "error", err)
	}
	for i := range r.sources {
		s := &r.sources[i]
		config, err := all.On(s.Topic, nil)
		s.PolicyUnknown = s.Topic != "" && (err != nil || config.Err != nil)
		s.Compacted = s.PolicyUnknown || isCompacted(config)
	}
}

// errEndsEarly means that Kafka has fewer records than were ingested.
var errEndsEarly = errors.New("records were lost at its end (unclean leader election)")

// begin compares the wanted offsets with those that Kafka has.
func (r *Rereader) begin(starts, ends kadm.ListedOffsets) error {
	clear(r.positions)
	r.next = make([]int64, len(r.sources))
	r.unfinished = 0
	for i := range r.sources {
		s := &r.sources[i]
		if s.Topic == "" {
			continue
		}
		first, ok := starts.Lookup(s.Topic, s.Source.Partition)
		end, ok2 := ends.Lookup(s.Topic, s.Source.Partition)
		if err := errors.Join(first.Err, end.Err); !ok || !ok2 || err != nil {
			return fmt.Errorf("ingest: offsets of %s/%d: %w", s.Topic, s.Source.Partition, kafka.OrMissing(err))
		}
		if end.Offset < s.Wanted.Next {
			return fmt.Errorf("ingest: %s/%d ends at %d, but was read up to %d: %w", s.Topic, s.Source.Partition, end.Offset, s.Wanted.Next,
				errEndsEarly)
		}
		s.Found = offsets.Range{First: max(s.Wanted.First, s.Floor, first.Offset), Next: s.Wanted.Next}
		if s.Found.Empty() {
			s.Found.First = s.Found.Next
			continue
		}
		r.next[i] = s.Found.First
		r.positions[topicPartition{s.Topic, s.Source.Partition}] = i
		r.unfinished++
	}
	return nil
}

// topicNames returns the names of the connector's topics, by id.
func (r *Rereader) topicNames(ctx context.Context) (map[offsets.TopicID]string, error) {
	resp, err := kafka.MetadataRequest(r.options.Connector.Topics).RequestWith(ctx, r.client)
	if err != nil {
		return nil, err
	}
	names := map[offsets.TopicID]string{}
	for _, t := range resp.Topics {
		err := kerr.ErrorForCode(t.ErrorCode)
		if errors.Is(err, kerr.UnknownTopicOrPartition) || t.Topic == nil {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("ingest: topic %s: %w", *t.Topic, err)
		}
		names[t.TopicID] = *t.Topic
	}
	return names, r.checkUnlisted(ctx, names)
}

// checkUnlisted returns an error if the topic of a source is not among the listed ones only because
// the user may not describe it. Its records would otherwise count as deleted.
func (r *Rereader) checkUnlisted(ctx context.Context, listed map[offsets.TopicID]string) error {
	o := &r.options.Connector
	known := o.Host.Accounts().Topics()
	var unlisted []string
	for _, s := range r.sources {
		t, ok := known[s.Source.Topic]
		if ok && listed[t.ID] == "" && !t.Deleted && o.selects(t.Name) {
			unlisted = append(unlisted, t.Name)
		}
	}
	var found Survey
	topics, err := newSurveyor(o, r.client).describeTopics(ctx, &found, unlisted)
	if err != nil {
		return err
	}
	return found.hidden(topics)
}

// explain adds the brokers to err and, if known, why they are unreachable.
func (r *Rereader) explain(err error) error {
	brokers := strings.Join(r.options.Connector.Kafka.Brokers, ", ")
	if last := r.lastError.last(); last != nil {
		return fmt.Errorf("ingest: kafka at %s does not answer: %w", brokers, r.options.Connector.Kafka.withRemedy(last))
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("ingest: kafka at %s did not respond within %s", brokers, lookupTimeout)
	}
	return fmt.Errorf("ingest: kafka at %s: %w", brokers, err)
}

// connectError holds the last connection error, until a connection succeeds.
type connectError struct {
	mu sync.Mutex
	by error
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (t *connectError) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.by = err
}

func (t *connectError) last() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.by
}

// Run reads the wanted offsets of all sources, several at a time and each in offset order. The
// argument of visit is valid until visit returns. Run stops if visit returns an error.
func (r *Rereader) Run(ctx context.Context, visit func(*Reread) error) error {
	if r.unfinished > 0 {
		r.consume()
	}

	progressAt := time.Now()
	waitsLonger := false
	for r.unfinished > 0 {
		// A poll returns only when it has something, so it needs a timeout for a stall to be noticed.
		poll, cancel := context.WithTimeout(ctx, time.Second)
		fetches := r.client.PollFetches(poll)
		cancel()
		if err := ctx.Err(); err != nil {
			return err
		}

		progress, err := r.polled(ctx, fetches, visit)
		if err != nil {
			return err
		}
		if progress {
			progressAt = time.Now()
			continue
		}

		// A broker that reads from tiered storage may need longer than a fetch waits. The longer wait
		// starts early enough to succeed before the timeout, and only once, because it replaces the client.
		if time.Since(progressAt) > r.options.Patience {
			return r.stuck()
		}
		if !waitsLonger && time.Since(progressAt) > r.options.Patience/4 {
			waitsLonger = true
			if err := r.waitLonger(); err != nil {
				return err
			}
		}
		wait.Sleep(ctx, pollPause) // errors may be returned immediately
	}
	return nil
}

// polled handles the fetches of one poll, and reports whether they had records of an unfinished source.
func (r *Rereader) polled(ctx context.Context, fetches kgo.Fetches, visit func(*Reread) error) (progress bool, _ error) {
	for i := range fetches {
		for j := range fetches[i].Topics {
			topic := &fetches[i].Topics[j]
			for k := range topic.Partitions {
				count, err := r.fetched(ctx, topic, &topic.Partitions[k], visit)
				if err != nil {
					return false, err
				}
				progress = progress || count > 0
			}
		}
	}
	return progress, nil
}

// waitLonger switches to a client whose fetches wait for remoteWait, for brokers that read from
// tiered storage.
func (r *Rereader) waitLonger() error {
	client, err := r.newClient(remoteWait)
	if err != nil {
		return fmt.Errorf("ingest: connector %s: %w", r.options.Connector.Name, err)
	}
	r.client.Close()
	r.client = client
	r.consume()
	return nil
}

// consume has the client fetch each unfinished partition from its next offset.
func (r *Rereader) consume() {
	left := map[string]map[int32]kgo.Offset{}
	for at, i := range r.positions {
		if r.next[i] >= r.sources[i].Wanted.Next {
			continue
		}
		if left[at.topic] == nil {
			left[at.topic] = map[int32]kgo.Offset{}
		}
		left[at.topic][at.partition] = kgo.NewOffset().At(r.next[i])
	}
	r.client.AddConsumePartitions(left)
}

// stuck returns an error that names a stalled source.
func (r *Rereader) stuck() error {
	for at, i := range r.positions {
		if r.next[i] < r.sources[i].Wanted.Next {
			err := fmt.Errorf("kafka returned no records of %s/%d from offset %d for %s, want all below %d",
				at.topic, at.partition, r.next[i], r.options.Patience, r.sources[i].Wanted.Next)
			if r.throttles.lasting(time.Now()) {
				err = fmt.Errorf("%w: a quota throttles the client id %s: %s", err, r.client.OptValue(kgo.ClientID), quotaRemedy)
			}
			return r.explain(err)
		}
	}
	return nil
}

// fetched handles the fetch of one partition and returns how many records it had.
func (r *Rereader) fetched(ctx context.Context, topic *kgo.FetchTopic, partition *kgo.FetchPartition,
	visit func(*Reread) error) (int, error) {
	i, ours := r.positions[topicPartition{topic.Topic, partition.Partition}]
	if !ours || r.next[i] >= r.sources[i].Wanted.Next {
		fetch.Recycle(partition.Records)
		return 0, nil
	}

	// The client consumes by name, and a recreated topic has other records at the same offsets.
	source := &r.sources[i]
	if topic.TopicID != [16]byte{} && offsets.TopicID(topic.TopicID) != source.Source.Topic {
		return 0, fmt.Errorf("ingest: topic %s was deleted and recreated while it was read: run verify again", topic.Topic)
	}

	// A fetch may have both records and an error. The records come first, because the error concerns
	// the offsets after them, which may not be wanted at all.
	count := len(partition.Records)
	if count > 0 {
		if err := r.converter.take(ctx, source, i, r.next[i], partition.Records, visit); err != nil {
			return count, err
		}
		r.moveTo(i, r.converter.out.Span.Next)
	}
	if partition.Err == nil {
		return count, nil
	}

	// Offsets that can never be read are reported to visit, so that the rest can still be verified.
	unfinished := r.next[i] < source.Wanted.Next
	if errors.Is(partition.Err, kerr.OffsetOutOfRange) && unfinished {
		return count, r.skipDeleted(ctx, i, visit)
	}
	var large *kgo.ErrDecompressTooLarge
	if errors.As(partition.Err, &large) && unfinished {
		return count, r.skip(&Reread{Source: i, TooLarge: true}, large.NextOffset, visit)
	}

	if kerr.IsRetriable(partition.Err) || errors.Is(partition.Err, context.DeadlineExceeded) {
		return count, nil
	}
	return count, fmt.Errorf("ingest: %s/%d at offset %d: %w", topic.Topic, partition.Partition, r.next[i], partition.Err)
}

func (r *Rereader) moveTo(i int, next int64) {
	s := &r.sources[i]
	r.next[i] = next
	if next >= s.Wanted.Next {
		r.unfinished--
		r.client.PauseFetchPartitions(map[string][]int32{s.Topic: {s.Source.Partition}})
	}
}

// skip reports that the offsets of a source below next cannot be read, and continues at next.
func (r *Rereader) skip(lost *Reread, next int64, visit func(*Reread) error) error {
	i, s := lost.Source, &r.sources[lost.Source]
	end := min(next, s.Wanted.Next)
	lost.Span = offsets.Range{First: r.next[i], Next: end}
	if err := visit(lost); err != nil {
		return err
	}
	r.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{s.Topic: {s.Source.Partition: {Epoch: -1, Offset: next}}})
	r.moveTo(i, end)
	return nil
}

// skipDeleted continues at the current start of the log, because retention has deleted the next
// records.
func (r *Rereader) skipDeleted(ctx context.Context, i int, visit func(*Reread) error) error {
	s := &r.sources[i]
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	starts, err := kadm.NewClient(r.client).ListStartOffsets(ctx, s.Topic)
	if err != nil {
		return r.explain(err)
	}
	first, ok := starts.Lookup(s.Topic, s.Source.Partition)
	if !ok || first.Err != nil {
		return fmt.Errorf("ingest: start offset of %s/%d: %w", s.Topic, s.Source.Partition, kafka.OrMissing(first.Err))
	}
	if first.Offset <= r.next[i] {
		// This can happen with tiered storage. Run retries until it times out.
		return nil
	}
	return r.skip(&Reread{Source: i, Gone: true}, first.Offset, visit)
}
