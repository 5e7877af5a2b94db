package catalog

// Recovery of tablets from permanent quorum loss.

import (
	"maps"
	"slices"

	"nyala/offsets"
)

// Recover declares machines permanently lost, and continues without them. It is the only command
// that lowers checkpoints, and it atomically makes all the changes that this requires:
//
//   - Each connector whose checkpoints are lowered gets a new settings version with the same
//     settings, and a new incarnation. The recovered tablets reject older versions from their first entry
//     on. Otherwise an owner that started at a higher checkpoint would send later records, and hide
//     the missing ones.
//   - The new version starts at the former checkpoints, and no later version starts below them. So
//     the contents of sleeping tablets stay final, although their ledgers are now above the
//     checkpoints.
//   - Connector.Reread has the former checkpoints.
//
// Tablets that lost nothing deduplicate the resent records by their ledgers.
type Recover struct {
	Lost       []Member   `json:"lost"`
	Tablets    []Survivor `json:"tablets,omitempty"`
	Connectors []Fallen   `json:"connectors,omitempty"`
	// Empty lists the tablets without a replica that are replaced by empty ones (apply_replace.go).
	Empty []Replacement `json:"empty,omitempty"`
	// Copies lists those of Tablets whose survivor is the unfinished copy of a move. Their tables record
	// them as losses. It needs FeatureReplacedTablets.
	Copies []Loss `json:"copies,omitempty"`
	// NextTablet is above every tablet id for which any node has files. A catalog that lost its
	// latest entries could otherwise reuse those ids.
	NextTablet TabletID `json:"nextTablet,omitempty"`
}

// lostTablesMax is how many table ids a recovery skips. The catalog may have lost a rebuild whose
// PutFloor the tablets still have.
const lostTablesMax = 1000

// Survivor is the replica from which a tablet is recovered. It has the newest log of the surviving
// replicas.
type Survivor struct {
	Tablet TabletID `json:"tablet"`
	Member Member   `json:"member"`
}

// Fallen is a rewind of checkpoints, to the offsets up to which the recovered tablets have a
// connector's records.
type Fallen struct {
	Connector string `json:"connector"`
	// From are the new checkpoints, sorted by source. A source that is not listed is read again
	// from where it started.
	From []Position `json:"from,omitempty"`
}

// Recovered forces a tablet's group to continue with one member, regardless of its log. The group's
// first membership report clears it.
type Recovered struct {
	Member Member `json:"member"`
	Number uint64 `json:"number"` // identifies the recovery: the index of its command
}

// Kind implements Command.
func (Recover) Kind() Kind { return KindRecover }

func (cmd Recover) apply(c *change) Result {
	if rejected := cmd.check(c.view()); rejected.Err() != nil {
		return rejected
	}

	// The catalog may have lost its latest entries, and must not reuse the ids that they assigned.
	s := c.edit()
	s.NextTablet = max(s.NextTablet, cmd.NextTablet)
	if s.Supports(featureLostTableIDs) {
		s.NextTable += lostTablesMax
	}

	// A lost data directory must never rejoin, because its logs may contradict the recovered ones.
	for _, lost := range cmd.Lost {
		if old, ok := s.Node(lost.Node); ok && old.Incarnation == lost.Incarnation && !s.IsGone(lost) {
			next := *old
			next.Past = append(slices.Clone(old.Past), lost.Incarnation)
			next.State, next.Since = NodeDown, c.now
			s.Nodes = put(s.Nodes, &next, func(n *Node) string { return n.Name })
		}
	}

	for _, survivor := range cmd.Tablets {
		c.recoverTablet(survivor)
	}
	c.noteCopies(cmd.Copies)

	c.rewind(cmd.Connectors)

	// A rebuild ends first, because a new tablet would otherwise start with its fences.
	if s.Rebuild != nil {
		c.abandonRebuild("the cluster was recovered after a lost quorum, so copied rows may be missing")
	}
	c.replaceByEmpty(cmd.Empty)
	return c.done()
}

// rewind makes connectors read again what recovered tablets may lack. One may have been dropped since
// the command was planned.
func (c *change) rewind(connectors []Fallen) {
	for _, rewind := range connectors {
		if old, ok := c.view().Connector(rewind.Connector); ok {
			c.withConnector(c.readAgain(old, rewind.From))
		}
	}
}

// recoverTablet makes a survivor the only replica of its tablet.
func (c *change) recoverTablet(survivor Survivor) {
	// The survivor's log may be older than the last reported membership. MembersIndex is reset, or
	// its next report would be rejected as stale.
	s := c.edit()
	old, _ := s.Tablet(survivor.Tablet)
	next := *old
	next.Replicas = []Replica{{Member: survivor.Member, Voter: true}}
	next.Leader = survivor.Member.Node
	next.Bootstrap, next.MembersIndex = nil, 0
	next.Recovered = &Recovered{Member: survivor.Member, Number: c.index}

	// A survivor that missed the tablet's sleep may lack rows, so the tablet is woken to receive
	// its records again. The steps below depend on whether it is awake after this.
	if old.IsBehind(survivor.Member) && !s.IsDropped(old) {
		next.Asleep, next.Missed = nil, nil
		next.Wakes, next.Woken = old.Wakes+1, c.now
	} else if old.Asleep == nil {
		next.Missed = nil // its index is of the lost log
	}
	s.Tablets = put(s.Tablets, &next, tabletID)

	// The catalog's own lost entries may have announced puts, expiries or moves to cold storage,
	// which the other tablets have executed. So it assumes that all of these have happened.
	if survivor.Tablet == SystemTablet {
		c.setEachProvenance(afterLostEntries)
		c.assumeExpired()
		c.assumeOffloaded()
	}
	c.assumeLostEntries(&next)
}

// noteCopies records that tablets continue from a replica for which no write has waited.
func (c *change) noteCopies(copies []Loss) {
	for _, loss := range copies {
		t, exists := c.view().Tablet(loss.Tablet)
		if !exists || t.ID == SystemTablet || !c.view().Supports(FeatureReplacedTablets) {
			continue
		}
		table, _ := c.view().TableByID(t.Table)
		next := *table
		c.addLoss(&next, loss)
		c.withTable(&next)
	}
}

// assumeLostEntries corrects what the catalog has recorded of the entries that a recovered or replaced
// tablet may lack.
func (c *change) assumeLostEntries(next *Tablet) {
	c.recoverSums(next)
	c.recoverCold(next)

	// An awake tablet may have lost the rows of direct writes, so a repeated request must be
	// written again. A sum would count such a request twice, and recoverSums has closed its writers
	// instead.
	s := c.edit()
	table, ok := s.TableByID(next.Table)
	if ok && next.Asleep == nil && table.Schema.SumColumn() == nil && s.Supports(featureRecoveredWrites) {
		s.Tables = put(s.Tables, table.withoutWrites(), tableID)
	}
}

func (cmd Recover) check(s *Snapshot) Result {
	for _, survivor := range cmd.Tablets {
		tablet, ok := s.Tablet(survivor.Tablet)
		if !ok {
			return reject(TabletNotFound, "there is no tablet %d", survivor.Tablet)
		}
		_, hasReplica := tablet.Replica(survivor.Member)
		if (!hasReplica && tablet.ID != SystemTablet) || slices.Contains(cmd.Lost, survivor.Member) || s.IsGone(survivor.Member) {
			return reject(Conflict, "tablet %d: %s has no replica to recover from", tablet.ID, survivor.Member)
		}
	}
	return s.checkReplacements(cmd.Empty, cmd.Lost)
}

// IsGone reports whether a member was replaced, removed or declared lost. It can never rejoin.
func (s *Snapshot) IsGone(m Member) bool {
	n, ok := s.Node(m.Node)
	return (ok && slices.Contains(n.Past, m.Incarnation)) || s.IsRemoved(m)
}

// readAgain rewinds a connector's checkpoints to from, so that it sends the records again that
// recovered tablets may have lost. No checkpoint is raised, and a source that from omits returns to
// its start. None is rewound below RereadMin. The caller stores the returned connector.
func (c *change) readAgain(old *Connector, from []Position) *Connector {
	// A new settings version and incarnation stop the current owners, which are beyond the lost
	// records. The version starts at the former checkpoints, so it is created before they are
	// lowered.
	next := *old
	version := old.InForce()
	version.Version = old.floor().Version + 1
	version.Since = c.now
	version.From = c.beginnings(old, nil)
	next.Versions = append(slices.Clone(old.Versions), version)
	next.Life = version.Version

	// A pending version must stay above the active one. Before the leader activates one, it writes
	// the offsets that seeks have skipped to nyala.gaps, which may have lost them. So a connector
	// with ended runs gets a pending version in any case.
	if old.Coming != nil {
		pending := *old.Coming
		pending.Version = version.Version + 1
		next.Coming = &pending
	}
	if len(old.Ended) > 0 {
		c.fenceOwners(&next)
	}

	target := map[offsets.Source]int64{}
	for _, position := range from {
		target[position.source(old.Name)] = position.Next
	}

	// An earlier recovery may still be catching up, so its former checkpoints are kept.
	reread := map[offsets.Source]int64{}
	for _, position := range old.Reread {
		reread[position.source(old.Name)] = position.Next
	}

	for source, checkpoint := range c.checkpoints.Clone().All() {
		if source.Connector != old.Name {
			continue
		}
		target[source] = max(target[source], c.view().RereadMin(old, source))
		c.checkpoints.ForgetEpoch(source) // a recovered catalog may be older than the tablets
		if target[source] >= checkpoint {
			continue
		}

		// If the topic has been deleted, the records cannot be read again, and become a gap.
		reread[source] = max(reread[source], checkpoint)
		lowered := c.checkpoints.Lower(source, target[source])
		if lowered < checkpoint {
			end := Position{Topic: source.Topic, Partition: source.Partition, Next: checkpoint}
			c.addDeletedGap(&next, Skip{Move: Move{Position: end}, First: lowered})
		}

		next.Window = next.Window.rewound(&next, source, lowered, c.now)

		if lowered < next.Versions[0].beginning(source) {
			// The versions for the records below were forgotten. Use the oldest remaining one for
			// them, which is better than losing the rows.
			next.Versions[0].From = nil
		}
	}

	next.Reread = nil
	for _, source := range slices.SortedFunc(maps.Keys(reread), offsets.Source.Compare) {
		next.Reread = append(next.Reread, Position{source.Topic, source.Partition, reread[source]})
	}
	return &next
}

// beginning returns the offset at which the version starts in a source.
func (v *SettingsVersion) beginning(s offsets.Source) int64 {
	for _, p := range v.From {
		if p.source(s.Connector) == s {
			return p.Next
		}
	}
	return 0
}

// Decided returns the offset below which every record of a source has been processed once: its
// checkpoint, or the one from before a recovery. Of those records, only the ones that a recovered
// tablet lost are missing.
func (s *Snapshot) Decided(source offsets.Source, checkpoint int64) int64 {
	if c, ok := s.Connector(source.Connector); ok {
		for _, p := range c.Reread {
			if p.source(c.Name) == source {
				return max(checkpoint, p.Next)
			}
		}
	}
	return checkpoint
}
