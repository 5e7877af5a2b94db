package ingest

// The status of a connector: states, reasons, lag, counters.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nyala/ingest/decode"
	"nyala/ingest/internal/convert"
	"nyala/internal/codes"
	"nyala/offsets"
)

// State is the state of a connector or of one of its partitions.
type State string

// The states. TopicRecreated applies only to partitions; Starting, Suspended and Stopped
// only to connectors.
const (
	Starting       State = "STARTING"
	Running        State = "RUNNING"
	Suspended      State = "SUSPENDED" // see Host.Idle
	Failed         State = "FAILED"    // for a connector: it has no client, or a partition has stopped
	TopicRecreated State = "TOPIC_RECREATED"
	Stopped        State = "STOPPED"
)

// These prefix the reason of a partition or connector that is waiting for memory or disk space.
// That is not an error.
const (
	PausedMemory = "paused: memory"
	PausedDisk   = "paused: disk"
)

// SilentAfter is how long Kafka may be unresponsive before that needs an operator. Broker restarts
// are shorter.
const SilentAfter = time.Minute

// throttledAfter is how long a wait must last before the status reports it. Shorter waits are
// normal on a busy node.
const throttledAfter = time.Second

// ConnectorStatus is the status of a connector on this node.
type ConnectorStatus struct {
	Name       string
	State      State
	Reason     string
	Group      string
	Table      string
	Kafka      string  // Kafka.Name
	LagRecords int64   // offsets from the watermarks to the ends of the logs
	LagSeconds float64 // age of the oldest record that may be undecided
	LagUnknown bool    // LagRecords is then a lower bound, and never 0
	Partitions []PartitionStatus
	// Kafka's view of the topics, and of the partitions that this node does not read
	Survey   Survey
	Silence  time.Duration // time since Kafka last responded
	Counters Counters
	Recent   Recent
	Filled   Filled
	Rescued  []Rescued // since the connector started
	// Unresponsive is set if a survey is overdue, or a broker could not be reached since the last one.
	// Records may have arrived meanwhile, so every lag is unknown.
	Unresponsive bool
	Stalls       []Stall
}

// PartitionStatus is the status of a partition that this node owns. Each offset is that of the next
// record; -1 means unknown.
type PartitionStatus struct {
	Topic         string
	TopicID       offsets.TopicID
	Partition     int32
	State         State
	Reason        string
	Start         int64 // offset where this owner started
	Position      int64 // decoded and sent up to this offset
	Watermark     int64 // decided up to this offset
	Checkpoint    int64
	Committed     int64 // the group's commit
	HighWatermark int64
	LagRecords    int64
	LagSeconds    float64
	// the end of the log or the age of its records is unknown; LagRecords is then at least 1
	LagUnknown  bool
	QueuedBytes int64 // size of the undecided records
	Held        bool  // blocked until an operator acts on Reason
	Throttled   bool  // waiting for memory or disk space; Reason starts with PausedMemory or PausedDisk
	// Code classifies Reason: bad_record, schema_registry, log_diverged, topic_copied, paused_disk,
	// paused_memory, paused_log, topic_denied, quota, open_transaction or "".
	Code      string
	BadOffset int64 // for bad_record
}

// Counters are cumulative since the connector started.
type Counters struct {
	Records     int64 // read from Kafka, including control records
	Bytes       int64
	Rows        int64 // in applied entries
	Seen        int64 // the part of Rows that tablets deduplicated
	Lost        int64 // offsets in nyala.gaps
	Late        int64 // records skipped because they arrived after their range was dropped
	Skipped     int64 // records skipped deliberately, such as heartbeats
	Rowless     int64 // enclosing elements of batches that were skipped because they have no rows
	Restarts    int64 // owners that restarted after a tablet rejected them
	DeadLetters map[Letter]int64
}

// Letter is why a record became a dead letter: a stage and a short reason.
type Letter struct{ Stage, Reason string }

// counters are the live Counters.
type counters struct {
	records, bytes, rows, seen, lostOffsets, late, skipped, rowless, restarts atomic.Int64
	recentCounts                                                              recentCounts
	tally                                                                     tally
	mu                                                                        struct {
		sync.Mutex
		letters map[Letter]int64
	}
}

func (c *counters) letter(why *convert.Rejection) {
	c.recentCounts.countRejection(why)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.letters == nil {
		c.mu.letters = map[Letter]int64{}
	}
	c.mu.letters[Letter{why.Stage, why.Code}]++
}

func (c *counters) snapshot() Counters {
	c.mu.Lock()
	letters := maps.Clone(c.mu.letters)
	c.mu.Unlock()
	return Counters{
		Records: c.records.Load(), Bytes: c.bytes.Load(), Rows: c.rows.Load(), Seen: c.seen.Load(),
		Lost: c.lostOffsets.Load(), Late: c.late.Load(), Skipped: c.skipped.Load(), Restarts: c.restarts.Load(), DeadLetters: letters,
		Rowless: c.rowless.Load(),
	}
}

// Status returns the current status. Partitions are sorted by topic and number.
func (c *Connector) Status() ConnectorStatus {
	st := ConnectorStatus{
		Name: c.options.Name, Group: c.options.Group, Table: c.options.Table, Kafka: c.options.Kafka.Name,
		State: Running, Counters: c.counters.snapshot(), Survey: *c.survey.Load(),
		Recent: c.counters.recentCounts.snapshot(),
	}
	st.Filled, st.Rescued = c.counters.tally.snapshot()

	c.mu.Lock()
	s := c.mu.session
	started, closed := c.mu.started, c.mu.closed
	failure := cmp.Or(c.mu.excluded, c.mu.failure)
	idle := c.idle.Load()
	unknownSince := c.mu.startingSince
	st.Reason = c.reasonLocked()
	c.mu.Unlock()

	// Whether Kafka responds is settled first, because no lag can be trusted if it does not.
	now := time.Now()
	st.Silence = min(now.Sub(st.Survey.At), now.Sub(c.made))
	st.Unresponsive = failure == "" && c.unresponsive(&st) // a failed connector has no surveys
	if started {
		unknownSince = now.Add(-st.Silence)
	}

	// An old end offset proves nothing. The list is cloned, because all callers share the survey.
	outdated := st.Unresponsive || now.Sub(st.Survey.unreadAt) > c.options.surveyOverdue()
	st.Survey.Unread = slices.Clone(st.Survey.Unread)
	for i := range st.Survey.Unread {
		unread := &st.Survey.Unread[i]
		if _, denied := st.Survey.Denied[unread.Topic]; denied || outdated {
			unread.End = -1
		}
	}

	if s != nil {
		owners := s.sorted()
		st.Partitions = s.partitionStatuses(owners, &st, now)
		st.Stalls = s.stalls(owners, now)
	}
	if st.Survey.groupDenied {
		st.Stalls = append(st.Stalls, groupDeniedStall(st.Group))
	}
	stopped, others := st.sumPartitions(c.options.Host.DiskFull())

	// Several states may apply. A failure precedes a pause, which would otherwise hide it.
	switch {
	case closed:
		st.State = Stopped
	case failure != "":
		st.State, st.Reason = Failed, failure
	case stopped != nil:
		st.State, st.Reason = Failed, fmt.Sprintf("%s/%d: %s", stopped.Topic, stopped.Partition, stopped.Reason)
		if others > 0 {
			st.Reason += fmt.Sprintf(" (and %d more partitions have stopped on this node)", others)
		}
	case idle:
		st.State = Suspended
	case !started:
		st.State = Starting
	}

	// A lag of 0 would claim that no rows are missing, which is unknown.
	if !started || st.Unresponsive {
		st.LagUnknown = true
		st.LagRecords = max(st.LagRecords, 1)
		st.LagSeconds = max(st.LagSeconds, now.Sub(unknownSince).Seconds())
	}
	st.markDenied(now)
	return st
}

// sumPartitions adds up the lag of the partitions, and says what they wait for unless the connector has
// a reason already. It returns the first partition that has stopped, and how many others have.
func (st *ConnectorStatus) sumPartitions(diskFull string) (stopped *PartitionStatus, others int) {
	throttled := 0
	held := "" // the reason of the first partition that waits for an operator
	for i := range st.Partitions {
		p := &st.Partitions[i]
		if diskFull != "" && p.State == Running && !p.Held {
			p.Throttled = true
			p.Code, p.Reason = codes.PausedDisk, PausedDisk+": "+diskFull
		}

		st.LagRecords += p.LagRecords
		st.LagSeconds = max(st.LagSeconds, p.LagSeconds)
		st.LagUnknown = st.LagUnknown || p.LagUnknown
		if p.Throttled {
			throttled++
		}
		if p.Held {
			held = cmp.Or(held, fmt.Sprintf("%s/%d %s", p.Topic, p.Partition, p.Reason))
		}

		if p.State == Running {
			continue
		}
		if stopped == nil {
			stopped = p
		} else {
			others++
		}
	}

	// A full disk also throttles the partitions, so memory is blamed only if nothing else explains it.
	st.Reason = cmp.Or(st.Reason, held)
	if diskFull != "" && st.Reason == "" {
		st.Reason = PausedDisk + ": " + diskFull
	}
	if throttled > 0 && st.Reason == "" {
		st.Reason = fmt.Sprintf("%s: %d of %d partitions are waiting for it", PausedMemory, throttled, len(st.Partitions))
	}
	return stopped, others
}

// markLagUnknown makes the lag unknown, and at least one record that has waited for some seconds.
func (p *PartitionStatus) markLagUnknown(seconds float64) {
	p.LagUnknown = true
	p.LagRecords = max(p.LagRecords, 1)
	p.LagSeconds = max(p.LagSeconds, seconds)
}

// sorted returns the owners by topic and number.
func (s *session) sorted() []*owner {
	return slices.SortedFunc(slices.Values(s.all()), func(a, b *owner) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.source.Partition, b.source.Partition))
	})
}

// partitionStatuses returns the status of each owner. A silent broker makes its lag unknown.
func (s *session) partitionStatuses(owners []*owner, st *ConnectorStatus, now time.Time) (list []PartitionStatus) {
	for _, o := range owners {
		p := o.status(now)
		if why := s.stallReason(o, now); why.Code != "" && p.Reason == "" {
			p.Code, p.Reason = why.Code, why.Text
		}
		if silence := s.leaderSilence(o, now); silence > 0 && p.LagRecords == 0 {
			p.markLagUnknown(silence.Seconds())
		}
		if st.Unresponsive {
			p.markLagUnknown(st.Silence.Seconds())
		}
		list = append(list, p)
	}
	return list
}

func (c *Connector) unresponsive(st *ConnectorStatus) bool {
	failed := c.unreachable.Load()
	return (failed != nil && failed.After(st.Survey.At)) || st.Silence > c.options.surveyOverdue()
}

func (o *owner) status(now time.Time) PartitionStatus {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := PartitionStatus{
		Topic: o.topic, TopicID: o.source.Topic, Partition: o.source.Partition,
		State: o.mu.state, Reason: o.mu.reason, Start: o.start, Position: o.mu.position,
		Watermark: o.mu.tracker.Low(), Checkpoint: o.mu.checkpoint, Committed: o.mu.committed,
		HighWatermark: o.mu.high, QueuedBytes: o.mu.queued, Code: o.mu.failure.Code, BadOffset: o.mu.failure.offset,
	}
	if why := o.rangeWaitLocked(now); why.Text != "" {
		p.Held = true
		p.Code, p.Reason = why.Code, why.Text
	} else if why := o.throttledLocked(now); why.Text != "" {
		p.Throttled = true
		if p.Reason == "" {
			p.Code, p.Reason = why.Code, PausedMemory+": "+why.Text
		}
	}
	p.LagRecords, p.LagSeconds, p.LagUnknown = o.lagLocked(now)
	if p.Code == codes.LogDiverged || p.Code == codes.TopicCopied { // its position does not count the records that wait
		p.markLagUnknown(1)
	}
	return p
}

// throttledLocked returns what the partition is waiting for while memory is short, if anything.
func (o *owner) throttledLocked(now time.Time) codes.Reason {
	full := o.session.fullSince.Load()
	switch {
	case o.mu.state != Running:
		return codes.Reason{}
	case !o.mu.memoryWaitSince.IsZero() && now.Sub(o.mu.memoryWaitSince) >= throttledAfter:
		return codes.Reasonf(codes.PausedMemory, "node.memory is in use, rows are being flushed")
	case o.mu.paused:
		return codes.Reasonf(codes.PausedLog, "%d bytes of its records are waiting for their tablets", o.mu.queued)
	case full > 0 && now.Sub(time.UnixMicro(full)) >= throttledAfter:
		return codes.Reasonf(codes.PausedLog, "records of all partitions are waiting for their tablets")
	}
	return codes.Reason{}
}

// Rescued counts the values of one column that were rescued for one reason.
type Rescued struct {
	decode.Rescued
	Last time.Time // when the last of them was read
}
