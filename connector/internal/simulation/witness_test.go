package simulation

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/cold"
	"nyala/connector/internal/node"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/vfs"
)

// witness sees what no reader would: each node's disk and catalog at any moment, and its logged
// errors. A violation there is often harmless for hours, so the rows alone would reveal it too late
// or never.
//
//   - A manifest is the state at its durable index and no later, except for the rowsets that a
//     compaction replaced. So all manifests of a tablet with the same durable index and last
//     compaction are equal, whoever writes them and when. Its members are no newer, and the next
//     manifest is further. It may lack compactions after its durable index if it came from another
//     replica that was idle before them; the log then replays them.
//   - The log is never truncated past the manifest.
//   - No node ever sees a checkpoint decrease, except in a recovery or a seek.
//   - No range is dropped before a quorum of the clocks allows it.
//   - No disk here loses synced data, so no node may find its own log or files damaged, and all
//     produce identical files for a flush.
type witness struct {
	excused []string // words in the errors that a simulation expects; set before the nodes start

	mu struct {
		sync.Mutex
		nodes     map[string]*node.Node
		manifests map[manifestKey]seenManifest
		newest    map[*node.Node]map[store.ID]extent
		marks     map[*node.Node]map[offsets.Source]int64
		view      *catalog.Snapshot        // see newestView
		agreed    time.Time                // the latest time that a quorum of the clocks has shown
		ahead     map[string]time.Duration // the most that each clock has been ahead
		broken    string                   // the first violated rule
	}
}

type manifestKey struct {
	tablet store.ID
	extent
}

// extent is how far a manifest reaches.
type extent struct{ durable, committed uint64 }

type seenManifest struct {
	node string
	body []byte
}

func newWitness() *witness {
	w := &witness{}
	w.mu.nodes, w.mu.manifests = map[string]*node.Node{}, map[manifestKey]seenManifest{}
	w.mu.newest, w.mu.marks = map[*node.Node]map[store.ID]extent{}, map[*node.Node]map[offsets.Source]int64{}
	w.mu.ahead = map[string]time.Duration{}
	return w
}

// verdict returns the first violated rule, or "".
func (w *witness) verdict() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.broken
}

func (w *witness) failLocked(format string, args ...any) {
	if w.mu.broken == "" {
		w.mu.broken = fmt.Sprintf(format, args...)
	}
}

func (w *witness) Started(id string, n *node.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.mu.newest, w.mu.nodes[id])
	delete(w.mu.marks, w.mu.nodes[id])
	w.mu.nodes[id] = n
}

// corruptionMessages are what nodes log when a disk lost synced data, or when replicas produced
// different files from the same entries.
var corruptionMessages = []string{"replica differs from the leader", "replica is damaged", "file is damaged", "the catalog is damaged",
	"tablet failed"}

// injectedErrors are the errors of injected disk faults.
var injectedErrors = []string{clustertest.ErrDisk.Error(), vfs.ErrCrashed.Error(), syscall.ENOSPC.Error()}

// Write implements io.Writer for a logger of errors: each call is a line.
func (w *witness) Write(line []byte) (int, error) {
	says := func(words string) bool { return strings.Contains(string(line), words) }
	isExpected := slices.ContainsFunc(injectedErrors, says) || slices.ContainsFunc(w.excused, says)
	if slices.ContainsFunc(corruptionMessages, says) && !isExpected {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.failLocked("a node complains: %s", strings.TrimSpace(string(line)))
	}
	return len(line), nil
}

func (w *witness) Reached(id, point string) {
	if point == cold.PointSwept {
		w.newestView()
	}
	gone := point == replicas.FilesDeleted.String()
	if point != "store.swapped" && point != "store.restored" && !gone {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.mu.nodes[id]
	if n == nil {
		return
	}
	if gone { // the node may get a new replica of the tablet, which starts empty
		open := n.Tablets.Tablets()
		maps.DeleteFunc(w.mu.newest[n], func(id store.ID, _ extent) bool {
			return !slices.ContainsFunc(open, func(t *store.Tablet) bool { return t.Spec().ID == id })
		})
		return
	}
	for _, t := range n.Tablets.Tablets() {
		w.manifestLocked(id, n, t)
	}
}

// newestView returns the newest catalog that a node has had at some call, or nil. A node that restarts
// has an older one at first.
func (w *witness) newestView() *catalog.Snapshot {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.mu.nodes {
		if view := n.Catalog.Snapshot(); w.mu.view == nil || view.Generation > w.mu.view.Generation {
			w.mu.view = view
		}
	}
	return w.mu.view
}

func (w *witness) manifestLocked(id string, n *node.Node, t *store.Tablet) {
	d, body, err := t.Manifest()
	last := w.mu.newest[n][t.Spec().ID]
	if err != nil || bytes.Equal(body, w.mu.manifests[manifestKey{t.Spec().ID, last}].body) {
		return
	}
	has := extentOf(body)
	if has == last {
		return
	}
	if w.mu.newest[n] == nil {
		w.mu.newest[n] = map[store.ID]extent{}
	}
	w.mu.newest[n][t.Spec().ID] = has
	undone := last.durable < has.durable && has.durable < last.committed
	switch {
	case d.Index > has.durable:
		w.failLocked("tablet %d on %s lets its log go up to %d, and its manifest is durable to %d", t.Spec().ID, id, d.Index, has.durable)
	case has.durable < last.durable || has.committed < last.committed && !undone:
		w.failLocked("a manifest of tablet %d on %s is %+v, one before was %+v", t.Spec().ID, id, has, last)
	case d.MembersIndex > d.Index:
		w.failLocked("a manifest of tablet %d on %s is durable to %d and has the members of %d", t.Spec().ID, id, d.Index, d.MembersIndex)
	}

	// A replica that ignores a rowset marks none of its rows as deleted, unlike one that has flushed before the decision.
	isListed := func(object string) bool { return t.ColdRowSetOf(object) != nil }
	if slices.ContainsFunc(n.Catalog.Snapshot().GivenUp(catalog.TabletID(t.Spec().ID)), isListed) {
		return
	}
	key, now := manifestKey{t.Spec().ID, has}, seenManifest{id, body}
	was, ok := w.mu.manifests[key]
	if !ok {
		w.mu.manifests[key] = now
	} else if !bytes.Equal(was.body, now.body) {
		w.failLocked("manifests of tablet %d durable to %d differ: %s", key.tablet, key.durable, difference(was, now))
	}
}

// extentOf returns the extent that a manifest declares.
func extentOf(body []byte) (e extent) {
	_, line, _ := strings.Cut(store.DumpManifest(body), "\ndurable ")
	var term uint64
	var timestamp, horizon int64
	fmt.Sscanf(line, "%d term %d timestamp %d horizon %d committed %d", &e.durable, &term, &timestamp, &horizon, &e.committed)
	return e
}

// difference is the first line in which two manifests differ.
func difference(a, b seenManifest) string {
	x, y := strings.Split(store.DumpManifest(a.body), "\n"), strings.Split(store.DumpManifest(b.body), "\n")
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return fmt.Sprintf("%s has %q, %s has %q", a.node, x[i], b.node, y[i])
		}
	}
	return fmt.Sprintf("%s and %s have the same rowsets with different delete times", a.node, b.node)
}

// watchEvery is how often checkpoints are sampled. Owners raise them once a second.
const watchEvery = 100 * time.Millisecond

// watch samples the checkpoints and floors of all nodes until stop is closed.
func (s *simulation) watch(stop <-chan struct{}) {
	w := s.witness
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
		}
		s.checkFloors()
		w.mu.Lock()
		for id, n := range w.mu.nodes {
			if n != nil {
				w.checkpointsLocked(id, n)
			}
		}
		w.mu.Unlock()
	}
}

func (w *witness) checkpointsLocked(id string, n *node.Node) {
	if w.mu.marks[n] == nil {
		w.mu.marks[n] = map[offsets.Source]int64{}
	}
	before := n.Catalog.Snapshot()
	checkpoints := n.Catalog.Checkpoints()
	view := n.Catalog.Snapshot()
	for _, c := range checkpoints {
		run := view.RunOf(c.Source.Connector)
		if run != before.RunOf(c.Source.Connector) {
			continue
		}
		if was := w.mu.marks[n][c.Source.InRun(run)]; view.Decided(c.Source, c.Next) < was {
			w.failLocked("on %s the checkpoint of %s went back from %d to %d", id, c.Source, was, c.Next)
		}
		w.mu.marks[n][c.Source.InRun(run)] = c.Next
	}
}

// watchNodes starts watching, and returns a function that stops it.
func (s *simulation) watchNodes() (end func()) {
	stop := make(chan struct{})
	go s.watch(stop)
	return func() { close(stop) }
}

// checkSeen fails the run if the witness saw a violation.
func (s *simulation) checkSeen() {
	s.T.Helper()
	if broken := s.witness.verdict(); broken != "" {
		s.T.Fatal(broken)
	}
}
