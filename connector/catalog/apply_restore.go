package catalog

// The state of a restore, and the commands that begin and end it.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/offsets"
)

// Restore is the running restore. Its tables and tablets have ids and replicas, but exist only once
// all their nodes have staged them. Package restore does the work.
type Restore struct {
	BeginRestore
	Waiting []Member `json:"waiting"` // the nodes that have not staged all their replicas
}

// BeginRestore starts a restore. Its tables and connectors have their new names, but the backup's
// ids. The tablets of system tables are only staged, so that their rows can be copied.
type BeginRestore struct {
	ID     TableID `json:"id"` // Snapshot.NextTable, which keeps a late duplicate from beginning again
	From   string  `json:"from"`
	Backup string  `json:"backup"`
	Node   string  `json:"node"` // it has verified the backup, and serves it to nodes that cannot read it
	SavedState
	Names  map[string]string `json:"names"`  // of the connectors, by their names in the backup
	Revise Revise            `json:"revise"` // applied when the restore is complete
}

// StageRestore records that a node has staged all its replicas. The last one completes the restore.
type StageRestore struct {
	ID     TableID `json:"id"`
	Member Member  `json:"member"`
}

// CancelRestore ends a restore without its tables.
type CancelRestore struct {
	ID TableID `json:"id"`
}

// Kind implements Command.
func (BeginRestore) Kind() Kind  { return KindBeginRestore }
func (StageRestore) Kind() Kind  { return KindStageRestore }
func (CancelRestore) Kind() Kind { return KindCancelRestore }

// IsSystem reports whether the cluster created the table for itself.
func (t *Table) IsSystem() bool { return strings.HasPrefix(t.Name, systemPrefix) }

// Busy explains why something is rejected during a restore.
func (r *Restore) Busy() string {
	return fmt.Sprintf("backup %s is being restored: try again afterwards, or run nyala restore --cancel", r.Backup)
}

// Stages reports whether a tablet belongs to the running restore.
func (s *Snapshot) Stages(id TabletID) bool {
	r := s.Restore
	return r != nil && r.Tablets[0].ID <= id && id <= r.Tablets[len(r.Tablets)-1].ID
}

// RestoreLost returns an error if the running restore has replicas on a node that is gone.
func (s *Snapshot) RestoreLost() error {
	for i := range s.Restore.Tablets {
		for _, r := range s.Restore.Tablets[i].Replicas {
			if !s.isCurrent(r.Member) || s.IsGone(r.Member) {
				return fmt.Errorf("node %s has lost its data or was removed: run nyala restore --cancel, and restore again", r.Node)
			}
		}
	}
	return nil
}

// Conflict returns why the cluster cannot take the restored names now, or nil.
func (cmd *BeginRestore) Conflict(s *Snapshot) error {
	if busy := s.Conflict(JobRestore, 0); busy != "" {
		return errors.New(busy)
	}
	for _, t := range cmd.Tables {
		if _, exists := s.Table(t.Name); exists && !t.IsSystem() {
			return fmt.Errorf("table %s exists: run nyala table drop %[1]s first, or restore beside it with --table and --as", t.Name)
		}
	}
	for _, k := range cmd.Connectors {
		if !s.Supports(featureAccounts) && (k.Selectors != nil || k.Gaps != nil || k.Original != Original{}) {
			return fmt.Errorf("the backup needs data format %d: finish the upgrade of all nodes", featureAccounts.Format())
		}
		if !s.Supports(FeatureSourceTables) && len(k.Mirror.Identities)+len(k.Mirror.Changes) > 0 {
			return fmt.Errorf("the backup needs data format %d: finish the upgrade of all nodes", FeatureSourceTables.Format())
		}
		if !s.Supports(FeaturePositions) && (k.Kafka != "" || k.Marks != nil || k.Diverged != nil) {
			return fmt.Errorf("the backup needs data format %d: finish the upgrade of all nodes", FeaturePositions.Format())
		}
		if other, exists := s.Connector(k.Name); exists {
			return fmt.Errorf("connector %s exists, and writes table %s: restore with --table and --as", k.Name, other.Table)
		}
	}
	return nil
}

func (cmd BeginRestore) apply(c *change) Result {
	s := c.view()
	switch err := cmd.Conflict(s); {
	case s.Restore != nil && s.Restore.ID == cmd.ID && s.Restore.Revise.Revision == cmd.Revise.Revision:
		return c.unchanged()
	case err != nil:
		return reject(Conflict, "%v", err)
	case cmd.ID != s.NextTable || cmd.Revise.Revision.Number != s.Definition.Newest().Number+1:
		return reject(Stale, "the definition has changed in the meantime: run the command again")
	case !s.Supports(FeatureMergeRules) && slices.ContainsFunc(cmd.Tables, func(t Table) bool { return t.Schema.Combines() }):
		return needsFeature("a column with merge", FeatureMergeRules)
	case !s.Supports(FeatureColumnRules) && slices.ContainsFunc(cmd.Tables, func(t Table) bool { return t.Schema.HasColumnRules() }):
		return needsFeature(ruledColumns, FeatureColumnRules)
	case len(cmd.Exports) > 0 && !s.Supports(featureExportRecords):
		return needsFeature("a backup with exports", featureExportRecords)
	case !s.Supports(featureLineage) && slices.ContainsFunc(cmd.Tables, func(t Table) bool { return t.Lineage != "" }):
		return needsFeature("the lineage of a table", featureLineage)
	case !s.Supports(FeatureGenerations) && slices.ContainsFunc(cmd.Tables, func(t Table) bool { return len(t.Generations) > 0 }):
		return needsFeature("a backup with the generations of logs", FeatureGenerations)
	case !s.Supports(FeatureColdRanges) && slices.ContainsFunc(cmd.Tables, func(t Table) bool { return t.Cold != Cold{} }):
		return needsFeature("cold", FeatureColdRanges)
	case !s.Supports(FeatureColumnBounds) && slices.ContainsFunc(cmd.Tables, func(t Table) bool { return t.HasDefaultBounds }):
		return needsFeature("a table with default bounds", FeatureColumnBounds)
	case !cmd.wellFormed():
		return reject(Malformed, "backup %s: invalid tables, connectors or revision", cmd.Backup)
	}
	r := &Restore{BeginRestore: cmd}
	r.renumber(s, c.now)
	r.placeCold(c.index)
	if err := r.place(s); err != nil {
		return reject(TooFewNodes, "%v", err)
	}
	trial := change{base: s, checkpoints: c.checkpoints.Clone()}
	trial.reserve(r)
	if err := errors.Join(trial.install(r).Check()...); err != nil {
		return reject(Malformed, "backup %s: %v", cmd.Backup, err)
	}
	c.reserve(r)
	return c.done()
}

// wellFormed checks what renumber, place and install rely on.
func (cmd *BeginRestore) wellFormed() bool {
	return len(cmd.Tablets) > 0 && cmd.Revise.Revision.Text != "" &&
		!slices.ContainsFunc(cmd.Tables, func(t Table) bool { return t.Validate() != nil }) &&
		!slices.ContainsFunc(cmd.Connectors, func(k SavedConnector) bool {
			invalid := slices.ContainsFunc(k.Marks, func(m offsets.Mark) bool { return !m.Valid() })
			negative := slices.ContainsFunc(k.Read, func(s Span) bool { return s.Next < 0 || s.Partition < 0 })
			return len(k.Versions) == 0 || invalid || negative
		})
}

func (c *change) reserve(r *Restore) {
	s := c.edit()
	s.Restore, s.NextTable, s.NextTablet = r, s.NextTable+TableID(len(r.Tables)), s.NextTablet+TabletID(len(r.Tablets))
	for i := range r.Tables {
		s.addColdStore(&r.Tables[i])
	}
	s.Definition.Online = true // its revision would undo what edited files changed meanwhile
}

// renumber assigns new ids in the order of the old ones, on which truncations rely. Each connector
// starts a new incarnation, which fences the owners of a dropped connector with its name.
func (r *Restore) renumber(s *Snapshot, now Micros) {
	next := func(old TabletID) TabletID {
		i, _ := slices.BinarySearchFunc(r.Tablets, old, func(t SavedTablet, id TabletID) int { return cmp.Compare(t.ID, id) })
		return s.NextTablet + TabletID(i)
	}
	for i := range r.Connectors {
		k := &r.Connectors[i]
		for j, t := range k.Truncations {
			k.Truncations[j].Below = next(t.Below)
		}
		for _, a := range k.Ahead {
			for j, old := range a.Tablets {
				a.Tablets[j] = next(old)
			}
		}
		k.Life = max(k.InForce().Version, s.lastVersion(k.Name)) + 1
		k.Coming = &ComingSettings{k.Life, k.InForce().Settings, k.InForce().Schema, now}
	}
	tables := map[TableID]TableID{}
	for i := range r.Tables {
		t, id := &r.Tables[i], s.NextTable+TableID(i)
		tables[t.ID] = id
		t.ID, t.Lease = id, PutLease{} // its floor is a table id of another cluster
		for _, p := range t.Partitions {
			for j, old := range p.Tablets {
				p.Tablets[j] = next(old)
			}
		}
	}
	for i := range r.Tablets {
		r.Tablets[i].ID, r.Tablets[i].Table = s.NextTablet+TabletID(i), tables[r.Tablets[i].Table]
	}
}

// placeCold gives a new directory to each table that has a cold setting. Its cold rowsets are copied
// there, and those of the other tables to the local disks. No table shares objects with its original.
func (r *Restore) placeCold(index uint64) {
	for i := range r.Tables {
		table := &r.Tables[i]
		table.ColdDirectory = ColdDirectory{}
		table.followCold(index)
		for _, t := range r.TabletsOf(table.ID) {
			cold := t.Image.ColdBytes
			if cold > 0 && table.Cold.Moves() {
				t.Offloaded = &OffloadPermit{Index: index}
			} else if cold > 0 && t.Asleep != nil {
				t.Asleep.Bytes, t.Asleep.Cold, t.Asleep.Warm = t.Asleep.Bytes+cold, 0, 0
			}
		}
	}
}

// place assigns the replicas. It uses no node that is down, because the restore would wait for it.
func (r *Restore) place(s *Snapshot) error {
	nodes := slices.DeleteFunc(slices.Clone(s.Nodes), func(n *Node) bool { return n.State == NodeDown })
	existing, floors := slices.Clone(s.Tablets), Snapshot{}
	for i := range r.Connectors {
		floors.Connectors = append(floors.Connectors, &r.Connectors[i].Connector)
	}
	for _, table := range r.Tables {
		own := r.TabletsOf(table.ID)
		placed, err := Place(nodes, table.Replicas, len(own), existing)
		if err != nil {
			return fmt.Errorf("table %s needs %d running nodes, and the cluster has %d", table.Name, table.Replicas, len(nodes))
		}
		for i, t := range own {
			t.Leader, t.MembersIndex, t.Fences, t.Wakes = placed[i].Leader, 1, floors.Floors(table.Name), 0
			if t.Asleep == nil && t.Image.Closed != 0 {
				t.Wakes = 1 // its leader reopens it, with the columns that it may have missed
			}
			for _, m := range placed[i].Replicas {
				t.Replicas = append(t.Replicas, Replica{Member: m, Voter: true})
				if !slices.Contains(r.Waiting, m) {
					r.Waiting = append(r.Waiting, m)
				}
			}
			existing = append(existing, &t.Tablet)
		}
	}
	return nil
}

// TabletsOf lists the tablets of a table.
func (s *SavedState) TabletsOf(table TableID) (list []*SavedTablet) {
	for i := range s.Tablets {
		if s.Tablets[i].Table == table {
			list = append(list, &s.Tablets[i])
		}
	}
	return list
}

func (cmd StageRestore) apply(c *change) Result {
	r := c.view().Restore
	if r == nil || r.ID != cmd.ID || !slices.Contains(r.Waiting, cmd.Member) {
		return c.unchanged()
	}
	if len(r.Waiting) > 1 {
		others := slices.DeleteFunc(slices.Clone(r.Waiting), func(m Member) bool { return m == cmd.Member })
		c.edit().Restore = &Restore{r.BeginRestore, others}
		return c.done()
	}
	if err := c.view().RestoreLost(); err != nil {
		return reject(Conflict, "%v", err)
	}
	for i := range r.Tablets {
		c.now = max(c.now, Micros(r.Tablets[i].Image.Last)) // or reads would miss rows from a cluster whose clock was ahead
	}
	done := r.Revise.apply(c)
	if done.Err() != nil {
		return done
	}
	s := c.install(r)
	_, cluster, _ := strings.Cut(r.Backup, "-") // as in vault.ID
	if s.Supports(featureLineage) && !slices.Contains(s.RestoredFrom, cluster) {
		s.RestoredFrom = append(slices.Clip(s.RestoredFrom), cluster)
	}
	return done
}

// apply drops the tables in the step that creates them, so that copied dead letters are deleted.
func (cmd CancelRestore) apply(c *change) Result {
	r := c.view().Restore
	if r == nil || r.ID != cmd.ID {
		return reject(Stale, "the restore has ended: nyala config history shows whether it was completed")
	}
	c.install(r)
	for _, t := range r.Tables {
		if !t.IsSystem() {
			DropTable{Table: t.Name}.apply(c)
		}
	}
	return c.done()
}

// install creates the tables and connectors of a restore, and ends it. The tables count as new: their
// tablets were saved at different times, and exports must not take them for the originals.
func (c *change) install(r *Restore) *Snapshot {
	s := c.edit()
	for _, t := range r.Tables {
		if t.IsSystem() {
			continue
		}
		if !c.view().Supports(FeatureSymptoms) {
			t.Symptoms = Symptoms{}
		}
		t.Created, t.Forgotten, t.Rebuilt.Origin, t.FormerName, t.ExpiryPass = c.now, 0, 0, "", ExpiryPass{}
		t.Successor = s.Supports(featureSuccessors)
		s.Tables = put(s.Tables, &t, tableID)
		s.inheritExports(r.Exports[t.Name], t.ID)
		if last, _ := s.LastPurge(t.Name); r.Purged[t.Name] > last.At {
			s.Purges = append(slices.Clip(s.Purges), Purge{t.Name, t.ID, r.Purged[t.Name], t.Lineage})
		}
		for _, saved := range r.TabletsOf(t.ID) {
			tablet := saved.Tablet
			s.Tablets = put(s.Tablets, &tablet, tabletID)
		}
	}
	for _, saved := range r.Connectors {
		var held []Position
		for i, span := range saved.Read {
			if span.First >= 0 {
				c.checkpoints.CreateIfAbsent(span.source(saved.Name), span.First)
			}
			c.checkpoints.RaiseMarked(span.source(saved.Name), span.Next, saved.Mark(i))
			if span.Limit > span.Next {
				c.checkpoints.ForgetEpoch(span.source(saved.Name))
			}
			held = append(held, Position{span.Topic, span.Partition, span.Limit})
		}
		k := c.activated(&saved.Connector, held)
		k.Desired, k.Since, k.Restored = Paused, c.now, true
		c.withConnector(k)
	}
	c.adoptGenerations()
	s.Restore = nil
	return s
}
