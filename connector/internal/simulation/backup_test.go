package simulation

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job"
	"nyala/connector/internal/node"
)

// backups are taken during the last faults of a seed, and once more while the cluster changes
// between the steps of the backup. When all other oracles have passed, every disk is lost, and each
// complete backup is restored into a smaller cluster.
type backups struct {
	running  sync.WaitGroup
	restored bool // the cluster has the definition of a backup, which may not be the newest
	mu       struct {
		sync.Mutex
		ids []string
	}
}

// backsUpAtLimit reports whether a seed takes backups of a table whose old ranges exceed the tablet limit.
func backsUpAtLimit(seed uint64) bool { return seed%16 == 13 || seed%32 == 18 }

func (s *simulation) prepareBackups() {
	usual := s.Seed%8 == 6 || s.Seed%16 == 12 || backsUpAtLimit(s.Seed) // the first kind applies no definitions online
	if usual || *simCold && s.Seed%3 == 0 {
		s.backups = &backups{}
		s.AllowVault()
	}
}

func (b *backups) take(ctx context.Context, n *node.Node) error {
	done, err := clustertest.Backups(n).Create(ctx, clustertest.Vault, &job.Progress{})
	if err == nil && len(done.Backup.Tables) > 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.mu.ids = append(b.mu.ids, done.Backup.ID)
	}
	return err
}

func (s *simulation) backUpSome(step int) {
	n := s.Nodes[s.IDs()[(step+int(s.Seed/8))%len(s.IDs())]]
	if s.backups == nil || n == nil || step < simSteps-2 {
		return
	}
	s.backups.running.Go(func() {
		ctx, cancel := context.WithTimeout(n.Context, 90*time.Second)
		defer cancel()
		_ = s.backups.take(ctx, n) // the faults may prevent it
	})
}

// backUpDuringChange suspends a backup at one of its steps, and meanwhile makes the change that is
// most dangerous there.
func (s *simulation) backUpDuringChange() {
	if s.backups == nil {
		return
	}
	s.backups.running.Wait()
	s.awaitTruth()
	point, change := "backup.pinned", s.ingestSome
	switch kind := s.Seed / 8 % 4; {
	case s.online:
		point, change = "backup.listed", s.flipSettings
	case kind == 1:
		point, change = "backup.cut", s.compactAll
	case kind == 2 && s.orders != nil:
		point, change = "backup.listed", func() { s.writeOrders(0, 1) }
	}
	if s.TabletLimit > 0 {
		s.provokeEarlySleep()
	}
	s.note("a backup waits at %s", point)
	held, done := &clustertest.Trap{Point: point, Hold: make(chan struct{})}, make(chan error, 1)
	s.ArmTrap(held)
	go func(n *node.Node) { done <- s.backups.take(n.Context, n) }(s.Nodes["n1"])
	func() {
		defer close(held.Hold)
		if !held.Await(endLimit) {
			s.T.Errorf("the backup never reached %s", point)
		}
		change()
	}()
	if err := <-done; err != nil {
		s.T.Fatalf("the backup failed: %v", err)
	}
}

// provokeEarlySleep produces records until a tablet sleeps ahead of the checkpoints, or gives up.
func (s *simulation) provokeEarlySleep() {
	for i := range 200 {
		if i%40 == 0 {
			s.produceSome()
		}
		if slices.ContainsFunc(s.Nodes["n1"].Catalog.Snapshot().Tables, func(t *catalog.Table) bool { return t.SleepLedger != nil }) {
			s.Happened("backup after an early sleep")
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// ingestSome leaves time for the checkpoints to rise.
func (s *simulation) ingestSome() {
	s.produceSome()
	s.produceCounters()
	s.produceSome()
	time.Sleep(5 * time.Second)
}

func (s *simulation) flipSettings() {
	s.rejects = !s.rejects
	s.newest = clustertest.Rejecting(cmp.Or(s.newest, s.Config), s.rejects)
	s.finishApplies()
	time.Sleep(5 * time.Second)
	s.ingestSome()
}

// compactAll replaces the files of the first table, and waits until they may be deleted.
func (s *simulation) compactAll() {
	s.ingestSome()
	t, _ := s.Nodes["n1"].Catalog.Snapshot().Table(s.streams[0].table)
	for _, id := range t.Partitions[0].Tablets {
		for _, action := range []string{"flush", "compact"} {
			s.note("%s: %v", action, s.CallNode("n1", http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/%s", id, action), nil, nil))
		}
	}
	time.Sleep(90 * time.Second)
}

func (s *simulation) checkRestores() {
	if s.backups == nil {
		return
	}
	s.backups.restored = true
	for _, id := range s.backups.mu.ids {
		s.checkRestore(id)
	}
}

func (s *simulation) checkRestore(id string) {
	s.note("all disks are lost, and %s is restored", id)
	for id := range s.Nodes {
		s.Stop(id)
	}
	s.witness.forgetHistory(s.IDs())
	s.loseColdObjects()
	s.ReplaceCluster(len(s.IDs()) - 2)
	defined := s.restore(id)
	s.checkColdObjects()
	s.await(time.Now().Add(endLimit), s.compareRestoredWrites)
	if !defined {
		return // no connector runs, but the seed's last backup has its definition in force
	}
	if _, ok := s.Nodes["n1"].Catalog.Snapshot().Connector(sessionsTable); ok {
		s.ResumeConnector(sessionsTable)
		s.checkSessions()
	}
	if _, ok := s.Nodes["n1"].Catalog.Snapshot().Connector(versionedTable); ok {
		s.ResumeConnector(versionedTable)
		s.checkVersioned()
	}
	if _, ok := s.Nodes["n1"].Catalog.Snapshot().Connector(countersTable); ok {
		s.await(time.Now().Add(endLimit), s.markRestoredOverflows)
		s.counters.writeTime = 0 // the write times of the lost cluster may be newer than the backup's
		s.ResumeConnector(countersTable)
		s.checkCounters()
	}
	for _, st := range s.streams {
		if _, ok := s.Nodes["n1"].Catalog.Snapshot().Connector(st.connector); !ok {
			return // the faults had kept the cluster from creating it
		}
		s.ResumeConnector(st.connector)
	}
	s.await(time.Now().Add(endLimit), func() error { return s.compareAll("n1") })
}

var pendingDrop = regexp.MustCompile(`was not in force, and would drop column (\w+) of table (\w+)`)

// restore restores a backup, and reports whether that includes its definition. One that was taken during
// the faults may have a definition that had yet to drop a column.
func (s *simulation) restore(id string) (defined bool) {
	q := api.RestoreRequest{Backup: id, AcceptTimestamps: true, ColdTo: s.coldTo()}
	_, err := s.BeginRestore(q)
	if strings.Contains(fmt.Sprint(err), "--cold-to has no effect") { // the backup has cold: none
		q.ColdTo = ""
		_, err = s.BeginRestore(q)
	}
	drop := pendingDrop.FindStringSubmatch(fmt.Sprint(err))
	if ids := s.backups.mu.ids; drop == nil || id == ids[len(ids)-1] {
		s.Must(err)
		s.AwaitRestore()
		return true
	}
	s.note("%v", err)
	q.WithoutDefinition = true
	s.Restore(q)
	column, table := drop[1], drop[2]
	s.await(time.Now().Add(endLimit), func() error {
		_, err := s.Table("n1", table, column)
		return err
	})
	return false
}

// compareRestoredWrites checks that the rows of direct writes match the restored sequence number.
func (s *simulation) compareRestoredWrites() error {
	t, ok := s.Nodes["n1"].Catalog.Snapshot().Table(ordersTable)
	if !ok || t.Writer("sim").Next > 0 { // a recovery discards the sequence numbers
		return nil
	}
	rows, err := s.readOrders("n1", 20*time.Second)
	if err != nil {
		return err
	}
	last, _ := t.Writer("sim").Last()
	for _, w := range s.orders.writes {
		there := slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, strconv.Itoa(w.id(0))+"|") })
		ahead, lasting := w.sequence > int(last.Sequence), w.after == len(s.orders.truncated)
		if there && ahead && !w.put || !there && lasting && w.sequence < int(last.Sequence) {
			return &wrongRows{fmt.Sprintf("direct write %d is restored: %v, but its source is at sequence %d",
				w.sequence, there, last.Sequence)}
		}
	}
	return nil
}

// isRestored reports whether the cluster was restored from a backup.
func (s *simulation) isRestored() bool { return s.backups != nil && s.backups.restored }
