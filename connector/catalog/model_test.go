package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"nyala/offsets"
	"nyala/offsets/assert"
	"nyala/store/vfs"
)

// TestModel feeds one log to three catalogs. The first just applies it, the second applies it in
// batches and sometimes crashes, and the third sometimes installs the first's manifest. They stay
// byte-identical, every invariant holds, old views do not change, and all guarantees to callers are
// kept.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first, crashing, installed := newModel(t), newModel(t), newModel(t)
		promises := promises{ranges: map[string]Result{}, checkpoints: map[offsets.Source]int64{}, owners: map[TabletID]string{},
			versions: map[string]uint32{}, incarnations: map[string]uint32{}}
		var views []*Snapshot
		var texts [][]byte
		steps := rapid.IntRange(5, 120).Draw(t, "steps")
		for i := range steps {
			c := drawCommand(t)
			if rapid.IntRange(0, 7).Draw(t, "of a job") == 0 {
				c = drawJobCommand(t, c)
			}
			if i < 4 { // every log starts with a cluster's initialization
				c = []Command{InitCluster{"tracking", "c0ffee", []Member{{"n1", "1"}}}, register(1, 1), register(2, 2), register(3, 3)}[i]
			}
			if i == 4 && rapid.Bool().Draw(t, "newest format") {
				c = RaiseFormat{NewestFormat}
			}
			if ask, ok := c.(EnsureRange); ok { // as older nodes request it, and as current ones do
				if table, ok := first.Snapshot().Table(ask.Table); ok && rapid.Bool().Draw(t, "by a record") {
					c, _, _ = first.Snapshot().PlanRange(table, ask.Value, Micros(day(rapid.IntRange(0, 3).Draw(t, "today"))))
				}
			}
			result := first.propose(c)
			if faults := first.Snapshot().Check(); len(faults) > 0 {
				t.Fatalf("after %s %+v: %v", c.Kind(), c, faults)
			}
			promises.check(t, first.Snapshot(), c, result)
			if rapid.IntRange(0, 9).Draw(t, "view") == 0 {
				text, err := json.Marshal(first.Snapshot())
				if err != nil {
					t.Fatal(err)
				}
				views, texts = append(views, first.Snapshot()), append(texts, text)
			}
			crashing.disturb(t, first)
			installed.install(t, first)
		}
		crashing.catchUp(first)
		installed.catchUp(first)
		want := bytesOf(t, first.Catalog)
		if !bytes.Equal(want, bytesOf(t, crashing.Catalog)) {
			t.Fatal("another state after crashes")
		}
		if !bytes.Equal(want, bytesOf(t, installed.Catalog)) {
			t.Fatal("another state after installs")
		}
		if again, err := parseImage(want); err != nil {
			t.Fatal(err)
		} else if b, err := again.encode(); err != nil || !bytes.Equal(b, want) {
			t.Fatalf("not the same bytes again: %v", err)
		}
		for i, view := range views {
			if text, err := json.Marshal(view); err != nil || !bytes.Equal(text, texts[i]) {
				t.Fatalf("a view of generation %d has changed: %v", view.Generation, err)
			}
		}
	})
}

// modelReplica is a replica on a crashing disk. It cannot use newReplica, because rapid.T is not a
// testing.TB.
type modelReplica struct {
	*Catalog
	mem *vfs.Mem
	log []Entry
}

func newModel(t *rapid.T) *modelReplica {
	r := &modelReplica{mem: vfs.NewMem()}
	r.open(t)
	return r
}

func (r *modelReplica) open(t *rapid.T) {
	c, err := Open(Options{FS: r.mem, Dir: "node/system"})
	if err != nil {
		t.Fatal(err)
	}
	r.Catalog = c
}

func (r *modelReplica) propose(c Command) Result {
	index := uint64(len(r.log) + 1)
	data, err := Encode(Micros(index), c)
	assert.That(err == nil, "catalog: encode: %v", err)
	e := Entry{Index: index, Term: 1 + index/10, Data: data}
	if index%13 == 0 {
		e = Entry{Index: index, Term: e.Term, Membership: true, Data: fmt.Appendf(nil, "members %d", index)}
	}
	r.log = append(r.log, e)
	b := r.Apply([]Entry{e})[0]
	if e.Membership {
		assert.That(b == nil, "catalog: a membership has the result %q", b)
		return Result{Code: Stale}
	}
	result, err := ParseResult(b)
	assert.That(err == nil, "catalog: result: %v", err)
	return result
}

// catchUp applies what it lacks of the leader's log.
func (r *modelReplica) catchUp(leader *modelReplica) {
	r.Apply(leader.log[r.Applied():])
}

func (r *modelReplica) disturb(t *rapid.T, leader *modelReplica) {
	switch rapid.IntRange(0, 7).Draw(t, "disturb") {
	case 0, 1:
		r.catchUp(leader)
	case 2:
		if err := r.Save(t.Context()); err != nil {
			t.Fatal(err)
		}
	case 3:
		durable := r.Durable().Index
		seed := rapid.Uint64().Draw(t, "crash")
		rng := rand.New(rand.NewPCG(seed, 2))
		r.mem = r.mem.Crash(rng, rng.Float64())
		r.open(t)
		if r.Durable().Index < durable {
			t.Fatalf("durable index went from %d to %d", durable, r.Durable().Index)
		}
	}
}

func (r *modelReplica) install(t *rapid.T, leader *modelReplica) {
	switch rapid.IntRange(0, 11).Draw(t, "install") {
	case 0:
		r.catchUp(leader)
	case 1:
		if err := leader.Save(t.Context()); err != nil {
			t.Fatal(err)
		}
		d, manifest, err := leader.Manifest()
		if err == nil {
			err = r.Prepare(t.Context(), manifest)
		}
		if err == nil && d.Index > r.Applied() {
			err = r.Restore(d, manifest)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// promises is what callers were told and rely on.
type promises struct {
	ranges       map[string]Result // by table id and lower bound: the existing tablets, or a final rejection
	checkpoints  map[offsets.Source]int64
	owners       map[TabletID]string
	versions     map[string]uint32 // by connector: the newest that any of its name had
	incarnations map[string]uint32
}

func (p *promises) check(t *rapid.T, s *Snapshot, c Command, r Result) {
	p.checkIncarnations(t, s)
	switch c := c.(type) {
	case DropTable:
		for source := range p.checkpoints {
			if _, ok := s.Connector(source.Connector); !ok && s.lastVersion(source.Connector) > 0 {
				delete(p.checkpoints, source) // it may start again
			}
		}
	case CreateTable:
		if r.Code == Done {
			table, _ := s.Table(c.Spec.Name)
			for _, part := range table.Partitions {
				p.own(t, fmt.Sprint(table.ID), part.Tablets)
			}
		}
	case EnsureRange:
		table, ok := s.Table(c.Table)
		if !ok || (r.Code > Unchanged && !r.Code.Final()) {
			return
		}
		low := int64(0)
		if table.Schema.Range != nil {
			low = table.Schema.Range.RangeOf(c.Value)
		}
		key := fmt.Sprint(table.ID, "/", low)
		before, known := p.ranges[key]
		switch {
		case !known:
		case before.Code.Final() && !r.Code.Final():
			t.Fatalf("range %s was permanently rejected (%s), but is created", key, before.Reason)
		case !before.Code.Final() && r.Code <= Unchanged && !slices.Equal(before.Tablets, r.Tablets):
			t.Fatalf("range %s has tablets %v, had %v", key, r.Tablets, before.Tablets)
		case !before.Code.Final() && r.Code.Final() && low >= table.Floor:
			t.Fatalf("range %s existed and is rejected: %s", key, r.Reason)
		}
		p.ranges[key] = r
		if r.Code == Done {
			p.own(t, key, r.Tablets)
		}
	case CreateCheckpoints:
		p.raise(t, c.Checkpoints, r, false)
	case RaiseCheckpoints:
		p.raise(t, c.Checkpoints, r, true)
	}
}

// checkIncarnations: a connector never has a settings version that an earlier one of its name had.
func (p *promises) checkIncarnations(t *rapid.T, s *Snapshot) {
	for _, k := range s.Connectors {
		if first := k.Versions[0].Version; k.Life != p.incarnations[k.Name] && first <= p.versions[k.Name] {
			t.Fatalf("connector %s restarts with settings version %d, an earlier one of its name had %d", k.Name, first, p.versions[k.Name])
		}
		p.incarnations[k.Name], p.versions[k.Name] = k.Life, max(p.versions[k.Name], k.floor().Version)
	}
}

// own records the owner of new tablets, and checks that no id is reused.
func (p *promises) own(t *rapid.T, owner string, ids []TabletID) {
	for _, id := range ids {
		if o, known := p.owners[id]; known {
			t.Fatalf("tablet %d was given to %s, and then to %s", id, o, owner)
		}
		p.owners[id] = owner
	}
}

func (p *promises) raise(t *rapid.T, list []Checkpoint, r Result, up bool) {
	if r.Code > Unchanged {
		return
	}
	for i, c := range list {
		c.Source.Connector, _, _ = strings.Cut(c.Source.Connector, incarnationMark)
		v, known := p.checkpoints[c.Source]
		if !known || (up && c.Next > v) {
			v = c.Next
		}
		p.checkpoints[c.Source] = v
		if r.Values[i] != v {
			t.Fatalf("checkpoint of %s: got %d, want %d", c.Source, r.Values[i], v)
		}
	}
}

func drawMember(t *rapid.T) Member {
	n := rapid.IntRange(1, 5).Draw(t, "node")
	return Member{fmt.Sprintf("n%d", n), fmt.Sprintf("%08x", n+16*rapid.SampledFrom([]int{0, 0, 0, 1, 2}).Draw(t, "incarnation"))}
}

func drawTable(t *rapid.T) string {
	return rapid.SampledFrom([]string{"flat", "events", "events", "events", "none"}).Draw(t, "table")
}

func drawSpec(t *rapid.T) TableSpec {
	name := drawTable(t)
	if name == "flat" {
		return events(name, rapid.IntRange(1, 3).Draw(t, "buckets"), 0)
	}
	spec := events(name, 2, 1)
	spec.Replicas = rapid.SampledFrom([]int{1, 3, 3, 3, 5}).Draw(t, "replicas")
	spec.RangesMax = rapid.IntRange(0, 4).Draw(t, "max")
	return spec
}

func drawCheckpoints(t *rapid.T) []Checkpoint {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Checkpoint {
		s := offsets.Source{Connector: rapid.SampledFrom([]string{"", "c", "c", "c@2", "c@3", "writer:b"}).Draw(t, "connector"),
			Partition: rapid.Int32Range(0, 3).Draw(t, "partition")}
		s.Topic[3] = rapid.Byte().Draw(t, "topic") & 1
		return Checkpoint{s, rapid.Int64Range(0, 50).Draw(t, "next")}
	}), 0, 4).Draw(t, "checkpoints")
}

func drawVersion(t *rapid.T) uint32 { return rapid.Uint32Range(1, 4).Draw(t, "version") }

func drawCommand(t *rapid.T) Command {
	member, tablet := drawMember(t), TabletID(rapid.IntRange(0, 12).Draw(t, "tablet"))
	days := rapid.IntRange(-3, 6).Draw(t, "days")
	switch Kind(rapid.IntRange(1, int(KindReplaceNode)+9).Draw(t, "kind")) {
	case KindInitCluster:
		return InitCluster{"tracking", "c0ffee", []Member{member}}
	case KindSetNodeState:
		return SetNodeState{member.Node, member.Incarnation, rapid.SampledFrom([]NodeState{NodeUp, NodeDown, NodeDraining}).Draw(t,
			"state"), ""}
	case KindCreateTable, KindReplaceNode + 1:
		return CreateTable{drawSpec(t)}
	case KindDropTable:
		return DropTable{drawTable(t), rapid.Bool().Draw(t, "cleared")}
	case KindEnsureRange, KindReplaceNode + 2, KindReplaceNode + 3:
		return EnsureRange{Table: drawTable(t), Value: day(days), Scheduled: rapid.Bool().Draw(t, "scheduled")}
	case KindDropRanges:
		return DropRanges{Table: drawTable(t), Below: int64(days) * microsPerDay}
	case KindSetConnector:
		return SetConnector{"c", drawTable(t), rapid.SampledFrom([]string{"a", "b"}).Draw(t, "settings"),
			rapid.SampledFrom([]Desired{Running, Paused}).Draw(t, "desired")}
	case KindReplaceReplica:
		return ReplaceReplica{tablet, member, drawMember(t)}
	case KindUpdateReplicas:
		group := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Replica {
			return Replica{Member: drawMember(t), Voter: rapid.Bool().Draw(t, "voter")}
		}), 0, 4).Draw(t, "group")
		return UpdateReplicas{tablet, uint64(rapid.IntRange(0, 30).Draw(t, "index")), group}
	case KindCreateCheckpoints:
		return CreateCheckpoints{drawCheckpoints(t)}
	case KindRaiseCheckpoints:
		return RaiseCheckpoints{drawCheckpoints(t)}
	case KindAskFates:
		return AskFates{member, []TabletID{tablet, tablet + 1}}
	case KindChangeSettings:
		return ChangeSettings{"c", drawVersion(t), rapid.SampledFrom([]string{"a", "b", ""}).Draw(t, "settings")}
	case KindSettleSettings:
		c := SettleSettings{Connector: "c", Version: drawVersion(t)}
		for _, p := range drawCheckpoints(t) {
			c.From = append(c.From, Position{p.Source.Topic, p.Source.Partition, p.Next})
		}
		return c
	case KindRaiseFormat:
		return RaiseFormat{rapid.IntRange(0, NewestFormat+1).Draw(t, "format")}
	case KindSleep, KindReplaceNode + 8, KindReplaceNode + 9:
		return Sleep{tablet, uint32(rapid.IntRange(0, 2).Draw(t, "wakes")), Content{Closed: 7, Rows: 3}, drawCheckpoints(t), nil}
	case KindWake:
		return Wake{Tablet: tablet, Wakes: uint32(rapid.IntRange(0, 2).Draw(t, "wakes"))}
	case KindSetRetain:
		return SetRetain{drawTable(t), int64(rapid.IntRange(-1, 3).Draw(t, "retain")) * microsPerDay}
	case KindAddReplica:
		return AddReplica{tablet, member}
	case KindRemoveReplica:
		return RemoveReplica{tablet, member}
	case KindSetReplicas:
		return SetReplicas{drawTable(t), rapid.IntRange(0, 5).Draw(t, "replicas")}
	case KindSetLeader:
		return SetLeader{tablet, member.Node}
	case KindRemoveNode:
		return RemoveNode{member.Node, member.Incarnation}
	case KindReplaceNode:
		return ReplaceNode{member.Node, member.Incarnation, drawMember(t).Node}
	case KindForgetSettings:
		return ForgetSettings{"c", drawVersion(t)}
	case KindChangeTable, KindReplaceNode + 4, KindReplaceNode + 5:
		c := ChangeTable{Table: drawTable(t), Schema: events("events", 1, 0).Schema}
		if c.Table != "flat" {
			c.Schema = events("events", 2, 1).Schema
		}
		for range drawVersion(t) - 1 { // the one that follows is among them
			c.Schema = wider(c.Schema, fmt.Sprint("extra", c.Schema.Version))
		}
		if rapid.Bool().Draw(t, "connectors") {
			c.Connectors = []ChangeSettings{{"c", drawVersion(t), rapid.SampledFrom([]string{"a", "b", ""}).Draw(t, "settings")}}
		}
		return c
	case KindSettleTable, KindReplaceNode + 6, KindReplaceNode + 7:
		c := SettleTable{Table: drawTable(t), Version: drawVersion(t)}
		if rapid.Bool().Draw(t, "connectors") {
			c.Connectors = []SettleSettings{{"c", drawVersion(t), []Position{{Next: 7}}}}
		}
		return c
	}
	n := drawMember(t)
	return RegisterNode{Name: n.Node, Incarnation: n.Incarnation, Cluster: rapid.SampledFrom([]string{"", "", "c0ffee", "other"}).Draw(t,
		"cluster"), Rack: rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "rack")}
}

// drawJobCommand returns a command about a run, or another command that a run fences.
func drawJobCommand(t *rapid.T, other Command) Command {
	run := JobRun{ID: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "job"), Node: drawMember(t), At: 1}
	commands := []Command{BeginJob{Job{JobRun: run, Kind: rapid.SampledFrom(JobKinds()).Draw(t, "kind")}}, EndJob{run}, CancelJob{run}}
	if other.Kind() == KindSetNodeState { // the promises do not look into fenced commands
		commands = append(commands, OfRun(run, other))
	}
	return rapid.SampledFrom(commands).Draw(t, "command")
}
