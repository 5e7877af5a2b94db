package catalog

// Moves: seeks that leave topics for their copies, usually in another Kafka cluster.

import (
	"slices"

	"nyala/internal/generation"
	"nyala/offsets"
)

// Copy is the position in a partition below which the table has all its records, and from which it has
// none. The proposer of a seek has found it by the Tail of the original's checkpoint. It is the first
// offset of a partition whose records are all new.
type Copy struct {
	Position
	Tail offsets.Tail `json:"tail,omitzero"` // with the offsets of the copy; it may be empty
}

// Ahead lists the tablets whose ledgers are at one position above a checkpoint. A backup pins its
// tablets after it has read the checkpoints, so under load most of them are ahead.
//
// The same Kafka cluster would deliver those records again, and the ledgers would discard them. In a
// mirror they have other offsets. The backup therefore keeps a fingerprint of the records from the
// checkpoint to this position, by which a seek finds it in the mirror. The catalog's leader then advances
// the tablets' ledgers to there, before it activates the new run.
type Ahead struct {
	Position
	Records offsets.Stretch `json:"records"`
	Tablets []TabletID      `json:"tablets"`
	Letters bool            `json:"letters,omitempty"` // a tablet of the dead letters is at this position
}

// Continued is a range of a copy, from First to Next, whose records start at Of in the original.
type Continued struct {
	Position
	First int64    `json:"first"`
	Of    Position `json:"of"`
}

// Order keeps a move from applying old records after newer ones. After a failover, the copy has what was
// produced before it, and the mirror's own topic what was produced since. Both may update the same rows.
type Order struct {
	First []Position        `json:"first,omitempty"` // the ends of the copies that had unread records
	Then  []offsets.TopicID `json:"then,omitempty"`  // the topics that are read once the checkpoints are there
}

// pending returns the order, or none if no topic has to wait.
func (o Order) pending() Order {
	if len(o.First) == 0 || len(o.Then) == 0 {
		return Order{}
	}
	return o
}

// inOrder returns the moves, with the newer topics last, so that they get the higher generations.
func (cmd Seek) inOrder() []Move {
	var first, then []Move
	for _, m := range cmd.To {
		if slices.Contains(cmd.Order.Then, m.Topic) {
			then = append(then, m)
		} else {
			first = append(first, m)
		}
	}
	return append(first, then...)
}

func (c *change) continueGenerations(table string, ranges []Continued) {
	for _, r := range ranges {
		c.changeGenerations(table, func(logs generation.Logs) generation.Logs {
			return logs.Continued(r.Topic, r.Partition, r.First, r.Next, r.Of.Topic, r.Of.Next)
		})
	}
}

// copiedAfter returns Connector.Copied after the seek. In a move, a position that was not found is the
// operator's word for where the copied records end.
func (cmd Seek) copiedAfter(k *Connector) (list []Position) {
	enters := cmd.Left != nil || cmd.Copies != nil
	for _, p := range k.Copied {
		i := slices.IndexFunc(cmd.To, func(m Move) bool { return m.sameSource(p) })
		if i >= 0 {
			p.Next = k.Readable(p)
		}
		if !slices.Contains(cmd.Left, p.Topic) && (i < 0 || !enters) {
			list = append(list, p)
		}
	}
	for _, m := range cmd.To {
		if same, found := cmd.copyIn(m.Position); found {
			m.Next = same.Next
		}
		if enters && m.Next > 0 {
			list = append(list, m.Position)
		}
	}
	return list
}

// copiedBelow returns the offset below which the table got a source's records from its original.
func (k *Connector) copiedBelow(in Position) int64 {
	entered, _ := findInSource(k.Copied, in)
	return entered.Next
}

// WithLostOriginals returns the connector with a divergence wherever a forced seek returns to a topic below
// its checkpoint, and no stored record shows the position. The cluster that failed has then lost records,
// which no owner could notice while the connector read the mirror.
func (k *Connector) WithLostOriginals(cmd Seek, checkpoint func(offsets.Source) (int64, bool)) *Connector {
	next := *k
	for _, m := range cmd.To {
		_, found := cmd.copyIn(m.Position)
		at, _ := checkpoint(m.source(k.Name))
		if cmd.Force && !found && k.Topic(m.Topic).Moved && m.Next < at {
			next.Diverged = append(withoutDivergence(next.Diverged, m.Position), Divergence{Move: m})
		}
	}
	if len(next.Diverged) == 0 {
		return k
	}
	return &next
}

// moves reports whether a seek uses anything of featurePositions.
func (cmd Seek) moves() bool {
	lists := len(cmd.Left) + len(cmd.Copies) + len(cmd.Lagging) + len(cmd.Carried) + len(cmd.Continued)
	return cmd.Kafka != "" || lists+len(cmd.Order.First)+len(cmd.Order.Then) > 0
}

// copyIn returns the Copy in a position's partition.
func (cmd Seek) copyIn(p Position) (Copy, bool) { return findInSource(cmd.Copies, p) }

// Unfinished lists the sources of some topics in which tablets may have records above the checkpoint.
// Each Next is the checkpoint, and each Limit is where those records end.
func (k *Connector) Unfinished(topics []offsets.TopicID, checkpoint func(offsets.Source) (int64, bool)) (list []Span) {
	for _, p := range k.InForce().From {
		if next, _ := checkpoint(p.source(k.Name)); next < p.Next && slices.Contains(topics, p.Topic) {
			list = append(list, Span{Position{p.Topic, p.Partition, next}, next, p.Next})
		}
	}
	return list
}

// LaggingTail returns the stored records that a source lacked when the connector moved there, if any.
func (k *Connector) LaggingTail(s offsets.Source) (offsets.Tail, bool) {
	lagging, found := findInSource(k.Lagging, Position{Topic: s.Topic, Partition: s.Partition})
	return lagging.Tail, found
}

// forgetAhead resets Connector.Ahead when an owner is about to read one of its sources, and so to move
// the ledgers. A connector that is resumed beside another Kafka cluster has no owner, and can still move.
func (c *change) forgetAhead(starting []Checkpoint) {
	for _, p := range starting {
		k, ok := c.view().Connector(p.Source.Connector)
		if ok && slices.ContainsFunc(k.Ahead, func(a Ahead) bool { return a.source(k.Name) == p.Source }) {
			next := *k
			next.Ahead = nil
			c.withConnector(&next)
		}
	}
}

// leaveTopics records in a connector which topics a seek leaves, and which ones it enters.
func (cmd Seek) leaveTopics(k *Connector) {
	var lagging []Copy
	for _, l := range k.Lagging {
		if !slices.Contains(cmd.Left, l.Topic) && !slices.ContainsFunc(cmd.To, func(m Move) bool { return m.sameSource(l.Position) }) {
			lagging = append(lagging, l)
		}
	}
	k.Lagging = append(lagging, cmd.Lagging...)
	k.Known = slices.Clone(k.Known)
	for _, id := range cmd.Left {
		if i, ok := k.findTopic(id); ok {
			k.Known[i].Deleted, k.Known[i].Moved = true, true
		}
	}
	for _, m := range cmd.To {
		k.Forgotten = k.Forgotten.without(m.Topic)
		if i, ok := k.findTopic(m.Topic); ok && k.Known[i].Moved {
			k.Known[i].Deleted, k.Known[i].Moved = false, false
			k.Known[i].DeletedSince = 0
		} else if !ok && cmd.Left != nil {
			k.Known = slices.Insert(k.Known, i, KnownTopic{ID: m.Topic, Name: m.Name})
		}
	}
}
