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

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/coldstore"
	"nyala/connector/internal/cluster/links"
	"nyala/connector/internal/cluster/replicas"
	"nyala/ingest"
	"nyala/internal/codes"
	"nyala/internal/kafkaname"
	"nyala/offsets/assert"
	"nyala/store"
)

// Background work of the node. Packages store, ingest and replicas name theirs, and so do the features.
// The names are sent to other nodes as codes.
const (
	WorkSaveCatalog = "save catalog"
	WorkWriteRows   = "write rows"
)

// WorkKind says when failures of one kind of work are reported, and how.
type WorkKind struct {
	What   string        // precedes the subject in a reason
	After  time.Duration // failures without a success in between must span this time
	Expiry time.Duration // longer than the pause between attempts: after it the work counts as abandoned
	Remedy string        // unless the error has a better one
}

// CheckDisk is the remedy for work that only needs the local disk.
const CheckDisk = "check the node's disk and its log"

const checkColdStorage = "check the bucket, the network, and the credentials in node.destinations"

// kafkaSection stands in a remedy for the section of the connector's Kafka cluster.
const kafkaSection = "{kafka}"

var workKinds = map[string]WorkKind{
	store.WorkFlush:   {"flushing tablet", 10 * time.Second, 5 * time.Minute, CheckDisk},
	store.WorkCompact: {"compacting tablet", 10 * time.Second, 10 * time.Minute, CheckDisk},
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

	coldstore.WorkRead: {"reading the cold storage at", time.Minute, 2 * time.Minute,
		"cold rows cannot be read or changed: " + checkColdStorage},
	coldstore.WorkObject: {"reading the object", 30 * time.Second, 2 * time.Minute,
		"its rows cannot be read or changed: check its storage class, its encryption key and its permissions"},
	store.WorkColdRead: {"reading cold rows for a write to tablet", time.Minute, time.Minute,
		"the tablet waits, and keeps the node's log from being truncated: " + checkColdStorage},
	coldstore.WorkClaim:    {"claiming the cold storage at", time.Minute, 2 * time.Minute, checkColdStorage},
	coldstore.WorkOffload:  {"moving the old ranges of", time.Minute, 15 * time.Minute, "they fill the disks: " + checkColdStorage},
	coldstore.WorkManifest: {"writing the cold manifests of", 10 * time.Minute, 30 * time.Minute, checkColdStorage},
	coldstore.WorkRecall:   {"bringing back the cold rows of", time.Minute, 15 * time.Minute, "they stay cold until then"},
	coldstore.WorkSweep:    {"deleting the garbage in", 10 * time.Minute, 30 * time.Minute, checkColdStorage},

	WorkSaveCatalog:     {"saving the catalog", 10 * time.Second, 45 * time.Second, CheckDisk},
	WorkWriteRows:       {"writing rows to tablet", 30 * time.Second, 30 * time.Second, "check the tablet's replicas and the network"},
	replicas.WorkDelete: {"deleting the files of tablet", 30 * time.Second, 15 * time.Second, CheckDisk},
}

// Failures tracks background work whose latest attempts have all failed. A single failure is never
// reported, because elections and restarts cause those. It is safe for concurrent use.
type Failures struct {
	tracked atomic.Bool // streaks is not empty; successes skip the lock otherwise
	mu      struct {
		sync.Mutex
		streaks map[workItem]streak
		added   map[string]WorkKind // the kinds of the features' work, by name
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

// AddKinds makes the work of a feature known. It panics if a name is in use.
func (f *Failures) AddKinds(kinds map[string]WorkKind) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.added == nil {
		f.mu.added = map[string]WorkKind{}
	}
	for name, kind := range kinds {
		assert.That(f.kindLocked(name) == WorkKind{}, "connector: two kinds of work have the name %q", name)
		f.mu.added[name] = kind
	}
}

// kindLocked returns the zero value for an unknown name.
func (f *Failures) kindLocked(name string) WorkKind { return cmp.Or(workKinds[name], f.mu.added[name]) }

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
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.kindLocked(w.kind)
	assert.That(k != WorkKind{}, "connector: unknown kind of work %q", w.kind)
	item, now := workItem{w, subject}, time.Now()
	if ended {
		delete(f.mu.streaks, item)
	} else {
		s, ok := f.mu.streaks[item]
		if !ok || now.Sub(s.last) > k.Expiry {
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
		if k := f.kindLocked(item.kind); time.Since(s.last) > k.Expiry {
			delete(f.mu.streaks, item)
		} else if s.last.Sub(s.first) >= k.After {
			byWork[item.work] = append(byWork[item.work], item)
		}
	}
	order := func(a, b work) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.kafka, b.kafka)) }
	for _, w := range slices.SortedFunc(maps.Keys(byWork), order) {
		items, k := byWork[w], f.kindLocked(w.kind)
		oldest := slices.MinFunc(items, func(a, b workItem) int {
			return cmp.Or(f.mu.streaks[a].first.Compare(f.mu.streaks[b].first), cmp.Compare(a.subject, b.subject))
		})
		s, what := f.mu.streaks[oldest], strings.TrimSpace(k.What+" "+oldest.subject)
		if len(items) > 1 {
			what += fmt.Sprintf(" (and %d more)", len(items)-1)
		}
		cause, _, _ := strings.Cut(s.err.Error(), "\n")
		remedy := strings.NewReplacer(kafkaSection, kafkaname.Section(w.kafka)).Replace(k.Remedy)
		list = append(list, failure{codes.Reasonf(w.kind, "%s has been failing for %s: %s; %s",
			what, time.Since(s.first).Round(time.Second), strings.TrimSuffix(cause, "."), cmp.Or(remedyOf(s.err), remedy)), w.kafka})
	}
	return list
}

// causeOfWork returns the cause of an element of api.Local.Failing, and the causes that explain it.
func causeOfWork(node, kind, reason string) (_ Cause, because []Cause) {
	switch kind {
	case "":
		return Cause{CauseOther, reason}, nil
	case store.WorkFlush, store.WorkCompact, store.WorkCopy: // these also wait for other nodes
		return Cause{CauseDisk, node}, []Cause{{CauseDiskFull, node}, {Kind: CauseNoQuorum}, {CauseLink, node}}
	case WorkSaveCatalog, replicas.WorkDelete:
		return Cause{CauseDisk, node}, []Cause{{CauseDiskFull, node}}
	case coldstore.WorkRead, coldstore.WorkObject:
		return Cause{Kind: CauseCold}, nil
	case store.WorkColdRead, coldstore.WorkClaim, coldstore.WorkOffload, coldstore.WorkRecall, coldstore.WorkSweep, coldstore.WorkManifest,
		WorkWriteRows:
		return Cause{CauseWork, kind}, AnyOf(CauseNoQuorum, CauseDiskFull, CauseLink, CauseCold)
	case ingest.WorkLogin:
		return Cause{Kind: CauseKafkaLogin}, nil
	case ingest.WorkConnect:
		return Cause{CauseKafka, kind}, []Cause{{CauseKafka, unresponsive}}
	case ingest.WorkFetch, ingest.WorkCommit, ingest.WorkDeadLetter:
		return Cause{CauseWork, kind}, AnyOf(CauseKafkaLogin, CauseKafka, CauseTopic, CauseGroup)
	default:
		return Cause{CauseWork, kind}, AnyOf(CauseNoQuorum, CauseDiskFull, CauseLink)
	}
}

// remedyOf returns the remedy for an error of the operating system or of cold storage, or "".
func remedyOf(err error) string {
	if errors.Is(err, store.ErrColdUnavailable) || codes.Of(err) == codes.ColdUnavailable {
		return checkColdStorage
	}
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
	for _, text := range n.Features.failing() {
		add(true, "%s", text)
	}
	return all
}
