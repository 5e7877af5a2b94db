package catalog

// Purges: which tables had one, and which nodes have yet to clean their disks.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Purge is the last purge of a table. It has no values, and outlives the table, because backups and
// Kafka may still have the rows.
type Purge struct {
	Table  string  `json:"table"`  // its name at the time
	Origin TableID `json:"origin"` // as in Table.Origin
	At     Micros  `json:"at"`     // a copy of the table from before this time may have purged rows

	Lineage string `json:"lineage,omitempty"` // as in Table
}

// LineageIn returns an id that a table of a cluster shares with the tables that rebuilds and restores
// have copied from it, or it from them.
func (t *Table) LineageIn(c Cluster) string { return cmp.Or(t.Lineage, lineageOf(c, t.Origin())) }

func lineageOf(c Cluster, origin TableID) string { return fmt.Sprintf("%s/%d", c.ID, origin) }

// Copies lists the other tables of a table's lineage. Below format 7, a rebuild recorded none in the
// old table, which is then known by its name.
func (s *Snapshot) Copies(t *Table) []*Table {
	return slices.DeleteFunc(slices.Clone(s.Tables), func(o *Table) bool {
		named := strings.HasPrefix(o.Name, t.Name+"_before_") || strings.HasPrefix(o.Name, t.FormerName+"_before_")
		return o.ID == t.ID || (o.LineageIn(s.Cluster) != t.LineageIn(s.Cluster) && !(o.Retired && named))
	})
}

// LastPurge returns the latest purge of any table that had this name, or is of the lineage of the
// table that has it now.
func (s *Snapshot) LastPurge(table string) (Purge, bool) {
	return s.lastPurge(s.orNamed(table), s.Cluster, 0)
}

func (s *Snapshot) orNamed(table string) *Table {
	t, _ := s.Table(table)
	return cmp.Or(t, &Table{TableSpec: TableSpec{Name: table}})
}

func (s *Snapshot) lastPurge(t *Table, of Cluster, since Micros) (Purge, bool) {
	for _, p := range slices.Backward(s.Purges) {
		related := cmp.Or(p.Lineage, lineageOf(s.Cluster, p.Origin)) == t.LineageIn(of) || (of.ID == s.Cluster.ID && p.Origin == t.ID)
		if p.At >= since && (p.Table == t.Name || related) {
			return p, true
		}
	}
	return Purge{}, false
}

// PurgeWarnings lists the risks of restoring the rows that a table of a cluster had at a time. It is
// empty unless this cluster has purged the table since.
func (s *Snapshot) PurgeWarnings(t *Table, of Cluster, at Micros) []string {
	p, _ := s.lastPurge(t, of, at)
	return Unrecoverable{Table: t.Name, Purged: p.At}.PurgeWarnings(at)
}

// RereadWarnings is PurgeWarnings for whoever has the records of these tables read again.
func (s *Snapshot) RereadWarnings(tables ...string) (list []string) {
	for _, name := range tables {
		list = append(list, s.PurgeWarnings(s.orNamed(name), s.Cluster, 0)...)
	}
	return list
}

// RecordPurge records that a table's tablets have the commands of a purge in their logs, and obliges
// every node to clean its disks.
type RecordPurge struct {
	Table  TableID `json:"table"`
	Forget bool    `json:"forget,omitempty"` // delete the dropped ranges now, because they cannot be rewritten

	Scope *PurgeScope `json:"scope,omitempty"` // needs featureNarrowPurges
}

// FinishPurge records that a node has cleaned its disks.
type FinishPurge struct {
	Member Member `json:"member"`
	Due    uint64 `json:"due"` // Node.PurgeDue when it began; if that is stale, nothing happens
}

// Kind implements Command.
func (RecordPurge) Kind() Kind { return KindRecordPurge }
func (FinishPurge) Kind() Kind { return KindFinishPurge }

func (cmd RecordPurge) apply(c *change) Result {
	t, rejected := c.deletable(cmd.Table)
	if t == nil {
		return rejected
	}
	s := c.edit()
	s.Purges = slices.DeleteFunc(slices.Clone(s.Purges), func(p Purge) bool { return p.Table == t.Name && p.Origin == t.Origin() })
	s.Purges = append(s.Purges, Purge{t.Name, t.Origin(), c.now, t.Lineage})
	if s.Supports(featurePurgedErrors) {
		s.RebuildError, _, _ = strings.Cut(s.RebuildError, "\n") // the other lines quote rows
	}
	s.PurgeScope = s.purgeScopeWith(cmd.Scope)
	for _, n := range s.Nodes {
		c.setPurgeDue(n, c.index)
	}
	if !cmd.Forget {
		return c.done()
	}
	next := *t
	for _, d := range t.Dropped {
		c.dropTablets(t, d.Tablets)
		next.Dropped = nil
		next.forget(d.Dropped)
	}
	return c.withTable(&next)
}

func (cmd FinishPurge) apply(c *change) Result {
	n, ok := c.view().Node(cmd.Member.Node)
	if !ok || n.Member() != cmd.Member || n.PurgeDue != cmd.Due || cmd.Due == 0 {
		return c.unchanged()
	}
	result := c.setPurgeDue(n, 0)
	if s := c.edit(); !s.anyPurgeDue() {
		s.PurgeScope = nil
	}
	return result
}

func (c *change) setPurgeDue(n *Node, due uint64) Result {
	next := *n
	next.PurgeDue = due
	return c.withNode(&next)
}

// purgeJoining makes a node clean its disks again if it gets a replica that it may copy from a node
// with an unfinished purge.
func (c *change) purgeJoining(next *Tablet) {
	old, exists := c.view().Tablet(next.ID)
	if !exists || len(c.view().Purges) == 0 || !slices.ContainsFunc(old.Replicas, func(r Replica) bool {
		n, ok := c.view().Node(r.Node)
		return ok && n.PurgeDue != 0 && n.State != NodeDown
	}) {
		return
	}
	for _, r := range next.Replicas {
		_, had := old.Replica(r.Member)
		if n, ok := c.view().Node(r.Node); ok && !had {
			c.setPurgeDue(n, c.index)
		}
	}
}
