package status

// What is failing on this node, for the status and the events. Background work is retried
// indefinitely, so nothing else reports it.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/links"
	"nyala/connector/internal/cluster/replicas"
	"nyala/ingest"
	"nyala/internal/codes"
	"nyala/internal/kafkaname"
	"nyala/offsets/assert"
	"nyala/store"
)

// Background work of the node. Packages store, ingest and replicas name theirs. The names are sent
// to other nodes as codes.
const (
	WorkSaveCatalog  = "save catalog"
	WorkWriteRows    = "write rows"
	WorkRecordGaps   = "record gaps"
	WorkRebuild      = "rebuild"
	WorkClearDropped = "clear dropped"

	WorkPurge         = "purge"
	WorkRenewLog      = "renew log"
	WorkResend        = "resend replayed"
	WorkExpireLetters = "expire dead letters"
	WorkExpireRows    = "expire rows"
)

// workKind says when failures of one kind of work are reported, and how.
type workKind struct {
	what   string        // precedes the subject in a reason
	after  time.Duration // failures without a success in between must span this time
	expiry time.Duration // longer than the pause between attempts: after it the work counts as abandoned
	remedy string        // unless the error has a better one
}

const checkDisk = "check the node's disk and its log"

// kafkaSection stands in a remedy for the section of the connector's Kafka cluster.
const kafkaSection = "{kafka}"

var workKinds = map[string]workKind{
	store.WorkFlush:   {"flushing tablet", 10 * time.Second, 5 * time.Minute, checkDisk},
	store.WorkCompact: {"compacting tablet", 10 * time.Second, 10 * time.Minute, checkDisk},
	store.WorkCopy:    {"copying the files of tablet", 30 * time.Second, 45 * time.Second, "check the node's disk and its network"},

	ingest.WorkLogin: {"logging in to Kafka for connector", 5 * time.Second, 20 * time.Second,
		"replacing a file that " + kafkaSection + ".sasl or " + kafkaSection + ".tls refers to needs no restart"},
	ingest.WorkConnect: {"connecting to Kafka for connector", time.Minute, 20 * time.Second,
		"check that the node can reach the broker's advertised address, and " + kafkaSection + ".tls"},
	ingest.WorkFetch: {"fetching records for connector", 15 * time.Second, 15 * time.Second, "check the topic and its ACLs in Kafka"},
	ingest.WorkStart: {"starting to read for connector", time.Minute, 15 * time.Second,
		"the partition stores no rows: check the table's replicas, and the node's log"},
	ingest.WorkCheckpoint: {"saving checkpoints of connector", 30 * time.Second, 15 * time.Second,
		"check the nodes that vote on the catalog"},
	ingest.WorkCommit: {"committing offsets to Kafka for connector", time.Minute, 15 * time.Second,
		"allow Read on the consumer group and the topics; rows are not affected, but Kafka's tools show a wrong lag"},
	ingest.WorkDeadLetter: {"producing dead letters for connector", 10 * time.Second, 45 * time.Second,
		"create the dead_letter_topic and allow Write on it, or remove the setting; the partition waits until then"},

	WorkRenewLog: {"replacing the old files of the log on node", 24 * time.Hour, 2 * time.Hour,
		"they may have deleted rows: " + checkDisk},
	WorkPurge:         {"purging", 30 * time.Minute, 5 * time.Minute, "the node keeps trying, and has purged rows until then"},
	WorkExpireLetters: {"expiring the rows of", 10 * time.Minute, 5 * time.Minute, "check the nodes' files and nyala.dead_letters"},
	WorkExpireRows:    {"expiring the rows of table", 2 * time.Minute, 10 * time.Minute, "check the table's replicas"},

	WorkResend: {"rewriting the replayed dead letters of", 10 * time.Second, 2 * time.Hour,
		"rows that a recovery lost are missing until then; check nyala.replays and the table"},
	WorkRebuild:         {"rebuilding table", 30 * time.Second, 2 * time.Minute, "it is retried until nyala table cancel-rebuild"},
	WorkRecordGaps:      {"writing to nyala.gaps", time.Minute, 45 * time.Second, "check the replicas of that table"},
	WorkSaveCatalog:     {"saving the catalog", 10 * time.Second, 45 * time.Second, checkDisk},
	WorkWriteRows:       {"writing rows to tablet", 30 * time.Second, 30 * time.Second, "check the tablet's replicas and the network"},
	replicas.WorkDelete: {"deleting the files of tablet", 30 * time.Second, 15 * time.Second, checkDisk},
	WorkClearDropped:    {"deleting the dead letters of the dropped table", time.Minute, 45 * time.Second, "check nyala.dead_letters"},
}

// Failures tracks background work whose latest attempts have all failed. A single failure is never
// reported, because elections and restarts cause those. It is safe for concurrent use.
type Failures struct {
	tracked atomic.Bool // streaks is not empty; successes skip the lock otherwise
	mu      struct {
		sync.Mutex
		streaks map[workItem]streak
	}
}

// workItem is a kind of work and its subject, such as a tablet's id.
type workItem struct {
	work
	subject string
}

// work is a kind of work. That of connectors is reported separately for each Kafka cluster.
type work struct{ kind, kafka string }

// failure is the reason for one kind of work that keeps failing.
type failure struct {
	codes.Reason
	kafka string
}

type streak struct {
	first, last time.Time
	err         error
}

// Attempted records the outcome of an attempt. One that was cancelled ends the streak, too.
func (f *Failures) Attempted(kind, subject string, err error) {
	f.attempted(work{kind: kind}, subject, err)
}

// ForKafka returns Attempted for the connectors of a Kafka cluster.
func (f *Failures) ForKafka(name string) func(kind, subject string, err error) {
	return func(kind, subject string, err error) { f.attempted(work{kind, name}, subject, err) }
}

func (f *Failures) attempted(w work, subject string, err error) {
	ended := err == nil || errors.Is(err, context.Canceled)
	if ended && !f.tracked.Load() {
		return
	}
	k, known := workKinds[w.kind]
	assert.That(known, "connector: unknown kind of work %q", w.kind)
	f.mu.Lock()
	defer f.mu.Unlock()
	item, now := workItem{w, subject}, time.Now()
	if ended {
		delete(f.mu.streaks, item)
	} else {
		s, ok := f.mu.streaks[item]
		if !ok || now.Sub(s.last) > k.expiry {
			s.first = now
		}
		if f.mu.streaks == nil {
			f.mu.streaks = map[workItem]streak{}
		}
		f.mu.streaks[item] = streak{s.first, now, err}
	}
	f.tracked.Store(len(f.mu.streaks) > 0)
}

// TabletAttempted is Attempted for work on a tablet.
func (f *Failures) TabletAttempted(kind string, id store.ID, err error) {
	if err != nil || f.tracked.Load() {
		f.Attempted(kind, strconv.FormatUint(uint64(id), 10), err)
	}
}

// reasons returns one sentence for each kind of work that keeps failing, about its oldest streak. The
// kind is its code.
func (f *Failures) reasons() (list []failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	byWork := map[work][]workItem{}
	for item, s := range f.mu.streaks {
		if k := workKinds[item.kind]; time.Since(s.last) > k.expiry {
			delete(f.mu.streaks, item)
		} else if s.last.Sub(s.first) >= k.after {
			byWork[item.work] = append(byWork[item.work], item)
		}
	}
	order := func(a, b work) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.kafka, b.kafka)) }
	for _, w := range slices.SortedFunc(maps.Keys(byWork), order) {
		items, k := byWork[w], workKinds[w.kind]
		oldest := slices.MinFunc(items, func(a, b workItem) int {
			return cmp.Or(f.mu.streaks[a].first.Compare(f.mu.streaks[b].first), cmp.Compare(a.subject, b.subject))
		})
		s, what := f.mu.streaks[oldest], strings.TrimSpace(k.what+" "+oldest.subject)
		if len(items) > 1 {
			what += fmt.Sprintf(" (and %d more)", len(items)-1)
		}
		cause, _, _ := strings.Cut(s.err.Error(), "\n")
		remedy := strings.NewReplacer(kafkaSection, kafkaname.Section(w.kafka)).Replace(k.remedy)
		list = append(list, failure{codes.Reasonf(w.kind, "%s has been failing for %s: %s; %s",
			what, time.Since(s.first).Round(time.Second), strings.TrimSuffix(cause, "."), cmp.Or(remedyOf(s.err), remedy)), w.kafka})
	}
	return list
}

// causeOfWork returns the cause of an element of api.Local.Failing, and the causes that explain it.
func causeOfWork(node, kind, reason string) (_ cause, because []cause) {
	switch kind {
	case "":
		return cause{causeOther, reason}, nil
	case store.WorkFlush, store.WorkCompact, store.WorkCopy: // these also wait for other nodes
		return cause{causeDisk, node}, []cause{{causeDiskFull, node}, {kind: causeNoQuorum}, {causeLink, node}}
	case WorkSaveCatalog, replicas.WorkDelete:
		return cause{causeDisk, node}, []cause{{causeDiskFull, node}}
	case ingest.WorkLogin:
		return cause{kind: causeKafkaLogin}, nil
	case ingest.WorkConnect:
		return cause{causeKafka, kind}, []cause{{causeKafka, unresponsive}}
	case ingest.WorkFetch, ingest.WorkCommit, ingest.WorkDeadLetter:
		return cause{causeWork, kind}, anyOf(causeKafkaLogin, causeKafka, causeTopic, causeGroup)
	default:
		return cause{causeWork, kind}, anyOf(causeNoQuorum, causeDiskFull, causeLink)
	}
}

// remedyOf returns the remedy for an error of the operating system, or "".
func remedyOf(err error) string {
	switch errno, _ := errors.AsType[syscall.Errno](err); errno {
	case syscall.ENOSPC, syscall.EDQUOT:
		return "free up space or inodes on that disk (df -h, df -i)"
	case syscall.EMFILE, syscall.ENFILE:
		return "raise the limit of open files (LimitNOFILE, ulimit -n) and restart the node"
	case syscall.EROFS:
		return "repair the file system and mount it writable"
	case syscall.EACCES, syscall.EPERM:
		return "grant the node's user permission to access it"
	}
	return ""
}

// ActiveFailures lists what is failing on this node. It sends no request. A text stays the same
// while its failure lasts, and quotes no error, which may contain a record's values.
func (n *Local) ActiveFailures() (all []string) {
	add := func(failing bool, format string, args ...any) {
		if failing {
			all = append(all, "node "+n.Self.ID+": "+fmt.Sprintf(format, args...))
		}
	}
	if !n.wasReady.Load() {
		n.NotReady() // notes the first readiness, even if nothing probes it
	}
	add(n.NoQuorum(func(*catalog.Tablet) bool { return true }) != nil, "the catalog or a tablet has no quorum")
	for _, other := range n.catalog.Snapshot().Nodes {
		add(other.Name != n.Self.ID && !n.Log.Connected(other.Name), "node %s does not respond", other.Name)
	}
	add(n.Links.View().Own().Level != links.Working, "it leaves its work to the others")
	add(n.Space.Reason() != "", "a disk is full")
	add(n.Replicas.Disks.Fault() != "", "a disk has failed")
	for _, reason := range n.Failures.reasons() {
		add(true, "the work %q keeps failing", reason.Code)
	}
	for name, c := range n.Connectors() {
		add(c.Unresponsive, "%s does not respond", kafkaname.Noun(c.Kafka))
		add(c.State == ingest.Failed, "connector %s has failed", name)
		add(len(c.Survey.Absent) > 0, "connector %s cannot read a topic", name)
		add(slices.ContainsFunc(c.Stalls, func(s ingest.Stall) bool { return s.Blocks }), "Kafka holds back connector %s", name)
		add(slices.ContainsFunc(c.Partitions, func(p ingest.PartitionStatus) bool { return p.Held }), "connector %s is blocked", name)
	}
	for _, e := range n.Scheduler.Status() {
		add(e.State == api.ExportFailed, "the export of %s to %s fails", e.Table, e.To)
	}
	for _, b := range n.Backups() {
		add(b.State == api.ExportFailed, "the backup to %s fails", b.To)
	}
	return all
}
