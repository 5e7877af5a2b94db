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
	s := c.edit()
	s.NextTablet = max(s.NextTablet, cmd.NextTablet)
	if s.Supports(featureLostTableIDs) {
		s.NextTable += lostTablesMax
	}
	for _, m := range cmd.Lost {
		if old, ok := s.Node(m.Node); ok && old.Incarnation == m.Incarnation && !s.IsGone(m) {
			next := *old
			next.Past = append(slices.Clone(old.Past), m.Incarnation)
			next.State, next.Since = NodeDown, c.now
			s.Nodes = put(s.Nodes, &next, func(n *Node) string { return n.Name })
		}
	}
	for _, r := range cmd.Tablets {
		old, _ := s.Tablet(r.Tablet)
		next := *old
		next.Replicas, next.Leader = []Replica{{Member: r.Member, Voter: true}}, r.Member.Node
		next.Bootstrap, next.MembersIndex = nil, 0
		next.Recovered = &Recovered{r.Member, c.index}
		if old.IsBehind(r.Member) && !s.IsDropped(old) { // it has to receive its records again
			next.Asleep, next.Missed, next.Wakes, next.Woken = nil, nil, old.Wakes+1, c.now
		} else if old.Asleep == nil {
			next.Missed = nil // its index is of the lost log
		}
		s.Tablets = put(s.Tablets, &next, tabletID)
		if r.Tablet == SystemTablet {
			c.setEachProvenance(afterLostEntries)
			c.assumeExpired()
			c.assumeOffloaded()
		}
		c.recoverSums(&next)
		c.recoverCold(&next)
		if t, ok := s.TableByID(old.Table); ok && next.Asleep == nil && t.Schema.SumColumn() == nil && s.Supports(featureRecoveredWrites) {
			s.Tables = put(s.Tables, t.withoutWrites(), tableID)
		}
	}
	for _, f := range cmd.Connectors {
		if old, ok := s.Connector(f.Connector); ok { // it may have been dropped meanwhile
			s.Connectors = put(s.Connectors, c.readAgain(old, f.From), connectorName)
		}
	}
	if s.Rebuild != nil {
		return c.abandonRebuild("the cluster was recovered after a lost quorum, so copied rows may be missing")
	}
	return c.done()
}

func (cmd Recover) check(s *Snapshot) Result {
	for _, r := range cmd.Tablets {
		t, ok := s.Tablet(r.Tablet)
		if !ok {
			return reject(TabletNotFound, "there is no tablet %d", r.Tablet)
		}
		if _, has := t.Replica(r.Member); !has && t.ID != SystemTablet || slices.Contains(cmd.Lost, r.Member) || s.IsGone(r.Member) {
			return reject(Conflict, "tablet %d: %s has no replica to recover from", t.ID, r.Member)
		}
	}
	return Result{}
}

// IsGone reports whether a member was replaced, removed or declared lost. It can never rejoin.
func (s *Snapshot) IsGone(m Member) bool {
	n, ok := s.Node(m.Node)
	return ok && slices.Contains(n.Past, m.Incarnation) || s.IsRemoved(m)
}

// readAgain lowers a connector's checkpoints to the given ones, where those are lower.
func (c *change) readAgain(old *Connector, from []Position) *Connector {
	next := *old
	last := old.InForce()
	last.Version, last.Since, last.From = old.floor().Version+1, c.now, c.beginnings(old, nil)
	next.Versions = append(slices.Clone(old.Versions), last)
	next.Life = last.Version
	if old.Coming != nil {
		pending := *old.Coming
		pending.Version = last.Version + 1
		next.Coming = &pending
	}
	if len(old.Ended) > 0 {
		c.fenceOwners(&next) // the leader then rewrites the skipped offsets, which nyala.gaps may have lost
	}
	to, reread := map[offsets.Source]int64{}, map[offsets.Source]int64{}
	for _, p := range from {
		to[p.source(old.Name)] = p.Next
	}
	for _, p := range old.Reread {
		reread[p.source(old.Name)] = p.Next
	}
	for s, at := range c.checkpoints.Clone().All() {
		if s.Connector == old.Name {
			to[s] = max(to[s], c.view().RereadMin(old, s))
			c.checkpoints.ForgetEpoch(s) // a recovered catalog may be older than the tablets
		}
		if s.Connector != old.Name || to[s] >= at {
			continue
		}
		reread[s] = max(reread[s], at)
		lower := c.checkpoints.Lower(s, to[s])
		if lower < at {
			c.addDeletedGap(&next, Skip{Move{Position: Position{s.Topic, s.Partition, at}}, lower})
		}
		if lower < next.Versions[0].beginning(s) {
			// The versions for the records below were forgotten. Use the oldest remaining one for
			// them, which is better than losing the rows.
			next.Versions[0].From = nil
		}
	}
	next.Reread = nil
	for _, s := range slices.SortedFunc(maps.Keys(reread), offsets.Source.Compare) {
		next.Reread = append(next.Reread, Position{s.Topic, s.Partition, reread[s]})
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
