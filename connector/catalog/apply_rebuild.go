package catalog

// The state of a rebuild, and the commands that begin, advance and end it.

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"nyala/internal/codes"
	"nyala/offsets"
	"nyala/store/schema"
)

// Rebuild copies a table into a hidden one with another layout, and then swaps the two. A cluster
// runs one at a time. Package rebuild does the work, and explains it.
type Rebuild struct {
	BeginRebuild
	Started Micros   `json:"started"`
	Pass    Pass     `json:"pass"`
	Paused  []string `json:"paused,omitempty"` // the connectors that it paused for the cut, and resumes when it ends
	Shares  Shares   `json:"shares,omitempty"` // of the current pass, or nil if the leader copies alone
}

// Pass is the progress in copying the changes of the interval (Since, At]. A pass first deletes the
// rows that were replaced or deleted, and then inserts the new ones, tablet by tablet.
type Pass struct {
	Number    int      `json:"number"` // from 1; 0 before the first
	Since     Micros   `json:"since"`
	At        Micros   `json:"at"`
	Inserting bool     `json:"inserting"`
	Tablet    TabletID `json:"tablet"`  // the old tablets below it are done
	First     int64    `json:"first"`   // the offset of that tablet's first row in the new tablets' ledgers
	Next      int64    `json:"next"`    // all rows below this offset are applied
	Rows      int64    `json:"rows"`    // of the old table as of At
	Checked   Micros   `json:"checked"` // when the hidden table had as many, after the pass; 0 until then
	Cut       bool     `json:"cut"`     // the connectors are paused; never reset
	Final     bool     `json:"final"`   // At was chosen after they had reached their cuts
	// Puts is what the old table's ledgers count, which the swap keeps for nyala verify.
	Puts PutRows `json:"puts,omitzero"`
}

// Rebuilt describes how a table replaced an earlier one.
type Rebuilt struct {
	Origin TableID `json:"origin"` // the first table of this line, by which engines know it
	Schema uint32  `json:"schema"` // its first schema version; lower ones are its predecessors'
	At     Micros  `json:"at"`     // its history starts after this time
}

// BeginRebuild creates the hidden table. The revision is stored only by the swap, so a rebuild that
// stops has nothing to undo.
type BeginRebuild struct {
	Old      TableID           `json:"old"`
	New      TableID           `json:"new"`      // Snapshot.NextTable, which keeps a late duplicate from beginning again
	Spec     TableSpec         `json:"spec"`     // its schema version follows the old table's
	Sources  []ColumnSource    `json:"sources"`  // by position in Spec
	Settings map[string]string `json:"settings"` // by connector, from the swap on; one that is missing keeps its own
	Revision Revision          `json:"revision"`
	// Rescued is nil if no connector rescues values. Before data format 8 it always is, and all values move.
	Rescued *RescuedMoves `json:"rescued,omitempty"`
}

// ColumnSource says where a rebuilt column's values come from.
type ColumnSource struct {
	Column schema.ColumnID `json:"column"`          // of the old table; 0 for a new column
	Nanos  int64           `json:"nanos,omitempty"` // the unit of numbers that become timestamps, or the reverse
}

// AdvanceRebuild replaces the progress if it is still From, so that a replaced leader changes
// nothing. Setting Cut pauses the connectors. A final pass that is checked swaps the tables. With
// Error, it ends the rebuild instead.
type AdvanceRebuild struct {
	New   TableID `json:"new"`
	From  Pass    `json:"from"`
	To    Pass    `json:"to"`
	Error string  `json:"error,omitempty"`
	Again bool    `json:"again,omitempty"` // with Error: begin again with a new hidden table, if possible

	Divide *Shares       `json:"divide,omitempty"` // the shares of the pass that To begins
	Share  *ShareAdvance `json:"share,omitempty"`  // advances only this share, and ignores To
}

// CancelRebuild ends a rebuild without a swap. With New 0, it dismisses the last one's error.
type CancelRebuild struct {
	New TableID `json:"new"`
}

// Kind implements Command.
func (BeginRebuild) Kind() Kind   { return KindBeginRebuild }
func (AdvanceRebuild) Kind() Kind { return KindAdvanceRebuild }
func (CancelRebuild) Kind() Kind  { return KindCancelRebuild }

const hiddenPrefix = systemPrefix + "rebuild_"

// IsHidden reports whether a name is that of a table that a rebuild is filling.
func IsHidden(table string) bool { return strings.HasPrefix(table, hiddenPrefix) }

// RetiredName returns the name that the old table gets.
func (cmd BeginRebuild) RetiredName() string {
	return fmt.Sprintf("%s_before_%d", cmd.Spec.Name, cmd.Revision.Number)
}

// Rebuilding reports whether a table is being rebuilt.
func (s *Snapshot) Rebuilding(table string) bool {
	return s.Rebuild != nil && s.Rebuild.Spec.Name == table
}

// Swapping reports whether a rebuild has paused a table's connectors. No other row may be written.
func (s *Snapshot) Swapping(table string) bool { return s.Rebuilding(table) && s.Rebuild.Pass.Cut }

// Busy explains why something is rejected during a rebuild.
func (r *Rebuild) Busy() string {
	return fmt.Sprintf("table %s is being rebuilt: try again afterwards, or run nyala table cancel-rebuild %[1]s", r.Spec.Name)
}

// held returns the earliest time as of which a rebuild still reads.
func (r *Rebuild) held() Micros {
	return cmp.Or(r.Pass.Since, r.Pass.At, r.Started)
}

// RebuildFailed reports whether RebuildError is about a table.
func (s *Snapshot) RebuildFailed(table string) bool {
	return codes.IsRebuildErrorOf(s.RebuildError, table)
}

// Origin returns the id that identifies a table across rebuilds.
func (t *Table) Origin() TableID { return cmp.Or(t.Rebuilt.Origin, t.ID) }

// CopiedBelow returns the offset below which a source's rows reached the table through a rebuild.
// versions are those of one run.
func (t *Table) CopiedBelow(versions []SettingsVersion, source offsets.Source) int64 {
	if t.Rebuilt.At == 0 || len(versions) == 0 {
		return 0
	}
	return versions[0].beginning(source)
}

func (cmd BeginRebuild) apply(c *change) Result {
	s := c.view()
	if err := cmd.Spec.Validate(); err != nil || len(cmd.Sources) != len(cmd.Spec.Schema.Columns) || cmd.Revision.Text == "" {
		return reject(Malformed, "rebuild of %s: invalid table, sources or revision: %v", cmd.Spec.Name, err)
	}
	old, ok := s.Table(cmd.Spec.Name)
	_, taken := s.Table(cmd.RetiredName())
	switch busy := s.Conflict(JobRebuild, cmd.Old); {
	case cmd.Revision.Source != "" && !s.Supports(featureRevisionSource):
		return needsFeature("the source of a revision", featureRevisionSource)
	case cmd.Rescued != nil && !s.Supports(FeatureRescuedMoves):
		return needsFeature("the rebuild of a table with rescued values", FeatureRescuedMoves)
	case cmd.Spec.Expire.IsSet() && !s.Supports(FeatureExpiry):
		return needsFeature("expire", FeatureExpiry)
	case cmd.Spec.Cold != Cold{} && !s.Supports(FeatureColdRanges):
		return needsFeature("cold", FeatureColdRanges)
	case s.Rebuild != nil && s.Rebuild.New == cmd.New && s.Rebuild.Revision == cmd.Revision:
		return c.unchanged()
	case busy != "":
		return reject(Conflict, "%s", busy)
	case !ok || old.ID != cmd.Old || cmd.New != s.NextTable || cmd.Revision.Number != s.Definition.Newest().Number+1 ||
		old.Change != nil || cmd.Spec.Schema.Version != old.Schema.Version+1:
		return reject(Stale, "table %s or the definition is being changed: run the command again", cmd.Spec.Name)
	case taken || len(cmd.RetiredName()) > nameMax:
		return reject(TableExists, "the old table cannot be kept as %s: that name is taken or too long", cmd.RetiredName())
	}
	if why := c.rewoundSums(cmd, old); why != "" {
		return reject(Conflict, "table %s: %s", old.Name, why)
	}
	hidden := cmd.Spec
	hidden.Name, hidden.Retain = fmt.Sprint(hiddenPrefix, cmd.New), 0 // it must accept every row
	hidden.Expire, hidden.Cold = Expiry{}, Cold{}                     // its ranges move after the swap
	if r := (CreateTable{hidden}).create(c, old.HasDefaultBounds); r.Err() != nil {
		return r
	}
	s = c.edit()
	s.Rebuild, s.RebuildError = &Rebuild{BeginRebuild: cmd, Started: c.now}, ""
	s.Definition.Online = true // the swap would undo what edited files changed meanwhile
	return c.done()
}

func (cmd AdvanceRebuild) apply(c *change) Result {
	r := c.view().Rebuild
	switch {
	case r == nil || r.New != cmd.New || r.Pass != cmd.From:
		return reject(Stale, "the rebuild has advanced or ended")
	case cmd.Error != "":
		c.abandonRebuild(cmd.Error)
		again := r.BeginRebuild
		if cmd.Again {
			again.New = c.view().NextTable
			again.apply(c) // a rejection leaves the error
		}
		return c.done()
	case (cmd.Divide != nil || cmd.Share != nil) && !c.view().Supports(FeatureRebuildShares):
		return needsFeature("a share of a rebuild", FeatureRebuildShares)
	case cmd.Share != nil:
		return c.advanceShare(*r, *cmd.Share)
	case cmd.To.Cut && c.view().Supports(featureUnfinishedWrites) && c.view().AwaitedWrite() != "":
		return reject(Conflict, "%s", c.view().AwaitedWrite())
	case cmd.To.Final && slices.ContainsFunc(c.view().ConnectorsOf(r.Spec.Name), c.mayWrite):
		return reject(Conflict, "a connector of table %s has not reached its cut", r.Spec.Name)
	case cmd.To.Final && cmd.To.Checked != 0:
		if why := c.unfinishedSums(r); why != "" {
			return c.abandonRebuild(why)
		}
		return c.swap(r, cmd.To)
	}
	next := *r
	next.Pass = cmd.To
	if cmd.Divide != nil && len(*cmd.Divide) > 0 {
		next.Shares = *cmd.Divide
	} else if cmd.To.Number != r.Pass.Number {
		next.Shares = nil
	}
	for _, k := range c.view().ConnectorsOf(r.Spec.Name) {
		if cmd.To.Cut && k.Desired == Running {
			SetDesired{Connector: k.Name, Desired: Paused}.apply(c)
			next.Paused = append(slices.Clip(next.Paused), k.Name)
		}
	}
	c.edit().Rebuild = &next
	return c.done()
}

// AwaitedWrite describes an unfinished direct write to the table that is being rebuilt, or returns
// "". Its retry after the swap would be applied again.
func (s *Snapshot) AwaitedWrite() string {
	t, _ := s.TableByID(s.Rebuild.Old)
	for _, w := range t.Writers {
		if last, ok := w.Unfinished(); ok {
			return fmt.Sprintf("sequence %d of source %s is unfinished: send it again, or run nyala job cancel '%s-%s'",
				last.Sequence, w.Name, JobWrite, WriteKey(t, w))
		}
	}
	return ""
}

func (c *change) mayWrite(k *Connector) bool { return k.Coming != nil || !k.AtCut(c.checkpoints.Get) }

func (cmd CancelRebuild) apply(c *change) Result {
	switch r := c.view().Rebuild; {
	case r != nil && r.New == cmd.New:
		return c.abandonRebuild("")
	case cmd.New != 0:
		return reject(Stale, "the rebuild has ended: nyala config history shows whether it was completed")
	}
	c.edit().RebuildError = ""
	return c.done()
}

// abandonRebuild deletes the hidden table. why is "" if the rebuild was cancelled.
func (c *change) abandonRebuild(why string) Result {
	s := c.edit()
	i, _ := search(s.Tables, s.Rebuild.New, tableID)
	for _, p := range s.Tables[i].Partitions {
		c.dropTablets(s.Tables[i], p.Tablets)
	}
	s.Tables = slices.Delete(s.Tables, i, i+1)
	if why != "" {
		s.RebuildError = codes.RebuildError(s.Rebuild.Spec.Name, why)
	}
	return c.endRebuild()
}

func (c *change) endRebuild() Result {
	for _, name := range c.view().Rebuild.Paused {
		SetDesired{Connector: name, Desired: Running}.apply(c)
	}
	c.edit().Rebuild = nil
	return c.done()
}

// swap stores the revision, exchanges the tables, and moves the connectors to the new one.
func (c *change) swap(r *Rebuild, last Pass) Result {
	connectors := c.view().ConnectorsOf(r.Spec.Name)
	if done := (Revise{Revision: r.Revision, Online: true}).apply(c); done.Err() != nil {
		return done
	}
	s := c.edit()
	old, _ := s.TableByID(r.Old)
	hidden, _ := s.TableByID(r.New)
	retired, next := *old, *hidden
	retired.Name, retired.Retired, retired.Writers, retired.Rebuilt.Origin = r.RetiredName(), true, nil, 0
	next.Name, next.FormerName, next.Retain, next.Writers = old.Name, old.FormerName, r.Spec.Retain, old.Writers
	retired.Expire, next.Expire = Expiry{}, r.Spec.Expire
	retired.Expired, next.ExpiryHold = c.view().ExpiredBy(old, c.now), c.holdOfNewExpiry(&next, old.ExpiryHold)
	next.CountedTopics, next.LettersRecovered = old.CountedTopics, old.LettersRecovered
	next.Generations = old.Generations
	next.Losses = old.Losses
	next.inheritSymptoms(old)
	for _, k := range connectors {
		retired.LoseConnector(k)
	}
	if n := last.Puts; n != (PutRows{}) {
		ledger := fmt.Sprint(vacantMark, r.New)
		next = *next.withWriter(Writer{Name: vacantMark + ledger, Ledger: ledger, Written: n.Written, Deleted: n.Deleted})
	}
	next.Rebuilt = Rebuilt{Origin: old.Origin(), Schema: next.Schema.Version, At: max(last.Checked, last.At, c.now)}
	if s.Supports(featureLineage) {
		retired.Lineage, next.Lineage = old.LineageIn(s.Cluster), old.Lineage
	}
	c.setProvenance(&next, c.afterRebuild(r, old))
	if r.Rescued != nil {
		next.Unmoved = r.Rescued.Unmoved
	}
	next.Forgotten = next.Rebuilt.At // an earlier read would find a part of the copy
	if old.Floor != math.MinInt64 && rangeText(old.Schema) == rangeText(next.Schema) &&
		(len(next.Partitions) == 0 || next.Partitions[0].Low >= old.Floor) {
		next.Floor = old.Floor
	}
	s.inheritExports(s.ExportsOf(old), next.ID)
	s.Exports = slices.DeleteFunc(slices.Clone(s.Exports), func(e Export) bool { return e.Table == old.ID })
	s.Tables = put(put(s.Tables, &retired, tableID), &next, tableID)
	for _, k := range connectors {
		// The earlier versions produce rows of the old table. A new incarnation restarts the connector's
		// instances, and rejects the checkpoints of those that still write the old table.
		moved, v := *k, k.InForce()
		v.Version, v.Schema, v.Since, v.From = v.Version+1, next.Schema.Version, c.now, c.beginnings(k, nil)
		v.Settings = cmp.Or(r.Settings[k.Name], v.Settings)
		if k.Unread != nil || k.Removed { // no earlier version is kept, so this one must start at the checkpoints
			v.From, moved.Unread = positionsOf(c.checkpoints, k.Name), nil
		}
		moved.Versions, moved.Truncations, moved.Ended = []SettingsVersion{v}, nil, slices.Clone(k.Ended)
		for i := range moved.Ended {
			moved.Ended[i].Versions = nil
		}
		moved.Life = v.Version
		c.withConnector(&moved)
	}
	return c.endRebuild()
}

func (s *Snapshot) checkRebuild(fault func(string, ...any)) {
	if r := s.Rebuild; r != nil {
		old, hasOld := s.TableByID(r.Old)
		if hidden, ok := s.TableByID(r.New); !ok || !hasOld || !IsHidden(hidden.Name) || old.Name != r.Spec.Name {
			fault("rebuild of %s: table %d or %d is missing, or has another name", r.Spec.Name, r.Old, r.New)
		}
	}
}
