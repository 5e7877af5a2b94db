package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// loseQuorum cuts a node off while the others acknowledge records, direct writes and replays. Then
// a quorum of the replicas loses its disks, and the operator runs `nyala unsafe recover`. Kafka
// still has the records, so all oracles hold afterwards, except those for monotonicity.
func (s *simulation) loseQuorum(left string) {
	if !s.prepareLoss(left) {
		return
	}
	others := slices.DeleteFunc(s.IDs(), func(id string) bool { return id == left })
	rand.New(rand.NewPCG(s.Seed, 61)).Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	lost := others[:s.Config.Cluster.Replicas/2+1]
	s.note("%s is cut off, and then %v are lost", left, lost)
	s.wiped = true
	time.Sleep(2 * time.Second)
	s.Isolate(left, true)
	time.Sleep(8 * time.Second) // the others elect their leaders
	s.produceSome()
	for _, m := range s.produceCounters() {
		m.reread = len(s.IDs()) > 3 // a node that was not cut off survives, and may have its dead letter
	}
	if s.seeks != nil {
		s.produceForSeek()
	}
	written := s.latestTime(others)
	var doubtful *directWrite
	if s.orders != nil {
		s.changeOrders(10)
		doubtful = s.writeOrders(0, 1)
	}
	if s.replaying != nil && len(s.IDs()) == 3 { // with more nodes a row could outlive its claim, which the oracle forbids
		s.replayFrom(lost[0])
		s.replaying.wg.Wait()
	}
	time.Sleep(3 * time.Second)
	s.checkWrongSide(left, others)
	report := s.recoverWithout(lost, left)
	if len(s.IDs()) == 3 { // otherwise a node that was not cut off may have the write
		s.WantTimesBefore(report, written, "table "+ordersTable, "the catalog")
	}
	if s.lostRows {
		return
	}
	if doubtful != nil {
		doubtful.before = -1 // the runbook says to send it again
	}
	s.continueAfterLoss()
}

// latestTime returns the latest time of day or timestamp of some nodes, whose clocks may be wrong.
func (s *simulation) latestTime(nodes []string) time.Time {
	var latest int64
	for _, id := range nodes {
		now, timestamp := s.Nodes[id].Clocks.Read()
		latest = max(latest, now, timestamp)
	}
	return time.UnixMicro(latest)
}

// prepareLoss ends the work whose models cannot follow a loss of history. It reports whether the seed can have one
// now. The node left must keep its disk.
func (s *simulation) prepareLoss(left string) bool {
	if s.wiped || s.healing || !s.healthyAgain() {
		return false
	}
	s.finishIncrements() // a recovery cancels their sources
	s.finishSettings()
	if s.replaying != nil {
		s.replaying.wg.Wait()
	}
	s.awaitTruth() // no settings change is pending, and the node has everything that snapshots have seen
	if s.orders != nil {
		s.awaitOrders()
	}
	s.readHistory()   // the moments are forgotten below
	s.checkErasures() // a recovery may lose a delete
	if s.seeks != nil {
		s.awaitSeekCaughtUp()
	}
	return s.soon(func() bool { return s.Nodes[left].Catalog.Snapshot().Format == catalog.NewestFormat }) && s.healthyAgain()
}

// continueAfterLoss forgets what was seen of the lost history, and waits until Kafka has been read again.
func (s *simulation) continueAfterLoss() {
	clear(s.marks)
	clear(s.ledgers)
	s.moments.forget() // the history at those moments is lost
	s.healAll()
	s.await(time.Now().Add(endLimit), func() error {
		ctx, cancel := context.WithTimeout(context.Background(), readLimit)
		defer cancel()
		_, err := s.Nodes["n1"].Reader.Node.Barrier(ctx, 0)
		return err
	})
	s.awaitTruth()
}

// checkWrongSide plans a recovery on the node that is only cut off. It must be rejected, or else say
// that it could not check.
func (s *simulation) checkWrongSide(left string, others []string) {
	w := s.Request(left, http.MethodGet, "/api/v1/recovery?lost="+strings.Join(others, ","))
	if w.Code == http.StatusOK && !strings.Contains(w.Body.String(), `"unchecked"`) {
		s.T.Fatalf("%s would recover without %v, which are running: %s", left, others, w.Body)
	}
}

// recoverWithout destroys the lost nodes, and recovers through left, which is cut off until then. In
// half of the seeds, it is also down for a while, as after a power cut. Like an operator, it turns to
// another node if the answer says so.
func (s *simulation) recoverWithout(lost []string, left string) (report api.Recovery) {
	before := s.Nodes[left].Catalog.Snapshot()
	for _, id := range lost {
		s.Kill(id, 0)
		s.Disks[id] = clustertest.NewDisk(vfs.NewMem())
	}
	s.witness.forgetHistory(lost)
	s.Isolate(left, false)
	if s.Seed%2 == 1 {
		s.Kill(left, 1)
		time.Sleep(20 * time.Second)
		s.Start(left)
	}
	time.Sleep(5 * time.Second)

	began, asked := time.Now(), left
	s.await(began.Add(endLimit), func() (err error) {
		if time.Since(began) > groupTimeout {
			if err := s.expireMembers(lost); err != nil {
				return err
			}
		}
		report, err = s.Recovery(asked, http.MethodPost, lost...)
		if advice := askAnotherNode.FindStringSubmatch(fmt.Sprint(err)); advice != nil {
			asked = advice[1]
			s.note("the recovery is run again on %s", asked)
		}
		return err
	})

	s.Happened("recovered")
	s.noteColdRecovery()
	s.checkLosses(report, asked, lost, before)
	return report
}

// askAnotherNode matches the rejection of a recovery whose node has missed the creation of a lost tablet.
var askAnotherNode = regexp.MustCompile(`this report lacks.*run the command on (\w+)`)

// checkLosses checks the tablets that a recovery reports without a replica. Each must have been created
// while its survivor was cut off, or have had no other node. It must be replaced, and its table must record
// any gap that the report announces. The other oracles find a loss that is not reported.
func (s *simulation) checkLosses(report api.Recovery, asked string, lost []string, before *catalog.Snapshot) {
	view := s.Nodes[asked].Catalog.Snapshot()
	incomplete := slices.ContainsFunc(report.Tablets, func(t api.LostTablet) bool { return t.Table == ordersTable && !t.Whole })
	if incomplete && slices.Contains(s.Events(), "put") && !strings.Contains(fmt.Sprint(report.Losses), "direct writes") {
		s.T.Fatalf("got the losses %q, want the puts of table %s", report.Losses, ordersTable)
	}

	survives := func(r catalog.Replica) bool { return r.Voter && !slices.Contains(lost, r.Node) }
	for _, t := range report.Tablets {
		number, _ := strconv.ParseUint(t.ID, 10, 64)
		id := catalog.TabletID(number)
		if now, exists := view.Tablet(id); t.Node != "" || catalog.IsHidden(t.Table) || (exists && view.IsDropped(now)) {
			continue
		}
		if old, known := before.Tablet(id); !t.Replaced || (known && slices.ContainsFunc(old.Replicas, survives)) {
			s.T.Fatalf("tablet %+v is reported as lost, but is not replaced, or has a replica: %q", t, report.Losses)
		}
		s.Happened("lost tablet")
		if !t.Gap {
			continue
		}

		table, _ := view.Table(t.Table)
		hasGap := func(reordered bool, warning string) bool {
			isRecorded := view.IsBeingReplaced(id) ||
				slices.ContainsFunc(table.Losses, func(l catalog.Loss) bool { return l.Tablet == id && l.Reordered == reordered })
			return isRecorded && strings.Contains(fmt.Sprint(report.Losses), "table "+t.Table+warning)
		}

		// The order of partitions loses no row, so the other oracles still apply.
		if hasGap(false, " may lose rows") {
			s.lostRows = true
		} else if !hasGap(true, " may get the values of older records") {
			s.T.Fatalf("got the losses %q and %+v, want a gap of tablet %d", report.Losses, table.Losses, id)
		}
	}
}

// TestLostTabletIsReported forces what few seeds reach: a tablet is created while the only surviving
// node of its replicas is cut off.
func TestLostTabletIsReported(t *testing.T) {
	if testing.Short() {
		t.Skip("runs five nodes")
	}
	synctest.Test(t, func(t *testing.T) {
		s := newSimulationOf(t, 4, 5, 3)
		defer s.end()
		s.StartAll()
		s.AwaitHealthy("n1")
		s.Isolate("n5", true)
		like, _ := s.Nodes["n1"].Catalog.Snapshot().Table(s.streams[0].table)
		spec := catalog.TableSpec{Name: "late", Schema: new(*like.Schema), Replicas: 3}
		spec.Schema.Range, spec.Schema.Buckets = nil, 5
		view, err := s.Nodes["n1"].System.Commit(t.Context(), catalog.CreateTable{Spec: spec.WithDefaults()})
		s.Must(err)
		own := view.ReplicasOn(s.Nodes["n5"].Member())
		var lost []string
		for _, r := range own[len(own)-1].Replicas {
			if r.Node != "n5" {
				lost = append(lost, r.Node)
			}
		}
		time.Sleep(8 * time.Second)
		s.recoverWithout(lost, "n5")
		s.lostRows = true // the models lack the table
		if !slices.Contains(s.Events(), "lost tablet") {
			t.Fatal("no tablet was lost")
		}
	})
}

// forgetHistory is called for a recovery, after which logs diverge from where the surviving
// replicas were.
func (w *witness) forgetHistory(lost []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.mu.manifests)
	w.mu.view = nil
	for _, id := range lost {
		delete(w.mu.nodes, id)
	}
}
