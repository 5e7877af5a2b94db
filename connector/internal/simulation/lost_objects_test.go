package simulation

// Objects that cold storage loses, and an operator who gives them up during other faults.

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	destination "nyala/connector/export/place"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/parquetout"
	"nyala/connector/read"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

// TestLostObjectSimulation removes one object after another, and runs nyala unsafe drop-rowset while late rows
// arrive and nodes fail. A replica may have the lost rows in its cache, or wait for them. The table must lose
// exactly the rows whose newest version was in that rowset, on all replicas.
func TestLostObjectSimulation(t *testing.T) {
	if testing.Short() {
		t.Skip("a seed takes seconds")
	}
	runSeeds(t, lostObjectSeeds, simulateLostObjects)
}

const lostObjectSteps = 3

// dropFaults are the faults that can separate the steps of a drop, or the replicas that take them.
var dropFaults = []string{"crash", "all crash", "stop", "isolate", "leaders move", "one message lost"}

func simulateLostObjects(t *testing.T, seed uint64) {
	measures := streamOf(&topic{name: "measures", repeat: true, ranged: true, tame: true, begun: 2}, "upsert")
	s := newSimulationFor(t, seed, 3, 3, []*stream{measures})
	defer s.end()
	s.useColdStorage()
	s.faults = slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !slices.Contains(dropFaults, f.name) })

	// A replica that waits starts again without the rowset. It then differs from one that had the rows in its cache.
	s.witness.excused = []string{"was given up", "replica differs from the leader"}
	s.StartAll()

	for step := range lostObjectSteps {
		s.phase(step, 0)
		s.put(s.producer(), measures.topic, 300, true)
		s.awaitTruth()
		s.phase(step, 1)
		s.loseRowSet(measures)
		s.awaitTruth()
		s.compareReplicas()
		s.checkSeen()
	}

	s.finishCold()
	s.checkColdGarbage()
	s.renewClients()
	s.StopAll()
}

// loseRowSet removes one of the two objects of a rowset, and gives it up. It takes the lost rows from the model.
func (s *simulation) loseRowSet(st *stream) {
	files := s.drawColdRowSet(st.table)
	stored := s.recordsIn(st.table, files[0].Location)
	lost := files[s.Rand.IntN(len(files))].Location

	// Late rows bring the old ones into the caches, except on a node that cannot read the object.
	if s.Rand.IntN(2) == 0 {
		blind := s.anyNode()
		s.cold.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			if r.Node == blind && path.Base(r.Name) == path.Base(lost) {
				return clustertest.ErrColdDown
			}
			return nil
		})
	}
	if s.Rand.IntN(3) > 0 {
		s.produceLate()
		s.pause(2 * time.Second)
	}
	s.note("cold storage loses %s", lost)
	s.cold.losing = true
	s.Must(s.Shared.Remove(lost))
	s.cold.Set(nil)

	for range 3 {
		s.produceLate()
		s.disturb()
		if s.Rand.IntN(3) == 0 {
			s.crashAtPoint(s.anyNode())
		}
		s.requestDrop(lost)
		s.pause(8 * time.Second)
		s.tendStopped()
	}
	s.healAll()
	time.Sleep(2 * time.Second)
	s.healAll()

	if s.finishDrop(st.table, lost) {
		s.Happened("dropped rowset")
		st.forget(stored)
	}
	s.cold.losing = false
}

// drawColdRowSet returns the Parquet file and the key file of a rowset that all replicas list.
func (s *simulation) drawColdRowSet(table string) []store.ColdFile {
	var tablets []*catalog.Tablet
	s.await(time.Now().Add(endLimit), func() error {
		tablets = s.ColdTablets("n1", table)
		if len(tablets) > 0 {
			return nil
		}
		s.askForTablets("offload")
		return fmt.Errorf("no tablet of %s is cold", table)
	})

	id := tablets[s.Rand.IntN(len(tablets))].ID
	files := s.ColdFilesOf("n1", id)
	first := 2 * s.Rand.IntN(len(files)/2)
	return files[first : first+2]
}

// recordsIn returns the records whose rows are in a Parquet object, including the rows that have been replaced.
func (s *simulation) recordsIn(table, object string) map[place]bool {
	known, _ := s.Nodes["n1"].Catalog.Snapshot().Table(table)
	var columns []schema.Column
	for _, name := range []string{"kafka_partition", "kafka_offset"} {
		columns = append(columns, known.Schema.Columns[known.Schema.Position(name)])
	}
	from, err := destination.Open(path.Dir(object), destination.Options{FS: s.Shared})
	s.Must(err)
	defer from.Close()
	in, err := parquetout.Read(s.T.Context(), from, path.Base(object), columns)
	s.Must(err)
	defer in.Close()

	stored := map[place]bool{}
	s.Must(read.Each(in, func(b *batch.Batch) error {
		for i := range b.Rows {
			stored[place{int32(b.Columns[0].Int(i)), b.Columns[1].Int(i)}] = true
		}
		return nil
	}))
	return stored
}

// postDrop is the request of nyala unsafe drop-rowset.
func postDrop(client *api.Client, object string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	res, err := client.Do(ctx, http.MethodPost, "/api/v1/cold/drop-rowset", url.Values{"object": {object}}, nil)
	if err != nil {
		return err
	}
	return res.Body.Close()
}

// requestDrop does not wait for the response, which the faults may prevent.
func (s *simulation) requestDrop(object string) {
	id := s.anyNode()
	if s.Nodes[id] != nil {
		client := s.AsAdmin(id, false)
		s.cold.requests.Go(func() { _ = postDrop(client, object) })
	}
}

// finishDrop repeats the request until the cluster needs the object no more, and reports whether it was given up.
// Otherwise a compaction has saved its rows from a cache.
func (s *simulation) finishDrop(table, object string) bool {
	s.cold.requests.Wait()
	var view *catalog.Snapshot
	s.await(time.Now().Add(endLimit), func() error {
		response := postDrop(s.AsAdmin("n1", false), object)
		view = s.witness.newestView()
		if known, _ := view.ColdStore(clustertest.ColdTo); len(known.Lost) > 0 {
			return fmt.Errorf("the catalog has the lost objects %v, and the request has returned %v", known.Lost, response)
		}
		_, err := s.CheckColdObjects(view)
		return err
	})

	known, _ := view.Table(table)
	_, isGivenUp := known.LossOf(object)
	return isGivenUp
}

// forget removes the keys whose newest record is among some lost ones.
func (t *topic) forget(lost map[place]bool) {
	maps.DeleteFunc(t.keys, func(_ int64, history []record) bool { return lost[history[len(history)-1].place] })
	maps.DeleteFunc(t.odd, func(at place, _ record) bool { return lost[at] })
}
