package simulation

// Shrinks the storage engine, and checks that it catches up after the faults.

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/node"
	"nyala/store/schema"
)

// shrinkStorage gives most seeds files of a few hundred rows, and a cache and a budget to match.
func (s *simulation) shrinkStorage() {
	scale := []int64{0, 8 << 10, 16 << 10, 64 << 10}[rand.New(rand.NewPCG(s.Seed, 60)).IntN(4)]
	s.Flush.File, s.Flush.Keys, s.Flush.Memory = scale, 16*scale, 512*scale
}

// storageEvents finds events in the lines of the nodes' logs.
type storageEvents struct{ s *simulation }

func (e storageEvents) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("rowsets compacted")) && bytes.Count(line, []byte(" parquet ")) > 1 {
		e.s.Happened("split compaction")
	}
	return len(line), nil
}

// checkStorageProgress waits until no node has a storageDebt.
func (s *simulation) checkStorageProgress() {
	s.T.Helper()
	end := time.Now().Add(10 * time.Minute)
	for _, id := range s.IDs() {
		for err := storageDebt(s.Nodes[id]); err != nil; err = storageDebt(s.Nodes[id]) {
			if time.Now().After(end) {
				s.T.Fatalf("storage of %s makes no progress: %v", id, err)
			}
			time.Sleep(time.Second)
		}
	}
}

// storageDebt returns an error if a node exceeds its memory, or an awake tablet has many files over a
// key, or many dead rows despite the shortest history.
func storageDebt(n *node.Node) error {
	budget, view := n.Tablets.Budget(), n.System.Catalog.Snapshot()
	u := budget.Usage() // without Lent, whose limit follows node.memory and is not shrunk
	if used := u.Rows + u.Resident + u.Acquired + u.Compacting + budget.Cache().Bytes; used > budget.Limit() {
		return fmt.Errorf("it uses %d of %d bytes: %+v", used, budget.Limit(), u)
	}
	for _, r := range n.Replicas.All() {
		st := r.Tablet.Brief()
		if st.Height > 14 || st.Behind != "" {
			return fmt.Errorf("compaction is behind: %+v", st)
		}
		tablet, ok := view.Tablet(catalog.TabletID(st.ID))
		if !ok {
			continue
		}
		if table, ok := view.TableByID(tablet.Table); ok && table.History <= schema.HistoryMin && 3*st.DeadBytes > st.FilesSize {
			return fmt.Errorf("dead rows are not reclaimed: %+v", st)
		}
	}
	return nil
}
