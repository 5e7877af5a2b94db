package simulation

// In some seeds, all tables with time ranges move the old ones to cold storage, which has faults of its own.
// The models of the tables stay the same. So late rows, retention, purges, seeks, rebuilds, backups and
// recoveries all meet cold rowsets, and the usual oracles find a read that returns fewer rows.

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/cold"
	"nyala/store"
)

var simCold = flag.Bool("sim.cold", false, "give every seed cold ranges and purges, and omit most other features")

func isCold(seed uint64) bool { return *simCold || seed%13 == 4 || seed%13 == 10 }

// coldSetting has the shortest times that a definition may have.
var coldSetting = configs.Cold{After: time.Minute, To: clustertest.ColdTo, Grace: time.Minute}

// coldRanges is the state of cold storage, and of its operator.
type coldRanges struct {
	clustertest.ColdFaults
	none       bool           // the newest definition has cold: none
	requests   sync.WaitGroup // of the operator
	healed     time.Time      // when the last fault ended; zero during one
	release    func()         // ends the requests that hang
	recovered  bool           // the cluster has returned to an older catalog
	losing     bool           // an object is missing, and has not been given up yet
	orphans    []string       // the objects at that time, which it may not be able to explain
	lastCopies []string       // the objects with a direct write that the cluster has lost
	mu         struct {
		sync.Mutex
		rng     *rand.Rand           // selects the requests that fail
		arrived map[string]time.Time // when late uploads have, by path
	}
}

var coldEvents = []string{"recalled", "cold_unavailable", "restore to cold storage", "late request", "stale cold job"}

// coldStreams has a table whose late rows replace cold ones, so that compactions leave garbage.
func coldStreams() []*stream {
	return []*stream{
		streamOf(&topic{name: "events", begun: 4}, "upsert"),
		streamOf(&topic{name: "measures", repeat: true, ranged: true, begun: 2}, "upsert"),
	}
}

// prepareCold follows the preparation of all tables.
func (s *simulation) prepareCold() {
	if isCold(s.Seed) {
		s.useColdStorage()
	}
}

// prepareColdAlone replaces prepare with -sim.cold. It keeps the features that rewrite or copy cold rowsets.
func (s *simulation) prepareColdAlone() {
	s.prepareApplies()
	s.prepareErasures()
	s.prepareAlters()
	if s.Seed%4 == 0 {
		s.prepareOrders()
	}
	s.prepareBackups()
	s.useColdStorage()
}

func (s *simulation) useColdStorage() {
	s.AllowVault()
	c := &coldRanges{healed: time.Now(), release: func() {}}
	c.mu.rng, c.mu.arrived = rand.New(rand.NewPCG(s.Seed, 89)), map[string]time.Time{}
	c.Shared, c.Arrived = s.Shared, func(r clustertest.ColdRequest) {
		s.Happened("late request")
		c.mu.Lock()
		defer c.mu.Unlock()
		c.mu.arrived[clustertest.ColdTo+"/"+r.Name] = time.Now()
	}
	s.cold, s.WrapCold = c, c.Wrap
	*s.Config = s.withColdSetting(*s.Config)
	s.Happened("cold ranges")
}

// withColdSetting returns a configuration whose tables have the newest setting.
func (s *simulation) withColdSetting(c configs.Config) configs.Config {
	if s.cold == nil {
		return c
	}
	c.Tables = slices.Clone(c.Tables)
	for i, t := range c.Tables {
		if t.Range == nil {
			continue
		}
		r := *t.Range
		r.Cold = coldSetting
		if s.cold.none {
			r.Cold = configs.Cold{None: true}
		}
		c.Tables[i].Range = &r
	}
	return c
}

// useCold does something to cold storage, and something to the tablets that use it.
func (s *simulation) useCold(step int) {
	if s.cold == nil {
		return
	}
	s.claimAfterRecovery()
	s.forkHistory(step)
	switch n := s.Rand.IntN(2 * len(coldFaults)); {
	case n < len(coldFaults):
		s.breakCold(coldFaults[n])
	case n%2 == 0:
		s.healCold()
	}
	if s.online && step%4 == 3 && s.Rand.IntN(2) == 0 || s.cold.none && s.Rand.IntN(3) == 0 {
		s.switchCold()
	}
	s.askForTablets("compact")
	if step%5 == 4 {
		s.restUntilSwept()
	} else {
		s.interruptOffload()
	}
	s.readCold()
}

// coldFault decides what happens to a request.
type coldFault struct {
	name  string
	reads bool // it affects them too
	do    func(ctx context.Context, delay time.Duration) error
}

var coldFaults = []coldFault{
	{"cold storage fails", true, func(context.Context, time.Duration) error { return clustertest.ErrColdDown }},
	{"cold storage hangs", true, func(ctx context.Context, _ time.Duration) error {
		<-ctx.Done()
		return os.ErrDeadlineExceeded
	}},
	{"cold storage is slow", true, func(ctx context.Context, delay time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, delay/100)
		defer cancel()
		<-ctx.Done()
		return nil
	}},
	{"cold responses are lost", false, func(context.Context, time.Duration) error { return clustertest.ErrColdResponseLost }},
	{"cold requests are late", false, func(_ context.Context, delay time.Duration) error { return clustertest.ColdLate(delay) }},
}

// lateMax is how long a request may be under way: longer than the grace.
const lateMax = 90 * time.Second

// breakCold makes a fault hit some or all requests, of one node or of all, until the next heal.
func (s *simulation) breakCold(f coldFault) {
	c, node, share := s.cold, []string{"", "", s.anyNode()}[s.Rand.IntN(3)], []float64{0.1, 0.5, 1}[s.Rand.IntN(3)]
	s.note("%s: %.1f of the requests of %q", f.name, share, node)
	s.Happened(f.name)
	c.release()
	lasts, release := context.WithCancel(context.Background())
	c.healed, c.release = time.Time{}, release
	c.Set(func(ctx context.Context, r clustertest.ColdRequest) error {
		c.mu.Lock()
		hit, delay := c.mu.rng.Float64() < share, time.Duration(c.mu.rng.Int64N(int64(lateMax)))
		c.mu.Unlock()
		changes := r.Operation == "Commit" || r.Operation == "PutNew" || r.Operation == "Sweep"
		if !hit || node != "" && r.Node != node || !changes && !f.reads {
			return nil
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(lasts, cancel)()
		return f.do(ctx, delay)
	})
}

func (s *simulation) healCold() {
	if s.cold != nil && s.cold.healed.IsZero() {
		s.note("cold storage works")
		s.cold.Set(nil)
		s.cold.release()
		s.cold.healed = time.Now()
	}
}

// switchCold sets cold: none, or the first setting again. The rows may not have returned by then.
func (s *simulation) switchCold() {
	s.cold.none = !s.cold.none
	s.note("cold: none is %t", s.cold.none)
	s.Happened("cold: none")
	if s.newest == nil {
		s.newest = s.Config
	}
	s.submitNewest(s.anyNode(), false)
}

// askForTablets requests an action for some due tablets, each from any node, and does not wait.
func (s *simulation) askForTablets(action string) {
	rng, view := rand.New(rand.NewPCG(s.Rand.Uint64(), 0)), s.witness.newestView()
	running := slices.Sorted(maps.Keys(s.Nodes))
	if len(running) == 0 {
		return
	}
	for _, t := range view.WithoutDropped().Tablets {
		table, ok := view.TableByID(t.Table)
		if !ok || !table.IsCold(t.High, catalog.Micros(time.Now().UnixMicro())) || rng.IntN(2) == 0 {
			continue
		}
		client := s.AsAdmin(running[rng.IntN(len(running))], false)
		s.cold.requests.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if res, err := client.Do(ctx, http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/%s", t.ID, action), nil, nil); err == nil {
				res.Body.Close() // the faults may prevent it
			}
		})
	}
}

// The failpoints of a move, of a replica that executes an Offload, and of a sweep.
var (
	movePoints    = []string{cold.PointUploaded, cold.PointPermitted, cold.PointOffloaded}
	sweepPoints   = []string{cold.PointProven, cold.PointClaiming, cold.PointSwept}
	offloadPoints = []string{store.Renaming.String(), store.DirectorySynced.String(), store.ManifestAppending.String(),
		store.ManifestAppended.String(), store.ManifestSynced.String(), store.Swapped.String()}
)

// stopAt stops the node that reaches a failpoint of the jobs. It loses its power or hangs, or only the job waits
// while the cluster continues.
func (s *simulation) stopAt(point string, limit time.Duration) {
	t := &clustertest.Trap{Point: point, Survive: []float64{0, 0.5, 1}[s.Rand.IntN(3)]}
	kind, hang := s.Rand.IntN(5), time.Duration(1+s.Rand.IntN(15))*time.Second
	switch kind {
	case 0:
		t.Hang = hang
	case 1, 2:
		t.Hold = make(chan struct{})
		defer close(t.Hold)
	}
	s.note("a node will stop at %s: it hangs for %v, or the job waits: %t", point, t.Hang, t.Hold != nil)
	s.ArmTrap(t)
	switch fired := t.Await(limit); {
	case fired && kind == 1:
		s.overtake(t.FiredOn())
	case fired && kind == 2:
		s.passGrace()
	}
}

// passGrace makes a sweep due, and gives it a moment.
func (s *simulation) passGrace() {
	s.advanceClocks(coldSetting.Grace)
	time.Sleep(5 * time.Second)
}

// overtake cuts off a node that waits at a failpoint. The others elect new leaders, get late rows, and
// rewrite and move files. The node then continues with its stale decision.
func (s *simulation) overtake(id string) {
	s.note("%s is overtaken", id)
	s.Happened("stale cold job")
	s.Isolate(id, true)
	defer s.Isolate(id, false)
	for _, action := range []string{"compact", "offload"} {
		s.produceLate()
		time.Sleep(8 * time.Second)
		s.askForTablets(action)
	}
	time.Sleep(4 * time.Second)
}

// produceLate produces a few records for the tables with ranges.
func (s *simulation) produceLate() {
	for _, st := range s.streams {
		if st.ranged {
			s.put(s.producer(), st.topic, 40, true)
		}
	}
}

// interruptOffload runs nyala tablet offload, and in half of the steps stops a node in the middle of it.
func (s *simulation) interruptOffload() {
	s.askForTablets("offload")
	point := offloadPoints[s.Rand.IntN(len(offloadPoints))]
	switch s.Rand.IntN(6) {
	case 0, 1:
		s.stopAt(movePoints[s.Rand.IntN(len(movePoints))], 5*time.Second)
	case 2:
		t := &clustertest.Trap{Point: point, Survive: []float64{0, 0.5, 1}[s.Rand.IntN(3)]}
		if s.armAfterPermit(t, 5*time.Second) {
			s.note("power will be cut at %s", point)
			t.Await(time.Second)
		}
	}
}

// armAfterPermit sets a trap when an Offload is about to be proposed, and reports whether one was. The next
// failpoints of the store are then its own, unless another tablet flushes at that moment.
func (s *simulation) armAfterPermit(t *clustertest.Trap, limit time.Duration) bool {
	permit := &clustertest.Trap{Point: cold.PointPermitted, Hold: make(chan struct{})}
	defer close(permit.Hold)
	s.ArmTrap(permit)
	if !permit.Await(limit) {
		return false
	}
	s.ArmTrap(t)
	return true
}

// restUntilSwept lets the tablets sleep and the grace pass, and stops the node that then sweeps. In
// half of the steps, the files were rewritten without one of the nodes, which still needs the old objects.
func (s *simulation) restUntilSwept() {
	id := s.anyNode()
	if s.Rand.IntN(2) == 0 {
		s.rewriteWithout(id)
	}
	time.Sleep(s.SleepAfter + 5*time.Second)
	s.advanceClocks(coldSetting.Grace)
	s.stopAt(sweepPoints[s.Rand.IntN(len(sweepPoints))], 15*time.Second)
}

// rewriteWithout crashes a node, and then replaces cold rowsets.
func (s *simulation) rewriteWithout(id string) {
	s.crash(id)
	s.produceLate()
	time.Sleep(8 * time.Second) // the others elect their leaders
	s.askForTablets("compact")
}

// advanceClocks lets time pass for the grace. A minute of an idle cluster would cost a second of CPU.
func (s *simulation) advanceClocks(by time.Duration) {
	s.note("all clocks advance by %v", by)
	for _, id := range s.IDs() {
		s.Clocks[id].Set(time.Until(s.Clocks[id].Now())+by, 0)
	}
}

// finishCold waits for the operator's requests, and for the rows of a table with cold: none.
func (s *simulation) finishCold() {
	if s.cold == nil {
		return
	}
	s.cold.requests.Wait()
	s.claimAfterRecovery()
	s.await(time.Now().Add(2*endLimit), func() error {
		view := s.Nodes["n1"].Catalog.Snapshot()
		for _, t := range view.Tables {
			if left := slices.DeleteFunc(view.Offloaded(t), view.IsDropped); t.Recalls() && len(left) > 0 {
				return fmt.Errorf("tablet %d of %s does not return", left[0].ID, t.Name)
			}
		}
		return nil
	})
	if s.cold.none {
		s.Happened("recalled")
	}
}

// awaitCold waits for the goroutines of a seed that ends.
func (s *simulation) awaitCold() {
	if s.cold != nil {
		s.cold.requests.Wait()
		s.cold.AwaitLate()
	}
}

// coldTo returns the value of restore --cold-to.
func (s *simulation) coldTo() string {
	if s.cold == nil || s.Seed/4%2 == 0 {
		return ""
	}
	s.Happened("restore to cold storage")
	return clustertest.ColdTo
}
