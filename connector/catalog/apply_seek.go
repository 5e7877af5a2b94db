package catalog

// Seeks, and the runs into which they divide a connector's work.

import (
	"cmp"
	"slices"

	"nyala/offsets"
)

// Seek moves the checkpoints of a paused connector, all at once.
//
// Moving them is not enough: ledgers would drop the records of a rewind, and a skip would leave no
// trace. So it also starts a new run:
//
//   - Segments name the run, so that the ledgers of earlier runs do not apply (offsets.InRun).
//   - A new incarnation rejects the checkpoints of earlier owners, and a new settings version their rows.
//   - The active settings apply from offset 0 on. The ended run keeps its own, for `nyala verify`.
//   - The leader writes the skipped offsets to nyala.gaps before it activates that version.
type Seek struct {
	Connector string `json:"connector"`
	Version   uint32 `json:"version"` // the active settings version that the proposer saw
	To        []Move `json:"to"`      // other sources keep their checkpoints
	// Force accepts an incomplete cut, whose records Kafka may never deliver again.
	Force bool `json:"force,omitempty"`
	// Gaps are the offsets below To in the sources without a checkpoint.
	Gaps []Gap `json:"gaps,omitempty"`
	// Ends are the ends of the logs, for a forced seek of a table with a sum. A truncated log ends below
	// the checkpoint, and a move to its end repeats no record.
	Ends []Position `json:"ends,omitempty"`

	// The remaining fields need featurePositions, and describe a move (apply_move.go).

	Kafka   string            `json:"kafka,omitempty"`   // the id of the Kafka cluster that To is in
	Left    []offsets.TopicID `json:"left,omitempty"`    // the topics that the connector no longer reads
	Copies  []Copy            `json:"copies,omitempty"`  // for the sources of To in which the position is known
	Lagging []Copy            `json:"lagging,omitempty"` // for those in which the stored records were not found
	// Continued are the sources of Carried whose records keep the generation and offsets of the original.
	Continued []Continued `json:"continued,omitempty"`
	Order     Order       `json:"order,omitzero"`
	Carried   []Ahead     `json:"carried,omitempty"` // all of Connector.Ahead, with the offsets of the copies
}

// Move is the new checkpoint of a source.
type Move struct {
	Position
	Name string `json:"name"` // of the topic
}

// EndedRun is what a connector did between two seeks.
type EndedRun struct {
	Run      uint32            `json:"run"`
	Until    uint32            `json:"until"` // the next run
	Ended    Micros            `json:"ended"`
	Versions []SettingsVersion `json:"versions,omitempty"` // nil if it summarizes several old runs
	Read     []Span            `json:"read,omitempty"`
	Skipped  []Skip            `json:"skipped,omitempty"` // by the seek that ended it
	// Lost are the offsets from First to Limit that it read, and that Kafka then lost and reused.
	Lost []Span `json:"lost,omitempty"`
}

// Span is the part of a source that a run read. It decided all records from First to Next, and
// none from Limit on. Limit is above Next only after a forced seek.
type Span struct {
	Position
	First int64 `json:"first"`
	Limit int64 `json:"limit"`
}

// Skip is a range of offsets, from First to Next, that a seek passed and no run had read.
type Skip struct {
	Move
	First int64 `json:"first"`
}

// SkipReason is the reason of a Skip in nyala.gaps.
const SkipReason = "seek"

// runsKept bounds a connector's ended runs. Apply enforces it, so it is part of the format.
const runsKept = 16

// Kind implements Command.
func (Seek) Kind() Kind { return KindSeek }

// Source returns the position's source for a connector.
func (p Position) Source(connector string) offsets.Source { return p.source(connector) }

func (cmd Seek) apply(c *change) Result {
	old, rejected := c.connectorToNote(cmd.Connector)
	switch {
	case old == nil:
		return rejected
	case cmd.Gaps != nil && !c.view().Supports(featureAccounts):
		return needsFeature("the gap of a new source", featureAccounts)
	case cmd.moves() && !c.view().Supports(featurePositions):
		return needsFeature("a move to a copy of a topic", featurePositions)
	case slices.ContainsFunc(cmd.Copies, func(o Copy) bool { return !(offsets.Mark{Tail: o.Tail}).Valid() }):
		return reject(Malformed, "connector %s: the fingerprint of a copy is out of bounds", old.Name)
	case slices.ContainsFunc(cmd.To, func(m Move) bool { return m.Next < 0 || m.Partition < 0 }):
		return reject(Malformed, "connector %s: a partition or offset is negative", old.Name)
	// A duplicate is recognized before the checks below, which would reject it as stale: the seek
	// has announced the next settings version.
	case old.Run == cmd.Version+1 && cmd.started(c.checkpoints):
		return c.unchanged()
	case old.Desired == Running:
		return reject(Conflict, "connector %s is running: pause it first", old.Name)
	case old.Coming != nil || old.InForce().Version != cmd.Version:
		return reject(Stale, "connector %s has changed in the meantime: run the command again", old.Name)
	case !cmd.Force && cmd.Carried == nil && (!old.AtCut(c.checkpoints.Get) || old.Unfinished(cmd.Left, c.checkpoints.Get) != nil):
		return reject(Conflict, "connector %s has not finished pausing", old.Name)
	}

	// A forced return from a mirror may imply that the original has lost records. The check of the
	// sums and the steps below must see that as a divergence.
	old = old.WithLostOriginals(cmd, c.checkpoints.Get)
	if rejected := c.checkSeekOfSums(old, cmd); rejected.Err() != nil {
		return rejected
	}

	// In the new run, the active settings apply from offset 0 on. A pending version makes the
	// leader fence the tablets against rows of earlier owners, and a new incarnation rejects their
	// checkpoints.
	next := *old
	active := old.InForce()
	active.From = nil
	next.Versions = []SettingsVersion{active}
	next.Reread = nil
	next.Truncations = nil
	c.fenceOwners(&next)
	next.Run = cmd.Version + 1
	next.Life = cmd.Version + 1
	next.Ended = c.endRuns(old, cmd)

	next.Kafka = cmp.Or(cmd.Kafka, old.Kafka)
	next.Ahead = nil
	next.Carried = cmd.Carried
	next.Order = cmd.Order.pending()
	next.Copied = cmd.copiedAfter(old)

	// New records must outrank the stored ones, even if their offsets are lower. That takes a new
	// generation for a new topic, for a log that reuses offsets, and for a topic to which the
	// connector returns from a copy.
	c.beginGenerations(old.Name, cmd.inOrder())
	for _, move := range cmd.To {
		if divergence, ok := old.DivergenceOf(move.source(old.Name)); ok {
			c.renewOffsets(old.Table, divergence.Position)
			next.Diverged = withoutDivergence(next.Diverged, move.Position)
		} else if old.Topic(move.Topic).Moved {
			c.renewOutranked(old.Table, move.Position)
		}
	}
	c.continueGenerations(old.Table, cmd.Continued)

	// The checkpoints move last. endRuns, renewOffsets and addStartGaps all need them as they were
	// before the seek.
	cmd.leaveTopics(&next)
	c.addStartGaps(&next, cmd.Gaps)
	c.moveCheckpoints(old.Name, cmd)
	return c.withConnector(&next)
}

// moveCheckpoints sets the start of every source of a connector. One that moves loses its mark, unless
// it continues where a copy has the same records.
func (c *change) moveCheckpoints(connector string, cmd Seek) {
	before := c.checkpoints.Clone()
	c.checkpoints.Forget(connector)
	for _, m := range cmd.To {
		c.checkpoints.CreateIfAbsent(m.source(connector), m.Next)
		if same, ok := cmd.copyIn(m.Position); ok && same.Next == m.Next {
			c.checkpoints.RaiseMarked(m.source(connector), m.Next, offsets.Mark{Tail: same.Tail})
		}
	}
	for _, p := range positionsOf(before, connector) {
		source := p.source(connector)
		if _, stays := c.checkpoints.CreateIfAbsent(source, p.Next); stays {
			c.checkpoints.RaiseMarked(source, p.Next, before.Mark(source))
		}
	}
}

// started reports whether the current run started at the command's offsets.
func (cmd Seek) started(checkpoints *offsets.Checkpoints) bool {
	return !slices.ContainsFunc(cmd.To, func(m Move) bool {
		first, ok := checkpoints.Begun(m.source(cmd.Connector))
		return !ok || first != m.Next
	})
}

// endRuns returns a connector's ended runs, including the one that a seek ends.
func (c *change) endRuns(k *Connector, cmd Seek) []EndedRun {
	run := EndedRun{Run: k.Run, Until: cmd.Version + 1, Ended: c.now, Versions: k.Versions}
	cut := k.InForce()
	for _, p := range positionsOf(c.checkpoints, k.Name) {
		first, _ := c.checkpoints.Begun(p.source(k.Name))
		if limit := max(p.Next, cut.beginning(p.source(k.Name))); first < limit {
			run.Read = append(run.Read, Span{p, first, limit})
		}
	}
	runs := append(slices.Clone(k.Ended), run)
	for _, m := range cmd.To {
		if d, ok := k.DivergenceOf(m.source(k.Name)); ok {
			runs = forgetLost(runs, d.Position)
		}
	}
	run = runs[len(runs)-1]
	for _, m := range cmd.To {
		if from, ok := k.Origin(cmd, m, c.checkpoints.Get); ok {
			run.Skipped = append(run.Skipped, k.Skips(from, m)...)
		}
	}
	if len(k.Ended) == 0 {
		return withEnded(nil, run)
	}
	return withEnded(runs[:len(runs)-1], run)
}

// Origin returns the offset that a seek moves a source away from, if it is known. That is the position
// in a copy, or the offset at which the log diverges, or the checkpoint.
func (k *Connector) Origin(cmd Seek, m Move, checkpoint func(offsets.Source) (int64, bool)) (from int64, known bool) {
	if same, ok := cmd.copyIn(m.Position); ok {
		return same.Next, true
	}
	m.Next, known = checkpoint(m.source(k.Name))
	return k.Readable(m.Position), known
}

// Skips lists the offsets that a move from a checkpoint passes, except those that ended runs have
// read or skipped.
func (k *Connector) Skips(from int64, to Move) (list []Skip) {
	known := []offsets.Range{{First: to.Next, Next: to.Next}}
	runs := k.Ended
	if d, ok := k.DivergenceOf(to.source(k.Name)); ok {
		runs = forgetLost(runs, d.Position)
	}
	for _, run := range runs {
		for _, s := range run.Read {
			if s.source("") == to.source("") {
				known = append(known, offsets.Range{First: s.First, Next: s.Next})
			}
		}
		for _, s := range run.Skipped {
			if s.source("") == to.source("") {
				known = append(known, offsets.Range{First: s.First, Next: s.Next})
			}
		}
	}
	slices.SortFunc(known, func(a, b offsets.Range) int { return cmp.Compare(a.First, b.First) })
	for _, r := range known {
		skip := Skip{to, from}
		skip.Next = min(r.First, to.Next)
		if from < skip.Next {
			list = append(list, skip)
		}
		from = max(from, r.Next)
	}
	return list
}

// withEnded appends a run, unless it did nothing. Beyond runsKept, it merges the two oldest, and
// keeps only how far they got.
func withEnded(runs []EndedRun, run EndedRun) []EndedRun {
	if len(run.Read)+len(run.Skipped) == 0 {
		return runs
	}
	runs = append(slices.Clone(runs), run)
	if len(runs) <= runsKept {
		return runs
	}
	merged := EndedRun{Run: runs[1].Run, Until: runs[1].Until, Ended: runs[1].Ended}
	for _, s := range slices.Concat(runs[0].Read, runs[1].Read) {
		if i := slices.IndexFunc(merged.Read, func(o Span) bool { return o.source("") == s.source("") }); i >= 0 {
			m := &merged.Read[i]
			m.First, m.Limit = min(m.First, s.First), max(m.Limit, s.Limit)
			m.Next = m.First // they may have left offsets out
		} else {
			merged.Read = append(merged.Read, s)
		}
	}
	runs[1] = merged
	return runs[1:]
}

// Reached returns the offset from which no ended run has decided a record of a source.
func (s *Snapshot) Reached(source offsets.Source) (limit int64) {
	if k, ok := s.Connector(source.Connector); ok {
		for _, run := range k.Ended {
			for _, span := range run.Read {
				if span.source(k.Name) == source {
					limit = max(limit, span.Limit)
				}
			}
		}
	}
	return limit
}

// RunOf returns a connector's current run, or 0 if there is no such connector.
func (s *Snapshot) RunOf(connector string) uint32 {
	if k, ok := s.Connector(connector); ok {
		return k.Run
	}
	return 0
}

// runs prints a connector's ended runs.
func (p *printer) runs(k *Connector) {
	for _, run := range k.Ended {
		p.line("%s\trun %d ended\t\t%s", k.Name, run.Run, run.Ended.text())
		for _, s := range run.Read {
			p.line("\tread [%d,%d) and nothing from %d of %s", s.First, s.Next, s.Limit, s.source(k.Name))
		}
		for _, s := range run.Skipped {
			p.line("\tskipped [%d,%d) of %s", s.First, s.Next, s.source(k.Name))
		}
	}
}
