package simulation

import (
	"context"
	"flag"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// crossings describes how to reach the failpoints that ingestion alone does not reach.
var crossings = map[string]func(s *simulation, point string, survive float64){
	"ingest.checkpoint-created":  (*simulation).crossAtFirstStart,
	"ingest.owner-began":         (*simulation).crossAtFirstStart,
	"raftlog.bootstrap-term":     (*simulation).crossAtFirstStart,
	"ingest.gap-sending":         (*simulation).crossWithGaps,
	"ingest.gap-written":         (*simulation).crossWithGaps,
	"wal.segment-removing":       (*simulation).crossWhenShorter,
	"ingest.revoking":            (*simulation).crossAtStop,
	"ingest.drained":             (*simulation).crossAtStop,
	"store.garbage-found":        (*simulation).crossWithGarbage,
	"store.copy-failed":          (*simulation).crossWithoutCopy,
	"store.file-fetched":         (*simulation).crossByCopy,
	"store.prepared":             (*simulation).crossByCopy,
	"store.restore-renamed":      (*simulation).crossByCopy,
	"store.restored":             (*simulation).crossByCopy,
	"raftlog.manifest-received":  (*simulation).crossByCopy,
	"raftlog.manifest-prepared":  (*simulation).crossByCopy,
	"raftlog.manifest-restored":  (*simulation).crossByCopy,
	"raftlog.manifest-installed": (*simulation).crossByCopy,
	"connector.started-asleep":   (*simulation).crossByRefill,
	"connector.files-copied":     (*simulation).crossByRefill,
	"connector.copy-recorded":    (*simulation).crossByRefill,
	"control.version-begun":      (*simulation).crossByColumns,
	"control.columns-added":      (*simulation).crossByColumns,
	"control.tablets-prepared":   (*simulation).crossByColumns,
	"control.version-in-force":   (*simulation).crossByColumns,
}

var allFailpoints = flag.Bool("failpoints.all", false, "cut the power three times at each point, not once")

// TestFailpoints cuts a node's power at every failpoint, keeping none, half or all of its unsynced
// data, and checks the cluster against the model: each record must be there once. A failpoint that
// is never reached fails the test.
func TestFailpoints(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a cluster for each failpoint")
	}
	t.Parallel()
	names := failpoints()
	for point := range crossings {
		if !slices.Contains(names, point) {
			t.Errorf("no package has a failpoint %s", point)
		}
	}
	for i, point := range names {
		survives := []float64{0, 0.5, 1}
		if !*allFailpoints || point == "wal.segment-removing" { // it takes hours until there are too many
			survives = survives[i%3:][:1]
		}
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			if strings.HasSuffix(point, "bootstrap-term") || strings.HasSuffix(point, "checkpoint-created") {
				for _, survive := range survives { // only once in a cluster's life
					synctest.Test(t, func(t *testing.T) { cross(t, point, survive) })
				}
				return
			}
			synctest.Test(t, func(t *testing.T) { cross(t, point, survives...) })
		})
	}
}

// cross runs a cluster that crosses the failpoint once for each of survives.
func cross(t *testing.T, point string, survives ...float64) {
	h := fnv.New64a()
	h.Write([]byte(point))
	seed := h.Sum64() >> 32
	fits := func(seed uint64) bool {
		minutes, short := hasMinutes(seed)
		return slices.ContainsFunc(newStreams(rand.New(rand.NewPCG(seed, 2))), func(st *stream) bool { return st.skip }) &&
			minutes == short && minutes == slices.Contains(slices.Concat(rangePoints, sleepingMovePoints), point)
	}
	for !fits(seed) {
		seed++
	}
	s := newSimulation(t, seed)
	defer s.end()
	s.faults = nil
	s.Segment = 16 << 10
	s.Flush = node.FlushOptions{Bytes: 16 << 10, Age: time.Second}
	s.Timings = raftlog.Timings{Retain: time.Second, PinGrace: time.Second}
	how := crossings[point]
	if how == nil {
		how = (*simulation).crossInPassing
	}
	for _, survive := range survives {
		how(s, point, survive)
	}
	s.healAll()
	s.produceSome()
	s.awaitTruth()
	s.compareReplicas()
	s.repeatSnapshots()
	s.checkMarks()
	s.renewClients()
	s.StopAll()
}

// begin starts the nodes that are not running.
func (s *simulation) begin() {
	for _, id := range s.IDs() {
		if s.Nodes[id] == nil {
			s.boot(id)
		}
	}
}

// crossInPassing waits until ingestion reaches the failpoint: first on a leader, then on a
// follower, then anywhere.
func (s *simulation) crossInPassing(point string, survive float64) {
	s.begin()
	node := ""
	if survive < 1 {
		node = s.placeOf(survive == 0)
	}
	s.crossOn(s.Arm(point, node, s.Rand.IntN(3), survive))
}

// placeOf returns a node that leads, or does not lead, a tablet of the first table, or "" if there
// is none yet.
func (s *simulation) placeOf(leads bool) string {
	for _, id := range s.IDs() {
		if _, ok := s.Nodes[id].Catalog.Snapshot().Table("events"); !ok {
			continue
		}
		if leader := slices.ContainsFunc(s.tablets(id, "events"),
			func(t catalog.TabletID) bool { return s.Nodes[id].Replicas.IsLeader(store.ID(t)) }); leader == leads {
			return id
		}
	}
	return ""
}

// crossOn produces until the trap has fired, on any node if necessary. It kills the node after a
// moment in which the others have not noticed, and restarts it.
func (s *simulation) crossOn(t *clustertest.Trap) {
	s.T.Helper()
	for step := 0; !t.HasFired(); step++ {
		if step == 20 {
			s.T.Fatalf("%s was never reached", t.Point)
		}
		if step == 8 {
			t = s.Arm(t.Point, "", 0, t.Survive)
		}
		s.produceSome()
		t.Await(time.Duration(1+step/4*10) * time.Second)
	}
	s.killTrapped(t)
	s.produceSome()
	s.takeSnapshot()
	s.begin()
	s.pause(3 * time.Second)
	s.checkMarks()
	s.takeSnapshot()
}

// killTrapped kills the node on which the trap has fired.
func (s *simulation) killTrapped(t *clustertest.Trap) {
	s.note("power of %s was cut at %s, %.1f survives", t.FiredOn(), t.Point, t.Survive)
	s.pause(2 * time.Second)
	for _, id := range s.IDs() {
		if s.Trapped(id) {
			s.Kill(id, 0)
		}
	}
}

// crossAtFirstStart crosses the failpoint during the cluster's first start, and later during a
// node's.
func (s *simulation) crossAtFirstStart(point string, survive float64) {
	t := s.Arm(point, "", 0, survive)
	if s.Nodes["n1"] != nil {
		id := s.anyNode()
		s.Kill(id, survive)
		t = s.Arm(point, id, 0, survive)
	}
	s.begin()
	s.crossOn(t)
}

// crossWithGaps makes Kafka delete unread records.
func (s *simulation) crossWithGaps(point string, survive float64) {
	s.begin()
	for !s.readSome() {
		s.produceSome()
		s.pause(3 * time.Second)
		s.checkMarks()
	}
	t := s.Arm(point, "", 0, survive)
	for range 10 { // what is deleted may have been read
		if t.HasFired() {
			break
		}
		for _, id := range s.IDs() {
			s.Wires[id].Set(true)
		}
		for range 3 {
			s.produceSome()
			s.deleteRecords("")
		}
		for _, id := range s.IDs() {
			s.Wires[id].Set(false)
		}
		t.Await(10 * time.Second)
	}
	s.crossOn(t)
}

// readSome reports whether some of the records that deleteRecords deletes have been read.
func (s *simulation) readSome() bool {
	for _, st := range s.streams {
		for p := range st.partitions {
			if _, read := s.marks[s.source(st, p)]; st.skip && read {
				return true
			}
		}
	}
	return false
}

// crossWhenShorter grows the log, and then keeps it short until it has too many files.
func (s *simulation) crossWhenShorter(point string, survive float64) {
	s.begin()
	for range 10 {
		s.produceSome()
	}
	t := s.Arm(point, "", 0, survive)
	for range 3 {
		s.pause(11 * time.Minute)
		s.put(s.producer(), topicsOf(s.streams)[0], 1, true)
	}
	s.crossOn(t)
}

// crossAtStop cuts a node's power during a graceful stop.
func (s *simulation) crossAtStop(point string, survive float64) {
	s.begin()
	for range 20 {
		for range 3 {
			s.produceSome()
			s.pause(2 * time.Second)
		}
		id := s.anyNode()
		t := s.Arm(point, id, 0, survive)
		s.produceSome()
		if err := s.Nodes[id].Stop(context.Background()); err == nil && !t.HasFired() {
			s.Disarm() // it owned nothing
		}
		if t.HasFired() {
			s.crossOn(t)
			return
		}
		s.Kill(id, 1)
		s.begin()
	}
	s.T.Fatalf("%s was never reached", point)
}

// crossWithGarbage leaves files that no manifest lists, and cuts the power when the next start
// finds them.
func (s *simulation) crossWithGarbage(point string, survive float64) {
	s.begin()
	first := s.Arm("store.files-synced", "", 0, 1)
	for !first.Await(3 * time.Second) {
		s.produceSome()
	}
	s.killTrapped(first)
	t := s.Arm(point, first.FiredOn(), 0, survive)
	s.begin()
	s.crossOn(t)
}

// crossWithoutCopy prevents all nodes from creating the files into which they would copy a flush.
func (s *simulation) crossWithoutCopy(point string, survive float64) {
	s.begin()
	for _, id := range s.IDs() {
		s.Disks[id].Add(vfs.Rule{Op: vfs.OpCreate, Path: "*.fetch.*", Err: clustertest.ErrDisk})
	}
	t := s.Arm(point, "", s.Rand.IntN(3), survive)
	for range 20 {
		s.produceSome()
		if t.Await(3 * time.Second) {
			break
		}
	}
	for _, id := range s.IDs() {
		s.Disks[id].Heal()
	}
	s.crossOn(t)
}

// crossByColumns adds a column to all nodes' files, and cuts the power of the node that applies the
// change.
func (s *simulation) crossByColumns(point string, survive float64) {
	s.begin()
	for len(s.marks) == 0 { // a table that does not exist yet would be created with the column
		s.produceSome()
		s.pause(3 * time.Second)
		s.checkMarks()
	}
	s.wide++
	s.newest = clustertest.Widened(s.Config, s.wide)
	t := s.Arm(point, "", 0, survive)
	for _, id := range s.IDs() {
		if s.Nodes[id] != nil && s.Configs[id] != s.newest && !s.Trapped(id) {
			s.produceSome()
			s.renew(id, true)
		}
	}
	s.crossOn(t)
	s.finishSettings()
}

// crossByCopy lets a replica lag until it can no longer catch up from the log.
func (s *simulation) crossByCopy(point string, survive float64) {
	s.begin()
	var t *clustertest.Trap
	for range 10 { // it may have been up to date
		s.produceSome()
		s.pause(10 * time.Second)
		id := s.anyNode()
		s.Kill(id, 1)
		for range 6 {
			s.produceSome()
			time.Sleep(3 * time.Second)
		}
		t = s.Arm(point, id, 0, survive)
		s.begin()
		if t.Await(20 * time.Second) {
			break
		}
	}
	s.crossOn(t)
}
