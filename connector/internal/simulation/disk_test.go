package simulation

import (
	"time"

	"nyala/connector/control"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/clustertest"
	"nyala/ingest"
	"nyala/store"
	"nyala/store/vfs"
)

// failDisk makes some calls of one kind fail, now or later.
func (s *simulation) failDisk(id string) {
	ops := []vfs.Op{vfs.OpWrite, vfs.OpSync, vfs.OpRename, vfs.OpCreate, vfs.OpSyncDir, vfs.OpRead, vfs.OpRemove}
	paths := []string{"", "*.parquet", "*.keys", "*.wal", "manifest*"}
	r := vfs.Rule{
		Op: ops[s.Rand.IntN(len(ops))], Path: paths[s.Rand.IntN(len(paths))], After: s.Rand.IntN(20), Count: s.Rand.IntN(3),
		Short: s.Rand.IntN(5000), Err: clustertest.ErrDisk,
	}
	if s.Rand.IntN(2) == 0 {
		r.Skip = 1 + s.Rand.IntN(9000)
	}
	s.note("disk of %s: %s of %q fails after %d, %d times", id, r.Op, r.Path, r.After, r.Count)
	s.Disks[id].Add(r)
}

// hangDisk makes one kind of call hang.
func (s *simulation) hangDisk(id string) {
	d := s.Disks[id]
	if d.Hang != nil || s.Nodes[id] == nil {
		return
	}
	d.Hang = make(chan struct{})
	r := vfs.Rule{Op: []vfs.Op{vfs.OpWrite, vfs.OpSync, ""}[s.Rand.IntN(3)], After: s.Rand.IntN(20), Hang: d.Hang}
	s.note("disk of %s: %q hangs after %d", id, r.Op, r.After)
	d.Add(r)
}

// decisions are the failpoints between a decision and its execution. No lock is held there.
var decisions = []string{
	ingest.Proposing.String(), ingest.CheckpointRaising.String(), ingest.CheckpointRaised.String(), store.CommitProposing.String(),
	store.CompactProposing.String(),
	control.TabletRested.String(), control.TabletOpening.String(), control.RangesDropping.String(), replicas.TabletWoken.String(),
	replicas.LogTruncated.String(), replicas.FilesDeleted.String(),
}

// hangNode hangs a node just after it has decided something. The others continue without it. It
// then executes its stale decision, and all its timers have fired.
func (s *simulation) hangNode(id string) {
	t := &clustertest.Trap{Point: decisions[s.Rand.IntN(len(decisions))], Node: []string{id, ""}[s.Rand.IntN(2)], After: s.Rand.IntN(3),
		Hang: time.Duration(1+s.Rand.IntN(40)) * time.Second}
	s.note("%q will hang for %v at %s", t.Node, t.Hang, t.Point)
	s.ArmTrap(t)
	for range 3 {
		s.produceSome()
		if t.Await(5 * time.Second) {
			break
		}
	}
}

// cutPower makes every call fail from a random call on, with only the start and the end of the last
// write done. The disk then holds what a power cut there would leave, once the failure is noticed.
func (s *simulation) cutPower(id string) {
	n := s.Rand.IntN([]int{3, 30, 300}[s.Rand.IntN(3)])
	s.note("power of %s is cut at its call %d", id, n)
	s.Disks[id].Add(vfs.Rule{Op: vfs.OpWrite, After: n, Short: s.Rand.IntN(5000), Skip: s.Rand.IntN(9000), Err: vfs.ErrCrashed})
	for _, op := range []vfs.Op{vfs.OpSync, vfs.OpRename, vfs.OpCreate, vfs.OpOpenFile, vfs.OpRemove, vfs.OpSyncDir, vfs.OpTruncate} {
		s.Disks[id].Add(vfs.Rule{Op: op, After: n / 4, Err: vfs.ErrCrashed})
	}
}
