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

// Restore is the running restore of a backup. Package restore does the work, in three steps:
//
//  1. BeginRestore gives the backup's tables and tablets new ids, and chooses nodes for their
//     replicas. They are kept here, where reads, writes and repairs do not see them.
//  2. Each of those nodes stages its replicas, which means that it copies their files from the
//     backup. It then proposes StageRestore.
//  3. The last StageRestore creates the tables and their paused connectors, all at once.
type Restore struct {
	BeginRestore
	Waiting []Member `json:"waiting"` // the nodes that have not staged all their replicas
}

// BeginRestore starts a restore. Its tables and connectors already have the names that they will
// get, but still the ids that they had in the backup.
//
// The cluster has its own system tables, such as the dead letters. The tablets of the backup's
// system tables are therefore only staged, so that their rows can be copied into those.
type BeginRestore struct {
	ID     TableID `json:"id"`     // Snapshot.NextTable, which keeps a late duplicate from beginning again
	From   string  `json:"from"`   // the location of the backup
	Backup string  `json:"backup"` // its id
	Node   string  `json:"node"`   // the node that has verified it, and serves it to nodes that cannot read it
	SavedState
	Names  map[string]string `json:"names"`  // the connectors' new names, by their names in the backup
	Revise Revise            `json:"revise"` // applied when the restore is complete

	// Replaces is set if the tablets replace lost ones. There are then no tables, connectors or revision.
	Replaces *FromBackup `json:"replaces,omitempty"`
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

// Stages reports whether a tablet belongs to the running restore, whose tablets have consecutive
// ids.
func (s *Snapshot) Stages(id TabletID) bool {
	restore := s.Restore
	return restore != nil && restore.Tablets[0].ID <= id && id <= restore.Tablets[len(restore.Tablets)-1].ID
}

// RestoreLost returns an error if the running restore has replicas on a node that is gone.
func (s *Snapshot) RestoreLost() error {
	for i := range s.Restore.Tablets {
		for _, replica := range s.Restore.Tablets[i].Replicas {
			if !s.isCurrent(replica.Member) || s.IsGone(replica.Member) {
				return fmt.Errorf("node %s has lost its data or was removed: run nyala restore --cancel, and restore again", replica.Node)
			}
		}
	}
	return nil
}

// Conflict returns why the restore cannot begin now, or nil: another job is in the way, a name is
// taken, or a connector has state that the cluster's data format cannot store.
func (cmd *BeginRestore) Conflict(s *Snapshot) error {
	if busy := s.Conflict(JobRestore, 0); busy != "" {
		return errors.New(busy)
	}

	for _, table := range cmd.Tables {
		if _, exists := s.Table(table.Name); exists && !table.IsSystem() {
			return fmt.Errorf("table %s exists: run nyala table drop %[1]s first, or restore beside it with --table and --as", table.Name)
		}
	}

	const needsFormat = "the backup needs data format %d: finish the upgrade of all nodes"
	for _, saved := range cmd.Connectors {
		if !s.Supports(featureAccounts) && (saved.Selectors != nil || saved.Gaps != nil || saved.Original != Original{}) {
			return fmt.Errorf(needsFormat, featureAccounts.Format())
		}
		if !s.Supports(featureSourceTables) && len(saved.Mirror.Identities)+len(saved.Mirror.Changes) > 0 {
			return fmt.Errorf(needsFormat, featureSourceTables.Format())
		}
		if !s.Supports(featurePositions) && (saved.Kafka != "" || saved.Marks != nil || saved.Diverged != nil) {
			return fmt.Errorf(needsFormat, featurePositions.Format())
		}
		if other, exists := s.Connector(saved.Name); exists {
			return fmt.Errorf("connector %s exists, and writes table %s: restore with --table and --as", saved.Name, other.Table)
		}
	}
	return nil
}

func (cmd BeginRestore) apply(c *change) Result {
	// A duplicate is recognized first, because it would conflict with the restore that it has
	// begun.
	view := c.view()
	if running := view.Restore; running != nil && running.ID == cmd.ID && running.Revise.Revision == cmd.Revise.Revision {
		return c.unchanged()
	}

	if err := cmd.Conflict(view); err != nil {
		return reject(Conflict, "%v", err)
	}
	if cmd.Replaces != nil {
		return cmd.beginReplacing(c)
	}
	if cmd.ID != view.NextTable || cmd.Revise.Revision.Number != view.Definition.Newest().Number+1 {
		return reject(Stale, "the definition has changed in the meantime: run the command again")
	}
	if rejected := cmd.checkFeatures(view); rejected.Err() != nil {
		return rejected
	}
	if !cmd.wellFormed() {
		return reject(Malformed, "backup %s: invalid tables, connectors or revision", cmd.Backup)
	}

	// The new ids come first. A cold directory is named after its table's id, and the tablets are
	// fenced with the settings versions that renumber gives the connectors.
	restore := &Restore{BeginRestore: cmd}
	restore.renumber(view, c.now)
	restore.placeCold(c.index)
	if err := restore.place(view); err != nil {
		return reject(TooFewNodes, "%v", err)
	}

	// A backup comes from outside, and might break the catalog's invariants once it is installed.
	// So the entire restore is first tried on a copy of the state, while it can still be rejected.
	trial := change{base: view, checkpoints: c.checkpoints.Clone()}
	trial.reserve(restore)
	if err := errors.Join(trial.install(restore).Check()...); err != nil {
		return reject(Malformed, "backup %s: %v", cmd.Backup, err)
	}

	c.reserve(restore)
	return c.done()
}

// wellFormed checks what renumber, place and install rely on.
func (cmd *BeginRestore) wellFormed() bool {
	isInvalidTable := func(table Table) bool { return table.Validate() != nil }
	isInvalidConnector := func(saved SavedConnector) bool {
		hasInvalidMark := slices.ContainsFunc(saved.Marks, func(m offsets.Mark) bool { return !m.Valid() })
		hasNegativePosition := slices.ContainsFunc(saved.Read, func(s Span) bool { return s.Next < 0 || s.Partition < 0 })
		return len(saved.Versions) == 0 || hasInvalidMark || hasNegativePosition
	}
	return len(cmd.Tablets) > 0 && cmd.Revise.Revision.Text != "" &&
		!slices.ContainsFunc(cmd.Tables, isInvalidTable) && !slices.ContainsFunc(cmd.Connectors, isInvalidConnector)
}

// reserve records the running restore, and takes the ids that renumber has assigned to it.
func (c *change) reserve(restore *Restore) {
	s := c.edit()
	s.Restore = restore
	c.assumeReplays()
	s.NextTable += TableID(len(restore.Tables))
	s.NextTablet += TabletID(len(restore.Tablets))
	for i := range restore.Tables {
		s.addColdStore(&restore.Tables[i])
	}

	// The restore's revision is stored only at its end, and would undo whatever edited
	// configuration files had changed in the meantime.
	s.Definition.Online = true
}

// renumber replaces the backup's ids, which may be in use here, with the next free ones. For
// example, if NextTablet is 40, the tablets 7, 9 and 12 become 40, 41 and 42. The order must stay,
// because a truncation empties all tablets below some id.
func (r *Restore) renumber(s *Snapshot, now Micros) {
	// An id that is not in the backup gets the new id of the next higher tablet. In the example, a
	// truncation below 10 becomes one below 42.
	newTabletID := func(old TabletID) TabletID {
		i, _ := slices.BinarySearchFunc(r.Tablets, old, func(t SavedTablet, id TabletID) int { return cmp.Compare(t.ID, id) })
		return s.NextTablet + TabletID(i)
	}

	for i := range r.Connectors {
		connector := &r.Connectors[i]
		for j, truncation := range connector.Truncations {
			connector.Truncations[j].Below = newTabletID(truncation.Below)
		}
		for _, ahead := range connector.Ahead {
			for j, old := range ahead.Tablets {
				ahead.Tablets[j] = newTabletID(old)
			}
		}

		// This cluster may have dropped a connector of the same name, whose owners may still send
		// rows and checkpoints. A new incarnation (Life) rejects their checkpoints, and a higher
		// settings version their rows. That version has the settings of the active one (InForce),
		// and is pending (Coming) until install activates it.
		active := connector.InForce()
		connector.Life = max(active.Version, s.lastVersion(connector.Name)) + 1
		connector.Coming = &ComingSettings{Version: connector.Life, Settings: active.Settings, Schema: active.Schema, Since: now}
	}

	newTableIDs := map[TableID]TableID{}
	for i := range r.Tables {
		table := &r.Tables[i]
		id := s.NextTable + TableID(i)
		newTableIDs[table.ID] = id
		table.ID = id
		table.Lease = PutLease{} // its floor is a table id of another cluster
		for _, partition := range table.Partitions {
			for j, old := range partition.Tablets {
				partition.Tablets[j] = newTabletID(old)
			}
		}
	}

	// The tablets themselves come last, because newTabletID searches their old ids.
	for i := range r.Tablets {
		tablet := &r.Tablets[i]
		tablet.ID = s.NextTablet + TabletID(i)
		tablet.Table = newTableIDs[tablet.Table]
	}
}

// placeCold decides where the rowsets that were in cold storage are restored to. A table with a
// cold setting gets a new directory there, so that it shares no objects with its original. Any
// other table gets them on the local disks. index is that of the command.
func (r *Restore) placeCold(index uint64) {
	for i := range r.Tables {
		table := &r.Tables[i]
		table.ColdDirectory = ColdDirectory{}
		table.followCold(index)

		// A tablet needs a permit to have cold rowsets. If they become local instead, the summary
		// of a sleeping tablet has to count them as local.
		for _, tablet := range r.TabletsOf(table.ID) {
			coldBytes := tablet.Image.ColdBytes
			if coldBytes > 0 && table.Cold.Moves() {
				tablet.Offloaded = &OffloadPermit{Index: index}
			} else if coldBytes > 0 && tablet.Asleep != nil {
				tablet.Asleep.Bytes += coldBytes
				tablet.Asleep.Cold = 0
				tablet.Asleep.Warm = 0
			}
		}
	}
}

// place chooses the nodes for the replicas, and lists those nodes in Waiting.
func (r *Restore) place(s *Snapshot) error {
	// A node that is down gets no replica, because the restore would wait for it.
	nodes := slices.DeleteFunc(slices.Clone(s.Nodes), func(n *Node) bool { return n.State == NodeDown })

	// The tablets must reject the rows of older settings versions. The catalog does not have the
	// connectors yet, so their floors are taken from a view that has nothing else.
	onlyConnectors := Snapshot{}
	for i := range r.Connectors {
		onlyConnectors.Connectors = append(onlyConnectors.Connectors, &r.Connectors[i].Connector)
	}

	// Each table counts the tablets of the previous ones as existing, so that all of them are
	// balanced together.
	existing := slices.Clone(s.Tablets)
	for _, table := range r.Tables {
		tablets := r.TabletsOf(table.ID)
		placed, err := Place(nodes, table.Replicas, len(tablets), existing)
		if err != nil {
			return fmt.Errorf("table %s needs %d running nodes, and the cluster has %d", table.Name, table.Replicas, len(nodes))
		}

		for i, tablet := range tablets {
			tablet.Leader = placed[i].Leader
			tablet.MembersIndex = 1
			tablet.Fences = onlyConnectors.Floors(table.Name)

			// A tablet may have been saved while it was closed to rows, but not asleep. It counts
			// as woken, so that its leader reopens it, with the columns that it may have missed.
			tablet.Wakes = 0
			if tablet.Asleep == nil && tablet.Image.Closed != 0 {
				tablet.Wakes = 1
			}

			for _, member := range placed[i].Replicas {
				tablet.Replicas = append(tablet.Replicas, Replica{Member: member, Voter: true})
				if !slices.Contains(r.Waiting, member) {
					r.Waiting = append(r.Waiting, member)
				}
			}
			existing = append(existing, &tablet.Tablet)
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
	restore := c.view().Restore
	if restore == nil || restore.ID != cmd.ID || !slices.Contains(restore.Waiting, cmd.Member) {
		return c.unchanged()
	}

	if len(restore.Waiting) > 1 {
		others := slices.DeleteFunc(slices.Clone(restore.Waiting), func(m Member) bool { return m == cmd.Member })
		c.edit().Restore = &Restore{BeginRestore: restore.BeginRestore, Waiting: others}
		return c.done()
	}

	// This is the last node. But a node that has reported earlier may have lost its files since.
	if err := c.view().RestoreLost(); err != nil {
		return reject(Conflict, "%v", err)
	}

	// The cluster that took the backup may have had a clock that was ahead, and reads would miss
	// the rows from the future. So the clock is raised before it becomes the tables' creation time.
	for i := range restore.Tablets {
		c.now = max(c.now, Micros(restore.Tablets[i].Image.Last))
	}

	if restore.Replaces != nil {
		return c.finishReplacing(restore)
	}

	// The revision comes before the tables, because it is the last step that can be rejected.
	result := restore.Revise.apply(c)
	if result.Err() != nil {
		return result
	}
	s := c.install(restore)

	// The expiry of backups needs to know whose backups were restored here. A backup's id has the
	// start of its cluster's id after the hyphen (vault.ID).
	_, cluster, _ := strings.Cut(restore.Backup, "-")
	if s.Supports(featureLineage) && !slices.Contains(s.RestoredFrom, cluster) {
		s.RestoredFrom = append(slices.Clip(s.RestoredFrom), cluster)
	}
	return result
}

func (cmd CancelRestore) apply(c *change) Result {
	restore := c.view().Restore
	if restore == nil || restore.ID != cmd.ID {
		return reject(Stale, "the restore has ended: nyala config history shows whether it was completed")
	}

	// The nodes may already have copied dead letters into the system tables. Creating the tables
	// and dropping them in the same step starts the usual cleanup, which deletes those rows.
	c.install(restore)
	for _, table := range restore.Tables {
		if !table.IsSystem() {
			DropTable{Table: table.Name}.apply(c)
		}
	}
	return c.done()
}

// install creates the tables and connectors of a restore, and ends it. It returns the new state.
func (c *change) install(restore *Restore) *Snapshot {
	s := c.edit()
	for _, table := range restore.Tables {
		if !table.IsSystem() {
			c.installTable(restore, table)
		}
	}

	// The connectors follow the tables, whose sleep ledgers affect where their settings start. Topics
	// that were read under an older data format are adopted last, which needs tables and connectors.
	for _, saved := range restore.Connectors {
		c.installConnector(saved)
	}
	c.adoptGenerations()

	s.Restore = nil
	return s
}

// installTable creates one table of a restore, with its tablets.
func (c *change) installTable(restore *Restore, table Table) {
	s := c.edit()
	if !s.Supports(featureSymptoms) {
		table.Symptoms = Symptoms{}
	}

	// The table counts as new. Its tablets were saved at different times, so it has no consistent
	// history, and exports must not take it for the original.
	table.Created = c.now
	table.Forgotten = 0
	table.Refill.Exact, table.Refill.Inexact = nil, nil // those ids may be another tablet's here
	table.Rebuilt.Origin = 0
	table.FormerName = ""
	table.ExpiryPass = ExpiryPass{}
	table.Successor = s.Supports(featureSuccessors)
	s.Tables = put(s.Tables, &table, tableID)
	s.inheritExports(restore.Exports[table.Name], table.ID)

	// Kafka and older backups may still have purged rows, so the cluster has to know of the last
	// purge.
	purged := restore.Purged[table.Name]
	if known, _ := s.LastPurge(table.Name); purged > known.At {
		s.Purges = append(slices.Clip(s.Purges), Purge{Table: table.Name, Origin: table.ID, At: purged, Lineage: table.Lineage})
	}

	for _, saved := range restore.TabletsOf(table.ID) {
		tablet := saved.Tablet
		s.Tablets = put(s.Tablets, &tablet, tabletID)
	}
}

// installConnector creates one connector of a restore, with its checkpoints. It is paused.
func (c *change) installConnector(saved SavedConnector) {
	var storedBelow []Position
	for i, span := range saved.Read {
		// A checkpoint remembers the offset at which it was created as the start of its source. So
		// it is created there first, if that start is known, and then raised.
		source := span.source(saved.Name)
		if span.First >= 0 {
			c.checkpoints.CreateIfAbsent(source, span.First)
		}
		c.checkpoints.RaiseMarked(source, span.Next, saved.Mark(i))

		// The records above the checkpoint may be of a newer leader epoch than its mark has.
		if span.Limit > span.Next {
			c.checkpoints.ForgetEpoch(source)
		}
		storedBelow = append(storedBelow, Position{Topic: span.Topic, Partition: span.Partition, Next: span.Limit})
	}

	// The settings version from renumber starts after all records that the tablets have.
	connector := c.activated(&saved.Connector, storedBelow)
	connector.Desired, connector.Since = Paused, c.now
	connector.Restored = true
	c.withConnector(connector)
}
