package simulation

import (
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/offsets"
)

// TestSimulation runs complete clusters under faults during ingestion, one per seed: see the table
// of faults, the streams, and the oracles. Without flags it plays the fixed seeds.
func TestSimulation(t *testing.T) {
	if testing.Short() {
		t.Skip("a seed takes seconds")
	}
	runSeeds(t, ingestionSeeds(), simulate)
}

// simulation is a cluster, what was produced to it, and what was seen of it.
type simulation struct {
	*clustertest.Cluster
	witness    *witness
	moments    *moments
	drops      *missedDrops
	began      time.Time
	streams    []*stream
	client     *kgo.Client // nil until it is created
	transactor *kgo.Client
	marks      map[offsets.Source]int64                      // the last checkpoints seen
	ledgers    map[catalog.TabletID]map[offsets.Source]int64 // the last ledgers seen
	snapshots  []snapshot
	produced   []produced
	faults     []fault // that this seed may have
	wiped      bool
	newest     *configs.Config      // the operator's latest configuration; nil means the first
	online     bool                 // it is applied online, and the files stay as they are
	rejects    bool                 // it turns odd records into dead letters
	wide       int                  // the number of columns that it appends to every table
	alters     int                  // how often columns were altered
	replaying  *replays             // nil if dead letters are not replayed
	batches    *batches             // nil if the seed does not have this table
	orders     *orders              // nil if the seed does not have this table
	seeks      *seeks               // likewise
	backups    *backups             // nil if the seed takes none
	sessions   *sessions            // likewise
	documents  *documents           // likewise
	erasures   *erasures            // likewise
	versioned  *versioned           // likewise
	counters   *counters            // likewise
	failovers  *failovers           // likewise
	cold       *coldRanges          // nil if no table has cold ranges
	healing    bool                 // nodes join and leave
	misclocked string               // the node whose clock is far off, or ""
	injected   []string             // the faults, each with its node
	rejections []*kfake.FaultHandle // the errors injected into Kafka
	compared   comparisons          // only the goroutine of the test counts
	lostRows   bool                 // a replaced tablet has a gap, which ends the seed
	steps      []string             // what note recorded
	trace      *os.File             // the steps and the logs of the nodes
}

const simSteps = 12

// simBrokers is the number of Kafka brokers, and simPort the port of the first.
const simBrokers, simPort = 3, 9092

func newSimulation(t *testing.T, seed uint64) *simulation {
	nodes, replicas := simSize(rand.New(rand.NewPCG(seed, 3)))
	return newSimulationOf(t, seed, nodes, replicas)
}

func newSimulationOf(t *testing.T, seed uint64, nodes, replicas int) *simulation {
	streams := newStreams(rand.New(rand.NewPCG(seed, 2)))
	if *simCold {
		streams = coldStreams()
	}
	if backsUpAtLimit(seed) && !slices.ContainsFunc(streams, func(st *stream) bool { return st.ranged }) {
		streams = append(streams, streamOf(&topic{name: "measures", repeat: true, ranged: true, begun: 2}, "insert"))
	}
	for _, st := range streams {
		st.retained = st.ranged && seed%2 == 0
		st.regex = st.regex || st.latest && rand.New(rand.NewPCG(seed, 44)).IntN(2) == 0
	}
	if minutes, short := hasMinutes(seed); minutes {
		streams = append(streams, minuteStream(short))
	}
	return newSimulationFor(t, seed, nodes, replicas, streams)
}

func newSimulationFor(t *testing.T, seed uint64, nodes, replicas int, streams []*stream) *simulation {
	kafka := []kfake.Opt{kfake.NumBrokers(simBrokers), kfake.Ports(simPort, simPort+1, simPort+2)}
	for _, t := range topicsOf(streams) {
		if !t.compacted {
			kafka = append(kafka, kfake.SeedTopics(t.begun, t.name))
		}
	}
	s := &simulation{
		Cluster: clustertest.NewOf(t, nodes, replicas, seed, streamsConfig(streams), kafka...),
		began:   time.Now(), streams: streams, marks: map[offsets.Source]int64{}, ledgers: map[catalog.TabletID]map[offsets.Source]int64{},
	}
	s.witness, s.trace, s.compared = newWitness(), newTrace(t, seed), comparisons{}
	s.moments = &moments{nodes: map[string]*node.Node{}}
	s.drops = newMissedDrops()
	s.Observers = []clustertest.Observer{s.witness, newFencer(s.Cluster), s.moments, s.drops}
	s.Log = slog.NewMultiHandler(slog.NewTextHandler(s.witness, &slog.HandlerOptions{Level: slog.LevelError}),
		slog.NewTextHandler(io.MultiWriter(s.trace, storageEvents{s}), nil))
	s.Flush = node.FlushOptions{Bytes: 4 << 10 << (2 * s.Rand.IntN(3)), Age: []time.Duration{time.Second, 3 * time.Second,
		10 * time.Second}[s.Rand.IntN(3)]}
	if slices.ContainsFunc(streams, func(st *stream) bool { return st.short }) && s.Rand.IntN(2) == 0 {
		// rows are deleted, and their history expires, before they are flushed
		s.Flush = node.FlushOptions{Bytes: 1 << 20, Age: 100 * time.Second}
	}
	if seed%2 == 0 { // files are closed and opened again all the time
		s.OpenFiles = 2
	}
	if seed%4 == 1 || seed%8 == 2 { // old ranges wait for each other, and sleep ahead of the checkpoints
		s.TabletLimit = 16
	}
	if backsUpAtLimit(seed) {
		s.TabletLimit = 8
	}
	if seed%5 == 4 { // nodes stand by for the connectors with few partitions, and all poll less often
		s.Crowd = 40
	}
	s.shrinkStorage()
	if seed%12 == 0 { // nothing is cached
		s.Flush.Keys = 1
	}
	// Idle groups account for most of a seed's cost.
	s.Timings.Heartbeat, s.Timings.Commit = time.Duration(1+seed%2)*time.Second, time.Second
	s.Heartbeat = 2 * time.Second
	s.Segment = []int64{0, 256 << 10}[s.Rand.IntN(2)]
	// Ranges sleep, and are woken by the next records.
	s.SleepAfter = []time.Duration{time.Second, 3 * time.Second, 10 * time.Second}[seed/2%3]
	s.ExportCheapBytes = int64(seed / 3 % 2)
	if *simCold { // for the purges
		s.Segment = 256 << 10
	}
	if s.Rand.IntN(2) == 0 { // lagging followers are sent files, not the log
		s.Timings.Retain, s.Timings.PinGrace = time.Second, time.Second
	}
	for _, f := range faults { // each seed has about half of them, so that some interact undisturbed by the others
		if s.Rand.IntN(2) == 0 {
			s.faults = append(s.faults, f)
		}
	}
	if s.Rand.IntN(2) == 0 {
		s.skewClocks()
	}
	if s.Rand.IntN(4) == 0 { // many small entries, each a moment to look back at
		s.EntryRows = 16
	}
	s.Net.SetLatency(0, 2*time.Millisecond)
	s.drawRacks()
	s.makeTopics()
	return s
}

// simSize returns a seed's number of nodes, and of replicas per tablet. Each additional node is
// expensive.
func simSize(rng *rand.Rand) (nodes, replicas int) {
	switch n := rng.IntN(20); {
	case n < 2:
		return 5, 3
	case n < 3:
		return 5, 5
	}
	return 3, 3
}

func simulate(t *testing.T, seed uint64) { newSimulation(t, seed).play() }

// phase reseeds the random numbers for a part of a step. How many the earlier parts drew depends on
// goroutine scheduling, and must not decide the next faults.
func (s *simulation) phase(step, part int) {
	s.Rand = rand.New(rand.NewPCG(s.Seed, uint64(100+10*step+part)))
}

// TestSeedFixesTheFaults plays a seed twice, on disks that keep other bytes after a crash. The list
// of faults must be the same. The history is not.
func TestSeedFixesTheFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("plays a seed twice")
	}
	var injected [2][]string
	for i := range injected {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulation(t, 2)
			s.Starts = uint64(1000 * i)
			s.Rand = rand.New(rand.NewPCG(uint64(i), 0))
			s.play()
			injected[i] = s.injected
		})
	}
	if len(injected[0]) == 0 || !slices.Equal(injected[0], injected[1]) {
		t.Errorf("got the faults %q, and then %q", injected[0], injected[1])
	}
}

// prepare adds the seed's features.
func (s *simulation) prepare() {
	s.prepareReplays()
	s.prepareUpgrade()
	s.prepareApplies()
	s.prepareNested()
	s.prepareSeeks()
	s.prepareBatches()
	s.prepareSessions()
	s.prepareDocuments()
	s.prepareErasures()
	s.prepareVersioned()
	s.prepareCounters()
	s.prepareFailovers()
	s.prepareAlters()
	s.prepareMirror()
	s.prepareOrders()
	s.prepareAccess()
	s.prepareBackups()
	s.prepareCold()
}

func (s *simulation) play() {
	defer s.end()
	defer s.watchNodes()()
	if *simCold {
		s.prepareColdAlone()
	} else {
		s.prepare()
	}
	s.noteFeatures()
	if s.Rand.IntN(6) == 0 {
		s.crashAtPoint("") // in the first start
	}
	if s.Rand.IntN(2) == 0 {
		s.produceSome() // records that start_from: latest leaves out
	}
	s.StartAll()
	s.storeOldOrders()
	for step := range simSteps {
		s.phase(step, 0)
		s.produceSome()
		s.produceBatches()
		s.produceVersioned(step)
		s.produceCounters()
		s.produceMirror(step)
		s.produceDocuments()
		s.beginSessions(step)
		s.backUpSome(step)
		s.phase(step, 1)
		s.disturb()
		if s.lostRows {
			return
		}
		s.refreshSession(step)
		s.phase(step, 2)
		s.crashAtRange(step)
		s.expireWithoutANode(step)
		s.phase(step, 3)
		if (s.replaying != nil || s.online) && step == simSteps/2 {
			s.changeSettings("")
		}
		if s.upgrades() && step == simSteps/3 {
			s.upgrade("")
		}
		s.phase(step, 4)
		s.replaySome()
		s.useOrders()
		s.reshapeOrders(step)
		s.useSeeks()
		s.useErasures()
		s.useCounters(step)
		s.phase(step, 6)
		s.useFailovers(step)
		s.phase(step, 7)
		s.useCold(step)
		s.phase(step, 5)
		s.checkStep(step)
	}
	s.phase(simSteps, 0)
	s.endFaults()
	s.backUpDuringChange()
	s.checkEnd()
}

// checkStep lets a moment pass, and checks what can be checked during faults.
func (s *simulation) checkStep(step int) {
	s.pause(3 * time.Second)
	s.tendStopped()
	s.checkSeen()
	s.checkColdObjects()
	s.checkMarks()
	s.checkComplete()
	s.takeSnapshot()
	if step%4 == 3 {
		s.verifySome(step/4 + int(s.Seed))
	}
	s.takeLedger()
	s.checkSums()
}

// endFaults restarts all stopped nodes, with the newest file.
func (s *simulation) endFaults() {
	s.ShortenRebalances()
	s.healAll()
	time.Sleep(2 * time.Second)
	s.healAll()        // a node checks every second for fatal errors, and no supervisor restarts it from here on
	s.finishSettings() // first, because a cluster whose files have always differed has no tables
	s.finishIncrements()
	s.finishCold()
}

// checkEnd runs all oracles, and stops the cluster.
func (s *simulation) checkEnd() {
	s.produceSome()
	s.awaitTruth()
	s.readHistory() // before the waits below let a short history expire
	s.checkSeeks()
	s.checkFailovers()
	s.checkErasures()
	s.checkVersioned()
	s.checkMirror()
	s.checkSessions()
	s.checkDocuments()
	s.replayAll()
	s.awaitRacks()
	s.awaitSleep()
	s.awaitRetention()
	s.compareReplicas()
	s.checkSeen()
	s.checkOnce()
	s.repeatSnapshots()
	s.verifyAll("n1")
	s.checkBatches()
	s.checkCounters()
	s.readHistory() // and again from the flushed files
	s.checkOrders()
	s.checkSeen()
	s.checkMarks()
	s.checkComplete()
	s.checkColdGarbage()
	s.checkJobsEnded()
	s.checkStorageProgress()
	s.checkRestores()
	s.renewClients()
	s.StopAll()
}

// end cleans up after lost rows or a failure, which the end of the bubble would otherwise hide.
func (s *simulation) end() {
	s.note("end")
	s.printEvents()
	defer s.awaitCold()
	if s.T.Failed() {
		s.traceFailure()
	} else if !s.lostRows {
		return
	}
	s.renewClients()
	s.Net.SetLoss(0)
	for _, id := range s.IDs() {
		s.Resume(id)
		s.Wires[id].Stall(false)
		if s.Nodes[id] != nil {
			s.Kill(id, 0)
		}
	}
	s.Broker.Close()
}

// pause lets up to limit of the bubble's time pass.
func (s *simulation) pause(limit time.Duration) {
	time.Sleep(time.Duration(s.Rand.Int64N(int64(limit))))
}

func (s *simulation) anyNode() string {
	ids := s.IDs()
	return ids[s.Rand.IntN(len(ids))]
}

// disturb injects one fault, or heals all.
func (s *simulation) disturb() {
	total := healWeight
	for _, f := range s.faults {
		total += f.weight
	}
	n := s.Rand.IntN(total)
	for _, f := range s.faults {
		n -= f.weight
		if n < 0 {
			s.Happened(f.name)
			id := s.anyNode()
			s.injected = append(s.injected, f.name+" "+id)
			f.do(s, id)
			break
		}
	}
	if n >= 0 {
		s.healAll()
	}
	if s.Rand.IntN(2) == 0 {
		s.restartSome()
	}
}

func (s *simulation) restartSome() {
	for _, id := range s.IDs() {
		if s.Nodes[id] == nil && s.Rand.IntN(3) > 0 {
			s.boot(id)
		}
	}
}

// boot starts a node. The start may fail only on a failing disk.
func (s *simulation) boot(id string) {
	s.note("start %s", id)
	s.checkColdObjects() // before it catches up
	if !s.online {
		s.Configs[id] = s.newest
	}
	err := s.TryStart(id)
	if err == nil {
		return
	}
	if len(s.Disks[id].Rules) == 0 {
		s.T.Fatalf("start %s: %v", id, err)
	}
	s.note("%s does not start: %v", id, err)
	s.Disks[id] = clustertest.NewDisk(s.Disks[id].Crash(s.Rand, 0.5))
}

// tendStopped acts as a process supervisor: it stops the nodes that report a fatal error. Some of
// them also lose power.
func (s *simulation) tendStopped() {
	for _, id := range s.IDs() {
		n := s.Nodes[id]
		if n == nil {
			continue
		}
		select {
		case <-n.Done():
		default:
			if !s.Trapped(id) {
				continue
			}
		}
		s.note("%s stopped by itself", id)
		s.Kill(id, []float64{0, 0.5, 1}[s.Rand.IntN(3)])
	}
}

// healAll ends all faults. Nodes whose disks failed are started again if they stopped.
func (s *simulation) healAll() {
	s.note("heal")
	s.Disarm()
	s.healNetwork()
	s.correctClock()
	for _, id := range s.IDs() {
		s.Resume(id)
		s.Wires[id].Set(false)
		s.Wires[id].Stall(false)
		s.Disks[id].Heal()
	}
	s.healKafka()
	s.healCold()
	s.restartStopped()
}

// restartStopped starts all nodes that are down, or that report a fatal error.
func (s *simulation) restartStopped() {
	s.tendStopped()
	for _, id := range s.IDs() {
		if s.Nodes[id] == nil {
			s.boot(id)
		}
	}
}

// stopGracefully drains a node, as SIGTERM does.
func (s *simulation) stopGracefully(id string) {
	n := s.Nodes[id]
	if n == nil || s.Disks[id].Hang != nil {
		return
	}
	s.note("stop %s", id)
	if err := n.Stop(context.Background()); err != nil {
		s.note("stop of %s: %v", id, err)
	}
	delete(s.Nodes, id)
	s.Disks[id].Heal()
	s.Net.Host(id + ":7401").Crash() // not the http address, whose last responses are still on their way
}
