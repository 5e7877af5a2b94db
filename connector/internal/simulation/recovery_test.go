package simulation

import (
	"context"
	"net/http"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// loseQuorum cuts a node off while the others acknowledge records, direct writes and replays. Then
// a quorum of the replicas loses its disks, and the operator runs `nyala unsafe recover`. Kafka
// still has the records, so all oracles hold afterwards, except those for monotonicity.
func (s *simulation) loseQuorum(left string) {
	if s.wiped || s.old() || s.healing || !s.healthyAgain() {
		return
	}
	s.finishSettings()
	if s.replaying != nil {
		s.replaying.wg.Wait()
	}
	s.awaitTruth() // no settings change is pending, and the node has everything that snapshots have seen
	if s.orders != nil {
		s.awaitOrders()
	}
	s.checkErasures() // a recovery may lose a delete
	if s.seeks != nil {
		s.awaitSeekCaughtUp()
	}
	if !s.soon(func() bool { return s.Nodes[left].Catalog.Snapshot().Format == catalog.NewestFormat }) || !s.healthyAgain() {
		return
	}
	others := slices.DeleteFunc(s.IDs(), func(id string) bool { return id == left })
	s.Rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	lost := others[:s.Config.Cluster.Replicas/2+1]
	s.note("%s is cut off, and then %v are lost", left, lost)
	s.wiped = true
	time.Sleep(2 * time.Second)
	s.Isolate(left, true)
	time.Sleep(8 * time.Second) // the others elect their leaders
	s.produceSome()
	if s.seeks != nil {
		s.produceForSeek()
	}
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
	if s.wouldLoseTablet(left, lost) {
		s.note("the nodes stay, because no replica of a new tablet would be left")
		s.Isolate(left, false)
		return
	}
	for _, id := range lost {
		s.Kill(id, 0)
		s.Disks[id] = clustertest.NewDisk(vfs.NewMem())
	}
	s.witness.forgetHistory(lost)
	s.Isolate(left, false)
	time.Sleep(5 * time.Second)
	s.await(time.Now().Add(endLimit), func() error {
		_, err := s.Recovery(left, http.MethodPost, lost...)
		return err
	})
	s.Happened("recovered")
	clear(s.marks)
	clear(s.ledgers)
	s.moments.forget() // the history at those moments is lost
	if doubtful != nil {
		doubtful.before = -1 // the runbook says to send it again
	}
	s.healAll()
	s.await(time.Now().Add(endLimit), func() error {
		ctx, cancel := context.WithTimeout(context.Background(), readLimit)
		defer cancel()
		_, err := s.Nodes["n1"].Reader.Node.Barrier(ctx, 0)
		return err
	})
	s.awaitTruth()
}

// wouldLoseTablet reports whether a tablet was created while left was cut off, on that node and the
// lost ones. If another node still knows it, a recovery can only report it as lost.
func (s *simulation) wouldLoseTablet(left string, lost []string) bool {
	known := s.Nodes[left].Catalog.Snapshot().NextTablet
	survives := func(r catalog.Replica) bool { return r.Node != left && !slices.Contains(lost, r.Node) }
	return len(s.IDs()) > len(lost)+1 && slices.ContainsFunc(s.Nodes[lost[0]].Catalog.Snapshot().Tablets, func(t *catalog.Tablet) bool {
		return t.ID >= known && !slices.ContainsFunc(t.Replicas, survives)
	})
}

// forgetHistory is called for a recovery, after which logs diverge from where the surviving
// replicas were.
func (w *witness) forgetHistory(lost []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.mu.manifests)
	for _, id := range lost {
		delete(w.mu.nodes, id)
	}
}
