package connector

import (
	"errors"
	"time"

	"nyala/connector/control"
	"nyala/connector/internal/replicas"
	"nyala/ingest"
	"nyala/store"
	"nyala/store/vfs"
)

var errDisk = errors.New("input/output error")

// heal removes all of a disk's faults.
func (d *disk) heal() {
	for _, remove := range d.rules {
		remove()
	}
	d.rules = nil
	d.release()
}

func (d *disk) add(r vfs.Rule) { d.rules = append(d.rules, d.faulty.Add(r)) }

// failDisk makes some calls of one kind fail, now or later.
func (s *simulation) failDisk(id string) {
	ops := []vfs.Op{vfs.OpWrite, vfs.OpSync, vfs.OpRename, vfs.OpCreate, vfs.OpSyncDir, vfs.OpRead, vfs.OpRemove}
	paths := []string{"", "*.parquet", "*.keys", "*.wal", "manifest*"}
	r := vfs.Rule{
		Op: ops[s.rng.IntN(len(ops))], Path: paths[s.rng.IntN(len(paths))], After: s.rng.IntN(20), Count: s.rng.IntN(3),
		Short: s.rng.IntN(5000), Err: errDisk,
	}
	if s.rng.IntN(2) == 0 {
		r.Skip = 1 + s.rng.IntN(9000)
	}
	s.note("disk of %s: %s of %q fails after %d, %d times", id, r.Op, r.Path, r.After, r.Count)
	s.disks[id].add(r)
}

// hangDisk makes one kind of call hang.
func (s *simulation) hangDisk(id string) {
	d := s.disks[id]
	if d.hang != nil || s.nodes[id] == nil {
		return
	}
	d.hang = make(chan struct{})
	r := vfs.Rule{Op: []vfs.Op{vfs.OpWrite, vfs.OpSync, ""}[s.rng.IntN(3)], After: s.rng.IntN(20), Hang: d.hang}
	s.note("disk of %s: %q hangs after %d", id, r.Op, r.After)
	d.add(r)
}

// hang blocks all traffic to and from a node for a time, or until resume, as if its process were
// suspended. Messages in flight arrive afterwards.
func (c *cluster) hang(id string, limit time.Duration) {
	ended := make(chan struct{})
	c.traps.Lock()
	if c.traps.hung == nil {
		c.traps.hung = map[string]chan struct{}{}
	}
	if c.traps.hung[id] != nil {
		c.traps.Unlock()
		return
	}
	c.traps.hung[id] = ended
	c.traps.Unlock()
	disk, wire := c.disks[id], c.wires[id]
	remove := disk.faulty.Add(vfs.Rule{Hang: ended})
	wire.stall(true)
	c.isolate(id, true)
	defer time.AfterFunc(limit, func() { c.resume(id) }).Stop()
	<-ended
	remove()
	wire.stall(false)
	c.isolate(id, false)
}

// resume ends a node's hang.
func (c *cluster) resume(id string) {
	c.traps.Lock()
	defer c.traps.Unlock()
	if ended := c.traps.hung[id]; ended != nil {
		close(ended)
		delete(c.traps.hung, id)
	}
}

// decisions are the failpoints between a decision and its execution. No lock is held there.
var decisions = []string{
	ingest.Proposing.String(), ingest.CheckpointRaising.String(), ingest.CheckpointRaised.String(), store.CommitProposing.String(),
	store.CompactProposing.String(),
	control.TabletRested.String(), control.TabletOpening.String(), control.RangesDropping.String(), replicas.TabletWoken.String(),
	replicas.LogLetGo.String(), replicas.FilesDeleted.String(),
}

// hangNode hangs a node just after it has decided something. The others continue without it. It
// then executes its stale decision, and all its timers have fired.
func (s *simulation) hangNode(id string) {
	t := &trap{point: decisions[s.rng.IntN(len(decisions))], node: []string{id, ""}[s.rng.IntN(2)], after: s.rng.IntN(3),
		hang: time.Duration(1+s.rng.IntN(40)) * time.Second}
	s.note("%q will hang for %v at %s", t.node, t.hang, t.point)
	s.armTrap(t)
	for range 3 {
		s.produceSome()
		if t.await(5 * time.Second) {
			break
		}
	}
}

// cutPower makes every call fail from a random call on, with only the start and the end of the last
// write done. The disk then holds what a power cut there would leave, once the failure is noticed.
func (s *simulation) cutPower(id string) {
	n := s.rng.IntN([]int{3, 30, 300}[s.rng.IntN(3)])
	s.note("power of %s is cut at its call %d", id, n)
	s.disks[id].add(vfs.Rule{Op: vfs.OpWrite, After: n, Short: s.rng.IntN(5000), Skip: s.rng.IntN(9000), Err: vfs.ErrCrashed})
	for _, op := range []vfs.Op{vfs.OpSync, vfs.OpRename, vfs.OpCreate, vfs.OpOpenFile, vfs.OpRemove, vfs.OpSyncDir, vfs.OpTruncate} {
		s.disks[id].add(vfs.Rule{Op: op, After: n / 4, Err: vfs.ErrCrashed})
	}
}
