package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// TestHungDisk has a disk that hangs permanently. The node fails, others take over, and Close
// returns even though the disk does not, also when a flush or its copy hangs there.
func TestHungDisk(t *testing.T) {
	for _, flushing := range []bool{false, true} {
		t.Run(fmt.Sprintf("flushing=%v", flushing), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testHungDisk(t, flushing) })
		})
	}
}

func testHungDisk(t *testing.T, flushing bool) {
	c := clustertest.New(t, 3, 3, 1)
	c.StartAll()
	c.Produce(0, 500)
	c.Await("n1", 500)
	c.AwaitHealthy("n1")
	d := c.Disks["n2"]
	d.Hang = make(chan struct{})
	if flushing {
		d.Add(vfs.Rule{Op: vfs.OpSync, Path: "*.parquet", Hang: d.Hang})
		for _, tb := range c.Nodes["n1"].Tablets.Tablets() {
			if c.Nodes["n2"].Replicas.IsLeader(tb.Spec().ID) { // its flush would never finish
				continue
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			if err := c.Nodes["n1"].Tablets.Flush(ctx, tb.Spec().ID); err != nil && !c.Nodes["n2"].Replicas.IsLeader(tb.Spec().ID) {
				t.Fatal(err)
			}
			cancel()
		}
		time.Sleep(time.Second)
	}
	d.Add(vfs.Rule{Op: vfs.OpSync, Hang: d.Hang})
	c.Produce(500, 1000)
	select {
	case <-c.Nodes["n2"].Done():
	case <-time.After(time.Minute):
		t.Error("the node did not fail")
	}
	closed := make(chan struct{})
	go func() {
		err := c.Nodes["n2"].Close()
		if flushing && (err == nil || !strings.Contains(err.Error(), "the disk hangs")) {
			t.Errorf("closing: %v", err)
		}
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(time.Minute):
		t.Error("closing did not end")
	}
	c.Await("n1", 1000)
	old := c.Disks["n2"]
	c.Disks["n2"] = clustertest.NewDisk(old.Crash(c.Rand, 0.5))
	old.Release()
	<-closed
	c.Net.Host("n2:7401").Crash()
	c.Net.Host("n2:7481").Crash()
	c.Start("n2")
	c.Await("n2", 1000)
	c.AwaitHealthy("n1")
	c.StopAll()
}

// TestTopicRecreated deletes a topic and recreates it under the same name, which the status
// reports.
func TestTopicRecreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.AwaitHealthy("n1")
		if err := c.Broker.DeleteTopic("app"); err != nil {
			t.Fatal(err)
		}
		if err := c.Broker.CreateTopic("app", 4, nil); err != nil {
			t.Fatal(err)
		}
		named := false
		for range 600 {
			s := c.Nodes["n3"].Cluster.Status(context.Background())
			named = !s.Healthy && len(s.Connectors) == 1 && s.Connectors[0].State == "failed"
			for _, p := range s.Connectors[0].Partitions {
				named = named && p.State == "topic_recreated"
			}
			if named && slices.ContainsFunc(s.Reasons, func(r string) bool { return strings.Contains(r, "topic app") }) {
				break
			}
			named = false
			time.Sleep(100 * time.Millisecond)
		}
		if !named {
			s := c.Nodes["n3"].Cluster.Status(context.Background())
			t.Errorf("status: %v %+v", s.Reasons, s.Connectors)
		}
		c.StopAll()
	})
}

// TestWipedNode wipes a node's disk. It returns as a new incarnation and gets all its replicas
// back, and the old incarnation is removed everywhere.
func TestWipedNode(t *testing.T) {
	for _, id := range []string{"n1", "n3"} { // the one that creates clusters, and another
		t.Run(id, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulation(t, 1)
				defer s.end()
				s.faults = nil
				s.StartAll()
				s.produceSome()
				s.awaitTruth()
				s.awaitCalm("n2")
				old := s.Nodes[id].Identity.Incarnation
				s.wipe(id)
				if s.Nodes[id].Identity.Incarnation == old {
					t.Fatal("the wiped node has its old incarnation")
				}
				s.produceSome()
				s.awaitTruth()
				s.compareReplicas()
				s.renewClients()
				s.StopAll()
			})
		})
	}
}
