package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/vfs"
)

// files is what a directory holds, by path.
type files map[string][]byte

// tree reads all files of a disk below dir.
func tree(t *testing.T, fsys vfs.FS, dir string) files {
	out := files{}
	names, err := fsys.List(dir)
	if err != nil {
		return out
	}
	for _, name := range names {
		p := path.Join(dir, name)
		if _, err := fsys.List(p); err == nil {
			for k, v := range tree(t, fsys, p) {
				out[k] = v
			}
			continue
		}
		data, err := vfs.ReadFile(fsys, p)
		if err != nil {
			t.Fatal(err)
		}
		out[p] = data
	}
	return out
}

// put sets a file's content, or removes the file.
func put(t *testing.T, fsys vfs.FS, name string, data []byte) {
	if data == nil {
		if err := fsys.Remove(name); err != nil {
			t.Fatal(err)
		}
		return
	}
	if err := fsys.MkdirAll(path.Dir(name)); err != nil {
		t.Fatal(err)
	}
	if err := vfs.ReplaceFile(fsys, name, data); err != nil {
		t.Fatal(err)
	}
}

// corruption is one way to damage a file; older is what the file held before.
type corruption struct {
	name string
	do   func(rng *rand.Rand, data, older []byte) []byte
}

var corruptions = []corruption{
	{"flipped bit", func(rng *rand.Rand, data, _ []byte) []byte {
		data[rng.IntN(len(data))] ^= 1 << rng.IntN(8)
		return data
	}},
	{"flipped bit early", func(rng *rand.Rand, data, _ []byte) []byte { // headers and first records
		data[rng.IntN(min(len(data), 200))] ^= 1 << rng.IntN(8)
		return data
	}},
	{"flipped bit late", func(rng *rand.Rand, data, _ []byte) []byte { // of the used part: log segments end with zeros
		end := len(bytes.TrimRight(data, "\x00"))
		data[max(0, end-1-rng.IntN(min(end, 300)))] ^= 1 << rng.IntN(8)
		return data
	}},
	{"truncated", func(rng *rand.Rand, data, _ []byte) []byte { return data[:rng.IntN(len(data))] }},
	{"removed", func(*rand.Rand, []byte, []byte) []byte { return nil }},
	{"older copy", func(_ *rand.Rand, _, older []byte) []byte { return older }},
	{"zeroed page", func(rng *rand.Rand, data, _ []byte) []byte {
		at := rng.IntN((len(data)+4095)/4096) * 4096
		clear(data[at:min(at+4096, len(data))])
		return data
	}},
	{"trailing garbage", func(rng *rand.Rand, data, _ []byte) []byte {
		for range rng.IntN(5000) + 1 {
			data = append(data, byte(rng.Uint32()))
		}
		return data
	}},
}

// fileKinds lists the files of a data directory, by path suffix.
var fileKinds = []struct {
	name   string
	match  *regexp.Regexp
	rounds int
}{
	{"log", regexp.MustCompile(`/wal/\d+\.wal$`), 4},
	{"manifest", regexp.MustCompile(`/tablets/\d+/manifest$`), 2},
	{"parquet", regexp.MustCompile(`/tablets/\d+/\d+\.parquet$`), 2},
	{"keys", regexp.MustCompile(`/tablets/\d+/\d+\.keys$`), 1},
	{"catalog", regexp.MustCompile(`/catalog/catalog$`), 1},
	{"identity", regexp.MustCompile(`/node\.json$`), 1},
}

// damageRun is a three-node cluster whose disks are damaged repeatedly.
type damageRun struct {
	*clustertest.Cluster
	rows  int              // produced, acknowledged and read back
	old   map[string]files // each node's files when it was last damaged
	found map[string]int
}

func newDamageRun(t *testing.T, seed uint64) *damageRun {
	d := &damageRun{Cluster: clustertest.New(t, 3, 3, seed), old: map[string]files{}, found: map[string]int{}}
	d.Flush = node.FlushOptions{Bytes: 16 << 10, Age: time.Second}
	d.Segment = 64 << 10
	d.StartAll()
	for range 3 {
		d.more(400)
		time.Sleep(2 * time.Second) // so that everything is flushed, with several files of each kind
	}
	time.Sleep(40 * time.Second) // the catalog is saved
	for _, id := range []string{"n1", "n2", "n3"} {
		d.old[id] = tree(t, d.Disks[id].Mem, "data/"+id)
	}
	d.more(400)
	time.Sleep(40 * time.Second)
	return d
}

// end cleans up after a failure, which the end of the bubble would otherwise hide.
func (d *damageRun) end() {
	if !d.T.Failed() {
		d.StopAll()
		return
	}
	for id := range d.Nodes {
		d.Kill(id, 0)
	}
	d.Broker.Close()
}

// more produces rows and waits for them everywhere.
func (d *damageRun) more(n int) {
	d.T.Helper()
	d.Produce(d.rows, d.rows+n)
	d.rows += n
	d.Await("n1", d.rows)
	d.AwaitHealthy("n1")
}

// readAll reads all rows from a node. An error is fine; wrong or missing rows never are.
func (d *damageRun) readAll(id, what string) bool {
	d.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	r, err := d.Nodes[id].Reader.Rows(ctx, "events", query.Request{Columns: []string{"id", "tenant", "text"}})
	if err != nil {
		return false
	}
	defer r.Stream.Close()
	seen := map[int64]bool{}
	err = read.Each(r.Stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			at := b.Columns[0].Int(i)
			if text := string(b.Columns[2].Bytes(i)); seen[at] || b.Columns[1].Int(i) != at%7 || text != fmt.Sprintf("event %d", at) {
				d.T.Errorf("%s: %s gave row %d as %q, seen before: %t", what, id, at, text, seen[at])
			}
			seen[at] = true
		}
		return nil
	})
	if err != nil {
		return false
	}
	if len(seen) != d.rows {
		d.T.Errorf("%s: %s gave %d rows, want %d", what, id, len(seen), d.rows)
	}
	return true
}

// revive starts a node on its damaged disk. If the start fails, it applies the remedy in the
// message.
func (d *damageRun) revive(id, what, file string) {
	d.T.Helper()
	err := d.TryStart(id)
	if err == nil {
		d.found["started"]++
		return
	}
	d.found["rejected"]++
	d.T.Logf("%s: %v", what, err)
	text := err.Error()
	if !strings.Contains(text, "data/"+id) || !strings.Contains(text, path.Base(file)) && !strings.Contains(text, "/wal") ||
		!regexp.MustCompile(` at (group )?\d+|not this node's log`).MatchString(text) || !strings.Contains(text, "move data/"+id+" away") {
		d.T.Fatalf("%s: rejected without file, position and remedy: %v", what, err)
	}
	d.startEmpty(id)
}

func (d *damageRun) startEmpty(id string) {
	d.Disks[id] = clustertest.NewDisk(vfs.NewMem())
	time.Sleep(time.Second) // the time that an operator would take
	d.Start(id)
}

// replaceIfStale applies the remedy in the status of a node whose log has lost its end. Only a peer
// that saw the lost writes can detect that, so the node starts and then does not join.
func (d *damageRun) replaceIfStale(id string) {
	reasons := strings.Join(d.Nodes[id].Cluster.Status(context.Background()).Reasons, "\n")
	if strings.Contains(reasons, "directory of "+id+" is an older copy of itself") && strings.Contains(reasons, "move data/"+id+" away") {
		d.found["rejected by a peer"]++
		d.Kill(id, 1)
		d.startEmpty(id)
	}
}

// judge is the oracle: no read is wrong, and the original state is eventually recovered.
func (d *damageRun) judge(what string) {
	d.T.Helper()
	ids := []string{"n1", "n2", "n3"}
	for range 3 {
		for _, id := range ids {
			d.readAll(id, what)
		}
		time.Sleep(200 * time.Millisecond)
	}
	for _, id := range ids {
		whole := false
		for range 300 {
			// First, because a stale node can return all rows from a peer that has not seen the lost writes.
			d.replaceIfStale(id)
			whole = d.readAll(id, what)
			if whole || d.T.Failed() {
				break
			}
			time.Sleep(200 * time.Millisecond)
		}
		if !whole {
			_, err := d.Cluster.Rows(id)
			d.T.Fatalf("%s: %s does not respond: %v; %v", what, id, err, d.Nodes[id].Cluster.Status(context.Background()).Reasons)
		}
	}
	d.awaitRepaired(what)
	for _, id := range ids {
		_, repairs := d.Nodes[id].Replicas.Counts()
		d.found["repaired"] += repairs
	}
}

// awaitRepaired waits until the cluster is healthy and its replicas are equal.
func (d *damageRun) awaitRepaired(what string) {
	d.T.Helper()
	var s api.Status
	for range 600 {
		s = d.Nodes["n1"].Cluster.Status(context.Background())
		if s.Healthy && !slices.ContainsFunc(s.Tablets, unequal) {
			return
		}
		time.Sleep(200 * time.Millisecond)
	}
	d.T.Fatalf("%s: the cluster does not heal: %v %+v%s", what, s.Reasons, s.Tablets, d.groups(s.Tablets))
}

// groups describes the groups of the unhealthy tablets on each node, and why their leaders do not
// take the next step. The nodes log that at a level that is disabled here.
func (d *damageRun) groups(tablets []api.Tablet) string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	var out strings.Builder
	for _, tablet := range tablets {
		var id catalog.TabletID
		fmt.Sscan(tablet.ID, &id)
		for name, n := range d.Nodes {
			g := n.Replicas.Group(id)
			if g == nil || !unequal(tablet) {
				continue
			}
			committed, at := g.Committed()
			fmt.Fprintf(&out, "\ntablet %d on %s: %+v; members %v; committed at %d: %v", id, name, g.Status(), g.Members(), at, committed)
			known, ok := n.Catalog.Snapshot().Tablet(id)
			for i := 0; ok && i < len(known.Replicas); i++ {
				r := known.Replicas[i]
				m := raftlog.Member{Node: r.Node, Incarnation: r.Incarnation}
				if g.IsLeader() && r.Leaving {
					fmt.Fprintf(&out, "; remove %s: %v", r.Member, g.Remove(ctx, m))
				} else if g.IsLeader() && !r.Voter {
					fmt.Fprintf(&out, "; promote %s: %v", r.Member, g.Promote(ctx, m))
				}
			}
		}
	}
	return out.String()
}

func unequal(t api.Tablet) bool {
	for _, r := range t.Replicas {
		if r.State != api.ReplicaRunning || r.DurableIndex != t.Replicas[0].DurableIndex || r.Hash != t.Replicas[0].Hash ||
			r.AppliedIndex != t.Replicas[0].AppliedIndex {
			return true
		}
	}
	return len(t.Replicas) != 3
}

// TestDamage stops a node, damages one file and restarts it, for each kind of file and damage.
// Either the start fails with the file, the position and a remedy that works, or the node returns
// and repairs the damage from other nodes. No read on any node is ever wrong.
func TestDamage(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts a node for each kind of damage")
	}
	t.Parallel()
	for _, kind := range fileKinds {
		t.Run(kind.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDamageRun(t, 1)
				defer d.end()
				for i := range kind.rounds * len(corruptions) {
					d.one([]string{"n1", "n2", "n3"}[i%3], kind.match, corruptions[i%len(corruptions)])
				}
				t.Log(d.found)
			})
		})
	}
}

// check runs `nyala check` on the damaged disk, whose report must name the file and a position.
// Damage that it misses must be harmless, which the rest of the test shows.
func (d *damageRun) check(id, what, name string) bool {
	d.T.Helper()
	r, err := node.CheckData(d.Disks[id].Mem, "data/"+id)
	text := fmt.Sprint(err)
	if err == nil && len(r.Problems) == 0 {
		d.found["not seen by check"]++
		return false
	}
	if err == nil {
		text = strings.Join(r.Problems, "\n")
	}
	d.found["checked"]++
	base := strings.TrimSuffix(path.Base(name), path.Ext(name))
	if !strings.Contains(text, base) && !strings.Contains(text, path.Dir(name)) ||
		!regexp.MustCompile(` at \d+|missing|not exist|has no node.json|bytes of hash`).MatchString(text) {
		d.T.Errorf("%s: check says %s", what, text)
	}
	return true
}

// one damages a file of a node.
func (d *damageRun) one(id string, kind *regexp.Regexp, h corruption) {
	d.T.Helper()
	d.Kill(id, 1)
	now := tree(d.T, d.Disks[id].Mem, "data/"+id)
	var names []string
	for name := range now {
		if kind.MatchString(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) == 0 {
		d.T.Fatalf("no file %s among %d", kind, len(now))
	}
	name := names[d.Rand.IntN(len(names))]
	older, ok := d.old[id][name]
	if !ok {
		older = now[names[0]] // of the same kind
	}
	what := fmt.Sprintf("%s of %s", h.name, name)
	bad := h.do(d.Rand, slices.Clone(now[name]), slices.Clone(older))
	put(d.T, d.Disks[id].Mem, name, bad)
	seen, rejected := d.check(id, what, name), d.found["rejected"]
	d.revive(id, what, name)
	if d.found["rejected"] > rejected && !seen {
		d.T.Errorf("%s: rejected, but check finds nothing", what)
	}
	d.judge(what)
	d.old[id] = now
	d.more(50)
	if d.T.Failed() {
		d.T.FailNow()
	}
}

// TestDamagedDirectories loses entire directories, or replaces them with older copies.
func TestDamagedDirectories(t *testing.T) {
	t.Parallel()
	for _, part := range []string{"wal", "tablets", "catalog", ""} {
		synctest.Test(t, func(t *testing.T) {
			d := newDamageRun(t, 2)
			defer d.end()
			for i, id := range []string{"n2", "n3"} {
				d.Kill(id, 1)
				dir := path.Join("data", id, part)
				for name := range tree(t, d.Disks[id].Mem, dir) {
					put(t, d.Disks[id].Mem, name, nil)
				}
				what := "lost " + dir
				if i == 1 {
					what = "older copy of " + dir
					for name, data := range d.old[id] {
						if strings.HasPrefix(name, dir+"/") {
							put(t, d.Disks[id].Mem, name, data)
						}
					}
				}
				d.revive(id, what, dir)
				d.judge(what)
				d.more(50)
			}
			t.Log(part, d.found)
		})
	}
}

// TestFailedReplica makes a running leader stop applying entries. Another replica takes over
// immediately, and the failed one recovers by itself.
func TestFailedReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDamageRun(t, 4)
		defer d.end()
		var id catalog.TabletID
		for _, tablet := range d.AwaitHealthy("n1").Tablets {
			if tablet.Table == "events" {
				fmt.Sscan(tablet.ID, &id)
			}
		}
		var leader string
		for _, n := range []string{"n1", "n2", "n3"} {
			if d.Nodes[n].Replicas.Get(id).Group.IsLeader() {
				leader = n
			}
		}
		r := d.Nodes[leader].Replicas.Get(id)
		broken := store.AdvanceEntry(1)
		broken[len(broken)-1] ^= 1
		r.Tablet.Apply([]store.Entry{{Index: r.Group.Applied() + 1, Term: 99, Data: broken}})
		if r.Tablet.Err() == nil {
			t.Fatal("the tablet took a damaged entry")
		}
		time.Sleep(10 * time.Millisecond)
		if d.Nodes[leader].Replicas.IsLeader(store.ID(id)) {
			t.Error("a failed replica leads")
		}
		d.judge("a failed replica")
		d.more(50)
		if again := d.Nodes[leader].Replicas.Get(id); again == nil || again == r || again.Tablet.Err() != nil {
			t.Errorf("the replica did not come back: %+v", again)
		}
	})
}

// TestSingleNodeRejectsDamage: a single node reports its damage, or does not start. It never
// recovers by discarding data.
func TestSingleNodeRejectsDamage(t *testing.T) {
	for _, kind := range fileKinds {
		synctest.Test(t, func(t *testing.T) {
			d := &damageRun{Cluster: clustertest.New(t, 1, 1, 5), found: map[string]int{}}
			defer d.end()
			d.Flush = node.FlushOptions{Bytes: 16 << 10, Age: time.Second}
			d.StartAll()
			d.Produce(0, 800)
			d.rows = 800
			d.Await("n1", 800)
			time.Sleep(time.Minute)
			d.Kill("n1", 1)
			disk := d.Disks["n1"].Mem
			for name, data := range tree(t, disk, "data/n1") {
				if kind.match.MatchString(name) && len(bytes.Trim(data, "\x00")) > 0 &&
					(kind.name != "log" || len(bytes.TrimRight(data, "\x00")) > 8192) {
					data[20] ^= 4
					put(t, disk, name, data)
				}
			}
			err := d.TryStart("n1")
			if err == nil {
				for range 20 {
					if d.readAll("n1", kind.name) && kind.name != "parquet" {
						break // the damage was harmless
					}
					time.Sleep(time.Second)
				}
				if kind.name == "keys" {
					time.Sleep(11 * time.Minute) // neither a start nor a scan reads keys, but the scrubber does
				}
				s := d.Nodes["n1"].Cluster.Status(context.Background())
				damaged := slices.ContainsFunc(s.Tablets, func(t api.Tablet) bool { return t.Replicas[0].State == api.ReplicaDamaged })
				if kind.name != "log" && (s.Healthy || !damaged) {
					t.Errorf("%s: the status does not report the damage: %q", kind.name, s.Reasons)
				}
				return
			}
			t.Log(kind.name, err)
			if !strings.Contains(err.Error(), "no other node") || !regexp.MustCompile(` at \d+`).MatchString(err.Error()) {
				t.Errorf("%s: %v", kind.name, err)
			}
		})
	}
}

// TestFailedStartFreesAddresses: a failed start has released its addresses when it returns.
func TestFailedStartFreesAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &damageRun{Cluster: clustertest.New(t, 1, 1, 5)}
		defer d.end()
		d.StartAll()
		time.Sleep(time.Minute)
		d.Kill("n1", 1)
		put(t, d.Disks["n1"].Mem, path.Join("data/n1", "catalog", catalog.File), []byte("no catalog"))
		for range 100 {
			if err := d.TryStart("n1"); !errors.Is(err, catalog.ErrCorrupt) { // the network panics if an address is in use
				t.Fatalf("got %v, want a damaged catalog", err)
			}
		}
	})
}

// TestUnassignedTabletsAreDeletedAtStart: the directories and logs of tablets that are not assigned
// to the node are deleted, and no others.
func TestUnassignedTabletsAreDeletedAtStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDamageRun(t, 3)
		defer d.end()
		var placed catalog.TabletID
		for _, tablet := range d.Nodes["n2"].Catalog.Snapshot().Tablets {
			placed = max(placed, tablet.ID)
		}
		d.Kill("n2", 1)
		disk := d.Disks["n2"].Mem
		put(t, disk, "data/n2/tablets/999/manifest", []byte("of a tablet that this cluster has not created yet"))
		d.Start("n2")
		d.awaitRepaired("a strange directory")
		if _, err := disk.Stat("data/n2/tablets/999/manifest"); err != nil {
			t.Errorf("an unknown tablet was deleted: %v", err)
		}
		if _, err := disk.Stat(fmt.Sprintf("data/n2/tablets/%d/manifest", placed)); err != nil {
			t.Error(err)
		}
	})
}
