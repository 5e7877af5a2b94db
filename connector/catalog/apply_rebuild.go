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
	// AcceptsWrites is set if direct writes continue while it copies (WritePause). It is decided at the
	// beginning, so it does not change when the data format rises.
	AcceptsWrites bool `json:"acceptsWrites,omitempty"`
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
	Final     bool     `json:"final"`   // At was chosen after they had reached their cuts, and direct writes had ended
	// AfterCut marks a pass that follows the cut, and only serves to shorten the pause of direct writes.
	AfterCut bool       `json:"afterCut,omitempty"`
	Writes   WritePause `json:"writes,omitzero"`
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
// nothing. Setting Cut pauses the connectors, and Writes.Paused the direct writes. A final pass that is
// checked swaps the tables. With Error, it ends the rebuild instead.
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

// Swapping reports whether a rebuild has paused a table's connectors. No replay may write a row either.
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
	view := c.view()
	if err := cmd.Spec.Validate(); err != nil || len(cmd.Sources) != len(cmd.Spec.Schema.Columns) || cmd.Revision.Text == "" {
		return reject(Malformed, "rebuild of %s: invalid table, sources or revision: %v", cmd.Spec.Name, err)
	}

	// A duplicate is recognized before the conflicts, because it would conflict with the rebuild
	// that it has begun. The name for the old table is checked now and then stays reserved, because
	// the swap does not check it.
	old, ok := view.Table(cmd.Spec.Name)
	_, retiredNameTaken := view.Table(cmd.RetiredName())
	switch busy := view.Conflict(JobRebuild, cmd.Old); {
	case cmd.Revision.Source != "" && !view.Supports(featureRevisionSource):
		return needsFeature("the source of a revision", featureRevisionSource)
	case cmd.Rescued != nil && !view.Supports(featureRescuedMoves):
		return needsFeature("the rebuild of a table with rescued values", featureRescuedMoves)
	case cmd.Spec.Expire.IsSet() && !view.Supports(featureExpiry):
		return needsFeature("expire", featureExpiry)
	case cmd.Spec.Cold != Cold{} && !view.Supports(featureColdRanges):
		return needsFeature("cold", featureColdRanges)
	case view.Rebuild != nil && view.Rebuild.New == cmd.New && view.Rebuild.Revision == cmd.Revision:
		return c.unchanged()
	case busy != "":
		return reject(Conflict, "%s", busy)
	case !ok || old.ID != cmd.Old || cmd.New != view.NextTable || cmd.Revision.Number != view.Definition.Newest().Number+1 ||
		old.Change != nil || cmd.Spec.Schema.Version != old.Schema.Version+1:
		return reject(Stale, "table %s or the definition is being changed: run the command again", cmd.Spec.Name)
	case retiredNameTaken || len(cmd.RetiredName()) > nameMax:
		return reject(TableExists, "the old table cannot be kept as %s: that name is taken or too long", cmd.RetiredName())
	}
	if why := c.rewoundSums(cmd, old); why != "" {
		return reject(Conflict, "table %s: %s", old.Name, why)
	}

	// The hidden table must accept and keep every row, so it has no retention and no expiry. Its
	// ranges move to cold storage only after the swap. Creating it is the last step that can be
	// rejected.
	hidden := cmd.Spec
	hidden.Name = fmt.Sprint(hiddenPrefix, cmd.New)
	hidden.Retain = 0
	hidden.Expire = Expiry{}
	hidden.Cold = Cold{}
	if created := (CreateTable{hidden}).create(c, old.HasDefaultBounds); created.Err() != nil {
		return created
	}

	s := c.edit()
	s.Rebuild = &Rebuild{BeginRebuild: cmd, Started: c.now, AcceptsWrites: s.Supports(featureRebuildWrites) && !old.Retired}
	s.RebuildError = ""

	// The swap stores the rebuild's revision, and would undo whatever edited configuration files
	// had changed in the meantime.
	s.Definition.Online = true
	return c.done()
}

func (cmd AdvanceRebuild) apply(c *change) Result {
	rebuild := c.view().Rebuild
	switch {
	case rebuild == nil || rebuild.New != cmd.New || rebuild.Pass != cmd.From:
		return reject(Stale, "the rebuild has advanced or ended")
	case cmd.Error != "":
		c.abandonRebuild(cmd.Error)
		again := rebuild.BeginRebuild
		if cmd.Again {
			again.New = c.view().NextTable
			again.apply(c) // if it is rejected, RebuildError stays
		}
		return c.done()
	case (cmd.Divide != nil || cmd.Share != nil) && !c.view().Supports(featureRebuildShares):
		return needsFeature("a share of a rebuild", featureRebuildShares)
	case cmd.Share != nil:
		return c.advanceShare(*rebuild, *cmd.Share)
	// A direct write after the final pass would be lost, and an unfinished one would be applied again
	// by its retry after the swap.
	case c.view().writeInTheWay(cmd.To) != "":
		return reject(Conflict, "%s", c.view().writeInTheWay(cmd.To))
	// A row that a connector wrote after the final pass would be missing from the new table.
	case cmd.To.Final && slices.ContainsFunc(c.view().ConnectorsOf(rebuild.Spec.Name), c.mayWrite):
		return reject(Conflict, "a connector of table %s has not reached its cut", rebuild.Spec.Name)
	case cmd.To.Final && cmd.To.Checked != 0:
		if why := c.unfinishedSums(rebuild); why != "" {
			return c.abandonRebuild(why)
		}
		return c.swap(rebuild, cmd.To)
	}

	// Shares belong to one pass, so a new pass does not keep those of the previous one.
	next := *rebuild
	next.Pass = cmd.To
	if cmd.Divide != nil && len(*cmd.Divide) > 0 {
		next.Shares = *cmd.Divide
	} else if cmd.To.Number != rebuild.Pass.Number {
		next.Shares = nil
	}

	// The pause raises PutFloor, with which the puts in flight are then fenced.
	if cmd.To.Writes.Paused && !rebuild.Pass.Writes.Paused {
		c.edit().NextTable++
	}

	// The cut pauses the connectors. Only those that were running are recorded, so that the end of
	// the rebuild does not resume one that the operator has paused.
	for _, connector := range c.view().ConnectorsOf(rebuild.Spec.Name) {
		if cmd.To.Cut && connector.Desired == Running {
			SetDesired{Connector: connector.Name, Desired: Paused}.apply(c)
			next.Paused = append(slices.Clip(next.Paused), connector.Name)
		}
	}
	c.edit().Rebuild = &next
	return c.done()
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

// swap completes a rebuild in one step. The hidden table takes the name and the connectors of the
// old one, which stays under its retired name. last is the final pass.
func (c *change) swap(r *Rebuild, last Pass) Result {
	// The revision comes first, because it is the only step that can be rejected.
	connectors := c.view().ConnectorsOf(r.Spec.Name)
	if revised := (Revise{Revision: r.Revision, Online: true}).apply(c); revised.Err() != nil {
		return revised
	}

	s := c.edit()
	old, _ := s.TableByID(r.Old)
	retired := c.retiredTable(r, old, connectors)
	rebuilt := c.rebuiltTable(r, old, last)
	s.Tables = put(put(s.Tables, retired, tableID), rebuilt, tableID)

	// The exports continue with the new table. It inherits them before the old table loses them.
	s.inheritExports(s.ExportsOf(old), rebuilt.ID)
	s.Exports = slices.DeleteFunc(slices.Clone(s.Exports), func(e Export) bool { return e.Table == old.ID })

	// Connectors refer to their table by name, so they already write the new one. They get its
	// schema before endRebuild resumes them.
	for _, connector := range connectors {
		c.moveConnector(connector, r.Settings[connector.Name], rebuilt.Schema.Version)
	}
	return c.endRebuild()
}

// retiredTable returns the old table of a rebuild as it is after the swap.
func (c *change) retiredTable(r *Rebuild, old *Table, connectors []*Connector) *Table {
	retired := *old
	retired.Name = r.RetiredName()
	retired.Retired = true

	// Its rows stop expiring, but it may lack those that have expired so far.
	retired.Expire = Expiry{}
	retired.Expired = c.view().ExpiredBy(old, c.now)

	// The new table takes over the writers, the connectors, and the id by which engines know the
	// table. Only the lineage still relates the two.
	retired.Writers = nil
	for _, connector := range connectors {
		retired.LoseConnector(connector)
	}
	retired.Rebuilt.Origin = 0
	if c.view().Supports(featureLineage) {
		retired.Lineage = old.LineageIn(c.view().Cluster)
	}
	return &retired
}

// rebuiltTable returns the hidden table of a rebuild as it is after the swap.
func (c *change) rebuiltTable(r *Rebuild, old *Table, last Pass) *Table {
	hidden, _ := c.view().TableByID(r.New)
	next := *hidden
	next.Name, next.FormerName = old.Name, old.FormerName

	// The hidden table had to keep every row, so retention and expiry start only now. The hold
	// depends on both the name and the expiry.
	next.Retain = r.Spec.Retain
	next.Expire = r.Spec.Expire
	next.ExpiryHold = c.holdOfNewExpiry(&next, old.ExpiryHold)

	// It has the rows of the old table, so it inherits what is known about where they came from.
	next.Writers = old.Writers
	next.CountedTopics = old.CountedTopics
	next.LettersRecovered = old.LettersRecovered
	next.Generations = old.Generations
	next.Losses = old.Losses
	next.Refill = old.Refill
	next.inheritSymptoms(old)
	if c.view().Supports(featureLineage) {
		next.Lineage = old.Lineage
	}
	c.setProvenance(&next, c.afterRebuild(r, old))
	if r.Rescued != nil {
		next.Unmoved = r.Rescued.Unmoved
	}

	// Only the old table's ledgers count its puts. A vacant writer keeps those totals for nyala
	// verify.
	if puts := last.Puts; puts != (PutRows{}) {
		ledger := fmt.Sprint(vacantMark, r.New)
		next = *next.withWriter(Writer{Name: vacantMark + ledger, Ledger: ledger, Written: puts.Written, Deleted: puts.Deleted})
	}

	// Its history starts at the swap, because an earlier read would find a part of the copy.
	next.Rebuilt = Rebuilt{Origin: old.Origin(), Schema: next.Schema.Version, At: max(last.Checked, last.At, c.now)}
	next.Forgotten = next.Rebuilt.At

	// Dropped ranges must not be created again. But the old floor is valid only for the same range
	// column and width, and only if no range of the copy is below it.
	hasSameRanges := rangeText(old.Schema) == rangeText(next.Schema)
	isAboveFloor := len(next.Partitions) == 0 || next.Partitions[0].Low >= old.Floor
	if old.Floor != math.MinInt64 && hasSameRanges && isAboveFloor {
		next.Floor = old.Floor
	}
	return &next
}

// moveConnector gives a connector the settings version with which it writes a rebuilt table. If
// settings is "", it keeps its own.
func (c *change) moveConnector(old *Connector, settings string, schemaVersion uint32) {
	moved := *old
	version := old.InForce()
	version.Version++
	version.Settings = cmp.Or(settings, version.Settings)
	version.Schema = schemaVersion
	version.Since = c.now
	version.From = c.beginnings(old, nil)

	// The connector may not have read up to its cut, if it or one of its topics was removed. No
	// earlier version is kept for the records in between, so this one must start at the
	// checkpoints.
	if old.Unread != nil || old.Removed {
		version.From = positionsOf(c.checkpoints, old.Name)
		moved.Unread = nil
	}

	// The earlier versions produce rows of the old table, and the truncations concern its tablets.
	moved.Versions = []SettingsVersion{version}
	moved.Truncations = nil
	moved.Ended = slices.Clone(old.Ended)
	for i := range moved.Ended {
		moved.Ended[i].Versions = nil
	}

	// A new incarnation restarts the connector's instances, and rejects the checkpoints of those
	// that still write the old table.
	moved.Life = version.Version
	c.withConnector(&moved)
}

func (s *Snapshot) checkRebuild(fault func(string, ...any)) {
	if r := s.Rebuild; r != nil {
		old, hasOld := s.TableByID(r.Old)
		if hidden, ok := s.TableByID(r.New); !ok || !hasOld || !IsHidden(hidden.Name) || old.Name != r.Spec.Name {
			fault("rebuild of %s: table %d or %d is missing, or has another name", r.Spec.Name, r.Old, r.New)
		}
	}
}
