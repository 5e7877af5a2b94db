package control_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/clustertest"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

const oldDays = 8

// movers is a cluster whose table events has a sleeping tablet with one row for each of oldDays.
type movers struct {
	*clustertest.Cluster
	times []int64 // of those rows
	rows  int
}

func newMovers(t *testing.T, nodes, replicas int) *movers {
	c := clustertest.NewOf(t, nodes, replicas, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092),
		kfake.SeedTopics(1, "app"))
	c.SleepAfter, c.Config.Cluster.RepairAfter = 3*time.Second, 30*time.Second
	c.StartAll()
	c.AwaitFormat("n1")
	m := &movers{Cluster: c, times: c.ProduceOldDays(oldDays), rows: oldDays}
	c.Await("n1", m.rows)
	m.awaitRest()
	c.AwaitHealthy("n1")
	return m
}

func (m *movers) view() *catalog.Snapshot { return m.Nodes["n1"].Catalog.Snapshot() }

// old lists the tablets of the old days.
func (m *movers) old() (tablets []*catalog.Tablet) {
	view := m.view()
	table, _ := view.Table("events")
	for _, p := range table.Partitions[:oldDays] {
		tablet, _ := view.Tablet(p.Tablets[0])
		tablets = append(tablets, tablet)
	}
	return tablets
}

func (m *movers) wakes() (sum uint32) {
	for _, tablet := range m.old() {
		sum += tablet.Wakes
	}
	return sum
}

// awaitRest waits until nothing moves, and the old tablets sleep with stopped groups.
func (m *movers) awaitRest() {
	m.T.Helper()
	m.AwaitThat("the old tablets rest", func() bool {
		for _, tablet := range m.old() {
			for _, n := range m.Nodes {
				if tablet.Asleep == nil || n.Replicas.Get(tablet.ID) != nil {
					return false
				}
			}
		}
		return m.Nodes["n1"].Cluster.Status(m.T.Context()).Healing.Changing == 0
	})
}

// wantEmptyLogs checks that no old tablet pins a segment. After a crash one may, until the log is renewed.
func (m *movers) wantEmptyLogs() {
	m.T.Helper()
	for _, tablet := range m.old() {
		for id, n := range m.Nodes {
			if bytes := n.Raft.Bytes(raftlog.GroupID(tablet.ID), 0); bytes > 0 {
				m.T.Errorf("the log of %s has %d bytes of tablet %d", id, bytes, tablet.ID)
			}
		}
	}
}

func (m *movers) request(path string) {
	m.T.Helper()
	_, err := m.NodeRequest(http.MethodPost, path)
	m.Must(err)
}

func (m *movers) awaitWithout(node string) {
	m.T.Helper()
	m.AwaitPlaced("n1", func(loads map[string]int) bool { return loads[node] == 0 })
	m.awaitRest()
}

// holdCopy drains a node, and holds the first that has received files for five seconds. It returns that one.
func (m *movers) holdCopy(drained string) string {
	m.T.Helper()
	trap := &clustertest.Trap{Point: replicas.FilesCopied.String(), Hold: make(chan struct{})}
	m.ArmTrap(trap)
	m.request(drained + "/drain")
	if !trap.Await(time.Minute) {
		m.T.Fatal("no files were copied")
	}
	time.AfterFunc(5*time.Second, func() { close(trap.Hold) })
	return trap.FiredOn()
}

// wantFiles checks that each replica of an old tablet has its rows in its own files.
func (m *movers) wantFiles() {
	m.T.Helper()
	for _, tablet := range m.old() {
		for _, r := range tablet.Replicas {
			files, err := m.Nodes[r.Node].Replicas.Asleep(tablet.ID)
			if err != nil || files == nil || files.Brief().Rows != tablet.Asleep.Rows {
				m.T.Fatalf("tablet %d on %s lacks its %d rows: %v", tablet.ID, r.Node, tablet.Asleep.Rows, err)
			}
		}
	}
}

// writeLate writes a row to each old tablet.
func (m *movers) writeLate() {
	m.T.Helper()
	for i := range m.times {
		m.times[i]++
	}
	m.ProduceAt(m.times...)
	m.rows += oldDays
	m.Await("n1", m.rows)
}

// wantWoken wakes the old tablets, and checks that their groups have the catalog's members.
func (m *movers) wantWoken() {
	m.T.Helper()
	m.writeLate()
	m.AwaitThat("the groups have the catalog's members", func() bool {
		for _, tablet := range m.old() {
			for _, r := range tablet.Replicas {
				if n := m.Nodes[r.Node]; n != nil && !hasMembers(n.Replicas.Group(tablet.ID), tablet) {
					return false
				}
			}
		}
		return true
	})
}

func hasMembers(g *raftlog.Group, tablet *catalog.Tablet) bool {
	return g != nil && len(g.Members()) == len(tablet.Replicas) && !slices.ContainsFunc(g.Members(), func(m raftlog.Member) bool {
		r, _ := tablet.Replica(catalog.Member{Node: m.Node, Incarnation: m.Incarnation})
		return !r.Voter || !m.Voter
	})
}

// TestSleepingTabletsMoveWithoutWaking drains one node after another, so that tablets lose a quorum of the
// members with which they fell asleep. They then wake without a third.
func TestSleepingTabletsMoveWithoutWaking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 5, 3)
		defer m.StopAll()
		wakes := m.wakes()
		for _, node := range []string{"n5", "n4"} {
			m.request(node + "/drain")
			m.awaitWithout(node)
		}
		m.wantFiles()
		m.wantEmptyLogs()
		if got := m.wakes(); got != wakes {
			t.Errorf("the moves woke %d tablets", got-wakes)
		}

		m.Kill("n3", 0)
		m.wantWoken()
	})
}

// TestOnlyReplicaMovesAsleep: the new replica has to take over the leadership before the old one can leave.
func TestOnlyReplicaMovesAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 3, 1)
		defer m.StopAll()
		wakes := m.wakes()
		m.request("n3/drain")
		m.AwaitThat("n3 has only the catalog", func() bool { return len(m.view().ReplicasOn(m.Nodes["n3"].Member())) <= 1 })
		m.awaitRest()
		m.wantFiles()
		m.wantEmptyLogs()
		if got := m.wakes(); got != wakes {
			t.Errorf("the moves woke %d tablets", got-wakes)
		}
		m.wantWoken()
	})
}

// TestPlannedMoveIsHealthy: all tablets keep their three replicas, and the status shows the progress.
func TestPlannedMoveIsHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 4, 3)
		defer m.StopAll()
		m.request("n4/drain")
		notes := map[string]bool{}
		wasElecting := false
		drained := m.Nodes["n4"].Member()
		for deadline := time.Now().Add(time.Minute); len(m.view().ReplicasOn(drained)) > 0; time.Sleep(50 * time.Millisecond) {
			s := m.Nodes["n1"].Cluster.Status(t.Context())

			// The drained node also leaves its consumer group, whose lag is unknown while it rebalances.
			reasons := slices.DeleteFunc(s.Reasons, func(reason string) bool { return strings.Contains(reason, "its lag is unknown") })

			// A sample may fall between two leaders, but the next one must not.
			isOther := func(reason string) bool { return !strings.Contains(reason, "has no leader") }
			isElecting := len(reasons) > 0 && !slices.ContainsFunc(reasons, isOther)
			isFaulty := len(reasons) > 0 && (!isElecting || wasElecting)
			wasElecting = isElecting
			if isFaulty || s.UnderReplicated > 0 || s.CanLose.Nodes != 1 || time.Now().After(deadline) {
				t.Fatalf("got %q, %d under-replicated tablets, and %+v", reasons, s.UnderReplicated, s.CanLose)
			}
			if under, _ := m.view().ReplicaTotals(); under > 0 {
				t.Fatalf("the metric counts %d under-replicated tablets", under)
			}
			for _, note := range s.Warnings {
				notes[note] = true
			}
		}
		if text := fmt.Sprint(slices.Collect(maps.Keys(notes))); !strings.Contains(text, "are moving") {
			t.Errorf("got the notes %s, want the progress", text)
		}
	})
}

// TestNewReplicaWaitsForItsFiles: until the catalog knows of its files, it neither votes nor serves reads, and
// the old replica stays.
func TestNewReplicaWaitsForItsFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 4, 3)
		defer m.StopAll()
		n := m.Nodes[m.holdCopy("n4")]
		time.Sleep(4 * time.Second)

		held := 0
		for _, tablet := range m.old() {
			if !tablet.IsBehind(n.Member()) {
				continue
			}
			held++
			own, _ := tablet.Replica(n.Member())
			if files, _ := n.Replicas.Asleep(tablet.ID); own.Voter || files != nil || len(tablet.Replicas) != 4 {
				t.Errorf("tablet %d counts on a replica whose files are not recorded: %+v", tablet.ID, tablet.Replicas)
			}
		}
		if held == 0 {
			t.Error("no tablet counts on the record of its files")
		}
		m.awaitWithout("n4")
	})
}

// TestPowerCutInMoveAsleep cuts the power of the node that reaches a step, and then that of all others.
func TestPowerCutInMoveAsleep(t *testing.T) {
	for _, point := range []fmt.Stringer{replicas.StartedAsleep, store.RestoreRenamed, replicas.CopyRecorded, replicas.LogTruncated} {
		t.Run(point.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMovers(t, 4, 3)
				defer m.StopAll()
				trap := m.Arm(point.String(), "", 0, 0.5)
				m.request("n4/drain")
				if !trap.Await(time.Minute) {
					t.Fatal("the failpoint was not reached")
				}
				for _, id := range m.IDs() {
					m.Kill(id, 0.5)
				}

				m.StartAll()
				m.Await("n2", m.rows)
				m.awaitWithout("n4")
				m.wantFiles()
				m.wantWoken()
			})
		})
	}
}

// TestEventsDuringMoveAsleep holds a copy while something else happens to its tablet.
func TestEventsDuringMoveAsleep(t *testing.T) {
	events := map[string]func(m *movers){
		"late rows": func(m *movers) {
			m.writeLate()
		},
		"purge": func(m *movers) {
			go func() {
				q := api.DeleteRequest{Where: []string{"id = 0"}, Purge: true}
				_, _ = clustertest.RequestDelete(m.T.Context(), m.AsAdmin("n1", true), "events", q) // the rows are counted
			}()
			m.rows--
			time.Sleep(5 * time.Second)
		},
	}
	for name, happen := range events {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMovers(t, 4, 3)
				defer m.StopAll()
				m.holdCopy("n4")
				happen(m)

				m.awaitWithout("n4")
				m.Await("n2", m.rows)
				m.AwaitThat("no purge is due", func() bool {
					return !slices.ContainsFunc(m.view().Nodes, func(n *catalog.Node) bool { return n.PurgeDue != 0 })
				})
				m.awaitRest()
				m.wantFiles()
			})
		})
	}
}

// TestDropDuringMoveAsleep: the move ends, and the history still has the rows.
func TestDropDuringMoveAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 4, 3)
		defer m.StopAll()
		_, before := m.Count("n1", 0)
		m.holdCopy("n4")
		_, err := m.Nodes["n1"].System.Commit(t.Context(), catalog.DropRanges{Table: "events", Below: m.old()[oldDays-1].High})
		m.Must(err)

		m.AwaitThat("the moves end", func() bool { _, whole := m.Placed("n1"); return whole })
		if rows, _ := m.Count("n2", before); rows != oldDays {
			t.Errorf("the history has %d rows, want %d", rows, oldDays)
		}
	})
}

// TestRecoveryDuringMoveAsleep: two nodes are lost while a third has files that the catalog does not know of.
func TestRecoveryDuringMoveAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 4, 3)
		defer m.StopAll()
		receiver := m.holdCopy("n4")
		lost := slices.DeleteFunc([]string{"n3", "n2"}, func(id string) bool { return id == receiver })[:1]
		lost = append(lost, "n4")
		for _, id := range lost {
			m.Kill(id, 0)
		}
		time.Sleep(10 * time.Second)
		_, err := m.Recovery("n1", http.MethodPost, lost...)
		m.Must(err)
		m.Await("n1", m.rows)

		m.StartWith(lost[0], clustertest.NewDisk(vfs.NewMem()))
		m.awaitWithout("n4")
		m.wantFiles()
		m.wantWoken()
	})
}

// TestWipedNodeLacksItsSleepingReplicas: they count as missing until it has copied them, which wakes none.
func TestWipedNodeLacksItsSleepingReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 3, 3)
		defer m.StopAll()
		wakes, lost := m.wakes(), m.Nodes["n3"].Member()
		m.StartWith("n3", clustertest.NewDisk(vfs.NewMem()))

		samples := 0
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
			s := m.Nodes["n1"].Cluster.Status(t.Context())
			lacking := 0
			for _, tablet := range m.old() {
				votes := func(r catalog.Replica) bool { return r.Node == "n3" && r.Member != lost && r.Voter }
				if !slices.ContainsFunc(tablet.Replicas, votes) {
					lacking++
				}
			}
			if lacking == 0 {
				break
			}
			if s.Healthy || s.UnderReplicated < lacking || (s.CanLose != nil && s.CanLose.Nodes > 0) {
				t.Fatalf("n3 lacks %d sleeping replicas: got %d under-replicated tablets, and %+v", lacking, s.UnderReplicated, s.CanLose)
			}
			samples++
		}

		m.AwaitHealthy("n1")
		m.awaitRest()
		m.wantFiles()
		m.wantEmptyLogs()
		if got := m.wakes(); got != wakes || samples == 0 {
			t.Errorf("the refill woke %d tablets, and was sampled %d times", got-wakes, samples)
		}
		m.Kill("n2", 0)
		m.wantWoken()
	})
}

// TestSleepingTabletsAreRepairedAsleep: a node that returns after its repair has the old members in its files.
func TestSleepingTabletsAreRepairedAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovers(t, 4, 3)
		defer m.StopAll()
		wakes := m.wakes()
		m.Kill("n4", 1)
		m.awaitWithout("n4")
		m.Start("n4")
		m.AwaitPlaced("n1", func(loads map[string]int) bool { return loads["n4"] >= oldDays })
		m.awaitRest()
		m.wantFiles()
		m.wantEmptyLogs()
		if got := m.wakes(); got != wakes {
			t.Errorf("the moves woke %d tablets", got-wakes)
		}
		m.wantWoken()
	})
}

// TestTabletKeepsItsFilesWhileItMoves: engines and purges rely on the files of a sleeping tablet, so its leader
// starts no compaction, even if one is due.
func TestTabletKeepsItsFilesWhileItMoves(t *testing.T) {
	withExpiredRange(t, func(c *clustertest.Cluster, old int64, _ func()) {
		for _, d := range c.Disks {
			d.Add(vfs.Rule{Op: vfs.OpCreate, Path: "compacted-*", Err: errors.New("no compaction")})
		}
		c.ProduceAt(old + 1)
		c.AwaitThat("it sleeps uncompacted", func() bool {
			tablet := c.OldestTablet("n1")
			return tablet.Asleep != nil && tablet.Asleep.Uncompacted && c.Nodes["n1"].Replicas.Get(tablet.ID) == nil
		})
		time.Sleep(5 * time.Second)
		for _, d := range c.Disks {
			d.Heal()
		}
		rowSets := func() int {
			files, err := c.Nodes["n1"].Replicas.OpenTablet(c.OldestTablet("n1").ID)
			c.Must(err)
			return files.Brief().RowSets
		}
		before := rowSets()

		trap := &clustertest.Trap{Point: replicas.FilesCopied.String(), Hold: make(chan struct{})}
		c.ArmTrap(trap)
		defer close(trap.Hold)
		c.StartWith("n3", clustertest.NewDisk(vfs.NewMem()))
		if !trap.Await(time.Minute) {
			c.T.Fatal("no files were copied")
		}
		time.Sleep(10 * time.Second)
		if got := rowSets(); got != before || c.OldestTablet("n1").Asleep == nil {
			c.T.Errorf("the tablet had %d rowsets, and has %d: %+v", before, got, c.OldestTablet("n1"))
		}
	})
}
