package catalog

// The rules that keep a record from being added to a sum twice.
//
// A ledger deduplicates within one run of one connector, one topic id and one table. Any other write
// may leave those bounds, because it is idempotent. The rules apply to all connectors of a table with
// a sum, whatever their settings, which can change between two reads of a record.

import (
	"cmp"
	"fmt"
	"slices"

	"nyala/offsets"
	"nyala/store/schema"
)

// SumOf returns a sum column that a table has or is getting, or nil.
func (s *Snapshot) SumOf(table string) *schema.Column {
	t, ok := s.Table(table)
	if !ok {
		return nil
	}
	sum := cmp.Or(t.Schema.SumColumn(), t.Newest().SumColumn())
	if sum == nil && s.Rebuilding(table) {
		return s.Rebuild.Spec.Schema.SumColumn()
	}
	return sum
}

// Topic returns what the connector knows of a topic. An unknown one has its id as its name.
func (k *Connector) Topic(id offsets.TopicID) KnownTopic {
	if i, ok := k.findTopic(id); ok {
		return k.Known[i]
	}
	return KnownTopic{ID: id, Name: id.String(), Deleted: k.Forgotten.Has(id)}
}

// PositionText formats a position as nyala connector seek takes it.
func (k *Connector) PositionText(p Position) string {
	return fmt.Sprintf("%s:%d:%d", k.Topic(p.Topic).Name, p.Partition, p.Next)
}

// rejectRecount rejects a command of a connector whose table has a sum.
func (c *change) rejectRecount(k *Connector, format string, args ...any) Result {
	return reject(Conflict, "column %s of table %s is a sum, and could count records twice: %s",
		c.view().SumOf(k.Table).Name, k.Table, fmt.Sprintf(format, args...))
}

// CheckSums returns the rejection that a seek would get now because of a sum column, or nil.
func (c *Catalog) CheckSums(cmd Seek) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := change{base: c.view.Load(), checkpoints: c.mu.checkpoints}
	k, ok := state.base.Connector(cmd.Connector)
	if !ok {
		return nil
	}
	return state.checkSeekOfSums(k.WithLostOriginals(cmd, state.checkpoints.Get), cmd).Err()
}

// checkSeekOfSums rejects a seek after which a sum could count a record again, such as a rewind. A
// seek starts a new run, in which the ledgers do not deduplicate the records of earlier runs. That
// holds for all sources of the connector, so those that do not move are checked too.
func (c *change) checkSeekOfSums(connector *Connector, cmd Seek) Result {
	if c.view().SumOf(connector.Table) == nil {
		return Result{}
	}

	to := map[offsets.Source]int64{}
	for _, move := range cmd.To {
		to[move.source(connector.Name)] = move.Next
	}

	// Where the stored records were found in a copy of the topic, the seek must continue after
	// them.
	for _, inCopy := range cmd.Copies {
		if next, moves := to[inCopy.source(connector.Name)]; moves && next < inCopy.Next {
			return c.rejectRecount(connector, "it already has the records of partition %d below offset %d, but the seek goes to %d. "+
				"To continue right after them, run nyala connector seek %s --to mirror",
				inCopy.Partition, inCopy.Next, next, connector.Name)
		}
	}

	// Each other source that is still read must continue after what the sums have counted of it.
	for _, at := range positionsOf(c.checkpoints, connector.Name) {
		if _, found := cmd.copyIn(at); found || slices.Contains(cmd.Left, at.Topic) {
			continue
		}

		// From a divergence on, Kafka has other records than those that were counted. An estimated
		// divergence may be too low, so a seek back to it needs force.
		counted := c.countedBelow(connector, at)
		next, moves := to[at.source(connector.Name)]
		if divergence, ok := connector.DivergenceOf(at.source(connector.Name)); ok && (divergence.Exact || cmd.Force || !moves) {
			counted.Next = min(counted.Next, divergence.Next)
		}

		// From here on, at is where the source continues. The checkpoints of a topic that was left
		// for a copy lack what was read from that copy, so only the operator can vouch for an
		// offset.
		switch topic := connector.Topic(at.Topic); {
		case moves && topic.Moved && !cmd.Force:
			return c.rejectRecount(connector, "connector %s has read a copy of topic %s since it left that topic. Seek with --to mirror, "+
				"or with --force to the first records that the table has not counted", connector.Name, topic.Name)
		case moves:
			at.Next = next
		case topic.Deleted:
			continue
		}
		if at.Next < counted.Next && !slices.Contains(cmd.Ends, at) {
			return c.rejectRecount(connector, "connector %s has read beyond offset %d. Seek to %s or later, or with --force to the end "+
				"of a truncated log. To count from an earlier offset, read the topic into a new table",
				connector.Name, at.Next, connector.PositionText(counted))
		}
	}

	return c.checkNewTopics(connector, cmd)
}

// countedBelow returns the position from which the sums have no record of a checkpoint's source.
func (c *change) countedBelow(k *Connector, checkpoint Position) Position {
	source := checkpoint.source(k.Name)
	cut := k.InForce()
	p := checkpoint
	p.Next = max(p.Next, cut.beginning(source))
	if first, _ := c.checkpoints.Begun(source); first == p.Next { // this run has read nothing, so a skip can be undone
		p.Next = min(p.Next, max(c.view().Reached(source), k.copiedBelow(p)))
	}
	return p
}

// checkStartOfSums checks the sources that the owners of a connector are about to read.
func (c *change) checkStartOfSums(connector string, starts []Position) Result {
	k, ok := c.view().Connector(connector)
	if !ok || c.view().SumOf(k.Table) == nil {
		return Result{}
	}
	var moves []Move
	for _, p := range starts {
		moves = append(moves, Move{p, k.Topic(p.Topic).Name})
	}
	if r := c.checkNewTopics(k, Seek{To: moves}); r.Err() != nil {
		return r
	}
	for _, other := range c.view().ConnectorsOf(k.Table) { // both may have read the topic before the table had a sum
		for _, p := range starts {
			own, started := c.checkpoints.Get(p.source(k.Name))
			if !started {
				own = p.Next
			}
			p.Next, _ = c.checkpoints.Get(p.source(other.Name))
			if p.Next > c.view().Decided(p.source(k.Name), own) {
				return c.rejectRecount(k, "connector %s has read further. Pause connector %s, and seek to %s",
					other.Name, k.Name, k.PositionText(p))
			}
		}
	}
	return Result{}
}

// checkNewTopics checks the topics in which a connector has no checkpoint. With force, the operator
// vouches for the offsets where nothing can be compared with them.
//
// A topic with the same name in another Kafka cluster may be another region's, or a mirror. Only its
// records can tell, so an owner searches them before it starts (ingest.Positions.Originals).
func (c *change) checkNewTopics(connector *Connector, cmd Seek) Result {
	const remedy = "Pause connector %s, and run nyala connector seek with --force, to the first records that the table has not counted"
	table, _ := c.view().Table(connector.Table)
	checked := c.startedTopics(connector)
	kafka := cmp.Or(cmd.Kafka, connector.Kafka)

	for _, move := range cmd.To {
		if slices.ContainsFunc(checked, func(o KnownTopic) bool { return o.ID == move.Topic }) {
			continue
		}

		// Ledgers deduplicate only within one connector, so a topic must not be new to this one if
		// another connector of the table has read it. Force does not override that.
		for _, other := range c.view().ConnectorsOf(connector.Table) {
			elsewhere := kafka != "" && other.Kafka != "" && other.Kafka != kafka
			reads := func(o KnownTopic) bool { return o.ID == move.Topic || (o.Name == move.Name && !elsewhere) }
			if other.Name != connector.Name && !connector.HasRead(move.Name) && slices.ContainsFunc(c.startedTopics(other), reads) {
				return c.rejectRecount(connector, "connector %s has read topic %s. Read it with that connector only", other.Name, move.Name)
			}
		}

		// A topic whose name the table has counted before may be a copy with the same records. It
		// is accepted only if the stored records were found in each of its partitions, or with
		// force.
		hasUnknownPosition := slices.ContainsFunc(cmd.To, func(o Move) bool {
			_, found := cmd.copyIn(o.Position)
			return o.Topic == move.Topic && !found
		})
		same := func(o KnownTopic) bool { return o.ID == move.Topic || o.Name == move.Name }
		switch {
		case cmd.Force || !hasUnknownPosition:
		case slices.ContainsFunc(checked, same):
			return c.rejectRecount(connector, "topic %s has another id now, and may be a copy. "+remedy, move.Name, connector.Name)
		case slices.Contains(table.CountedTopics, move.Name), connector.Forgotten.Until != 0 && connector.HasRead(move.Name):
			return c.rejectRecount(connector, "it has records of topic %s, but no checkpoints. "+remedy, move.Name, connector.Name)
		}

		// The other partitions of this topic need no second check.
		checked = append(checked, KnownTopic{ID: move.Topic})
	}
	return Result{}
}

// startedTopics lists the topics in which a connector has a checkpoint.
func (c *change) startedTopics(k *Connector) (topics []KnownTopic) {
	for _, p := range positionsOf(c.checkpoints, k.Name) {
		topics = append(topics, k.Topic(p.Topic))
	}
	return slices.Compact(topics)
}

// LoseConnector updates CountedTopics for a table that keeps a connector's rows, but not its
// checkpoints. The table must not be in a view.
func (t *Table) LoseConnector(k *Connector) {
	if t.Schema.SumColumn() != nil {
		t.CountedTopics = slices.Compact(slices.Sorted(slices.Values(slices.Concat(t.CountedTopics, k.Topics))))
	}
}

// rewoundSums returns why a rebuild cannot turn a column into a sum now, or "". Its values may
// include the records that a rewind has yet to read.
func (c *change) rewoundSums(cmd BeginRebuild, old *Table) string {
	for i, column := range cmd.Spec.Schema.Columns {
		was := old.Schema.ByID(cmd.Sources[i].Column)
		if column.Merge != schema.MergeSum || was == nil || was.Merge == schema.MergeSum {
			continue
		}
		if why := c.unfinished(old.Name, func(_ *Connector, s offsets.Source) int64 { return c.view().Reached(s) }); why != "" {
			return fmt.Sprintf("column %s becomes a sum, and could count records twice: %s", column.Name, why)
		}
	}
	return ""
}

// unfinishedSums returns why a rebuild cannot swap its tables, or "". The cut leaves out removed
// connectors and topics, and the new ledgers would not deduplicate their records in flight.
func (c *change) unfinishedSums(r *Rebuild) string {
	sum := r.Spec.Schema.SumColumn()
	if old, _ := c.view().TableByID(r.Old); sum == nil || old.Schema.SumColumn() == nil {
		return ""
	}
	why := c.unfinished(r.Spec.Name, func(k *Connector, s offsets.Source) int64 { return new(k.InForce()).beginning(s) })
	if why == "" {
		return ""
	}
	return fmt.Sprintf("column %s is a sum, and could count records twice: %s", sum.Name, why)
}

// unfinished describes a source of a table whose checkpoint is below a limit, or returns "".
func (c *change) unfinished(table string, limit func(*Connector, offsets.Source) int64) string {
	for _, k := range c.view().ConnectorsOf(table) {
		for _, p := range positionsOf(c.checkpoints, k.Name) {
			if next := limit(k, p.source(k.Name)); p.Next < next && !k.Topic(p.Topic).Deleted {
				return fmt.Sprintf("the table has records above a checkpoint of connector %s. First let it read up to %s, or seek there",
					k.Name, k.PositionText(Position{p.Topic, p.Partition, next}))
			}
		}
	}
	return ""
}

// RereadMin returns the lowest offset to which a recovery rewinds a source. In a table with a sum,
// that is where the oldest settings version starts. Earlier records were copied by a rebuild, which
// leaves no offsets, or were routed by forgotten settings, perhaps to another tablet.
func (s *Snapshot) RereadMin(k *Connector, source offsets.Source) int64 {
	if t, ok := s.Table(k.Table); !ok || t.Schema.SumColumn() == nil {
		return 0
	}
	return k.Versions[0].beginning(source)
}

// recoverSums records what a recovered tablet may have lost, for the tables with a sum.
func (c *change) recoverSums(recovered *Tablet) {
	of, ok := c.view().TableByID(recovered.Table)
	letters := ok && (of.Name == schema.ReplaysTable || of.Name == schema.DeadLettersTable)
	for _, t := range slices.Clone(c.view().Tables) {
		if t.Schema.SumColumn() == nil {
			continue
		}
		next := *t
		if letters {
			next.LettersRecovered = c.now
		} else if recovered.ID == SystemTablet || (recovered.Table == t.ID && recovered.Asleep == nil) {
			next.Writers = closedWriters(t.Writers, c.now)
		}
		c.withTable(&next)
	}
}

// closedWriters replaces Table.withoutWrites. If a repeated request were written, the tablets that
// kept its rows would add them again. If it were deduplicated, it would claim rows that may be lost.
func closedWriters(writers []Writer, now Micros) []Writer {
	writers = slices.Clone(writers)
	for i, w := range writers {
		if last, wrote := w.Last(); wrote {
			last.Timestamp, last.Cancelled = now, true
			writers[i].Writes = []Write{last}
			writers[i].Closed = true
		}
	}
	return writers
}
