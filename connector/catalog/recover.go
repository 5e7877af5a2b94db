package catalog

// Recovery: tablets of which a majority is lost for good go on from what is left.

import (
	"maps"
	"slices"

	"nyala/offsets"
)

// Recover declares machines lost for good, and goes on without them. It is the only command that lets
// checkpoints fall, and it does so together with all that has to change with them:
//
//   - Each connector whose checkpoints fall gets a new settings version with the same settings, and a new
//     life. The recovered tablets refuse older versions from their first entry on. Otherwise an owner
//     that began at a higher checkpoint would send what lies behind it, and hide what is missing.
//   - The new version begins at the former checkpoints, and no later one begins below. So what sleeping
//     tablets hold was decided for good, although their ledgers are above the checkpoints now.
//   - Connector.Reread has the former checkpoints.
//
// Tablets that lost nothing drop by their ledgers what comes again.
type Recover struct {
	Lost       []Member   `json:"lost"`
	Tablets    []Survivor `json:"tablets,omitempty"`
	Connectors []Fallen   `json:"connectors,omitempty"`
	// NextTablet is above all tablets that any node has files of. A catalog that lost its end might
	// give their ids once more.
	NextTablet TabletID `json:"nextTablet,omitempty"`
}

// Survivor is the replica from which a tablet goes on. It has the newest log of those that are left.
type Survivor struct {
	Tablet TabletID `json:"tablet"`
	Member Member   `json:"member"`
}

// Fallen is how far the tablets that are recovered have the records of a connector.
type Fallen struct {
	Connector string `json:"connector"`
	// From are the new checkpoints, sorted by source. A source that is not listed is read again from
	// where it began.
	From []Position `json:"from,omitempty"`
}

// Recovered says that a tablet's group goes on with one member, whatever its log says. The group's
// first report of its members ends that.
type Recovered struct {
	Member Member `json:"member"`
	Number uint64 `json:"number"` // of this recovery: the index of its command
}

// Kind implements Command.
func (Recover) Kind() Kind { return KindRecover }

func (cmd Recover) apply(c *change) Result {
	if refused, ok := c.knowsMembers(); !ok {
		return refused
	}
	if refused := cmd.check(c.view()); refused.Err() != nil {
		return refused
	}
	s := c.edit()
	s.NextTablet = max(s.NextTablet, cmd.NextTablet)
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
		s.Tablets = put(s.Tablets, &next, tabletID)
		if t, ok := s.TableByID(old.Table); ok && old.Asleep == nil && s.Format >= FormatGuards {
			s.Tables = put(s.Tables, t.withoutWrites(), tableID)
		}
	}
	for _, f := range cmd.Connectors {
		if old, ok := s.Connector(f.Connector); ok { // it may have been dropped meanwhile
			s.Connectors = put(s.Connectors, c.readAgain(old, f.From), connectorName)
		}
	}
	return c.done()
}

func (cmd Recover) check(s *Snapshot) Result {
	for _, r := range cmd.Tablets {
		t, ok := s.Tablet(r.Tablet)
		if !ok {
			return refuse(TabletNotFound, "there is no tablet %d", r.Tablet)
		}
		if _, has := t.Replica(r.Member); !has && t.ID != SystemTablet || slices.Contains(cmd.Lost, r.Member) || s.IsGone(r.Member) {
			return refuse(Conflict, "tablet %d: %s has no replica that could go on", t.ID, r.Member)
		}
	}
	return Result{}
}

// IsGone tells whether a member was replaced, removed or declared lost: it never comes back.
func (s *Snapshot) IsGone(m Member) bool {
	n, ok := s.Node(m.Node)
	return ok && slices.Contains(n.Past, m.Incarnation) || s.IsRemoved(m)
}

// readAgain lets the checkpoints of a connector fall to new ones, where these are lower.
func (c *change) readAgain(old *Connector, from []Position) *Connector {
	next := *old
	last := old.InForce()
	last.Version, last.Since, last.From = old.floor().Version+1, c.now, c.beginnings(old, nil)
	next.Versions = append(slices.Clone(old.Versions), last)
	next.Life = last.Version
	if old.Coming != nil {
		coming := *old.Coming
		coming.Version = last.Version + 1
		next.Coming = &coming
	}
	to, reread := map[offsets.Source]int64{}, map[offsets.Source]int64{}
	for _, p := range from {
		to[p.source(old.Name)] = p.Next
	}
	for _, p := range old.Reread {
		reread[p.source(old.Name)] = p.Next
	}
	for s, at := range c.checkpoints.Clone().All() {
		if s.Connector != old.Name || to[s] >= at {
			continue
		}
		reread[s] = max(reread[s], at)
		if lower := c.checkpoints.Lower(s, to[s]); lower < next.Versions[0].beginning(s) {
			// Versions that decided about records below were forgotten. The oldest one that is left
			// decides about them now: better than no row.
			next.Versions[0].From = nil
		}
	}
	next.Reread = nil
	for _, s := range slices.SortedFunc(maps.Keys(reread), offsets.Source.Compare) {
		next.Reread = append(next.Reread, Position{s.Topic, s.Partition, reread[s]})
	}
	return &next
}

// beginning is the offset of a source where the version begins.
func (v *SettingsVersion) beginning(s offsets.Source) int64 {
	for _, p := range v.From {
		if p.source(s.Connector) == s {
			return p.Next
		}
	}
	return 0
}

// Decided is the offset below which every record of a source was decided once: its checkpoint, or the
// one from before a recovery. Only what a recovered tablet lost of them is missing.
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
