package catalog

// Moves: seeks that leave topics for their copies, usually in another Kafka cluster.

import (
	"slices"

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

// moves reports whether a seek uses anything of FeaturePositions.
func (cmd Seek) moves() bool {
	return cmd.Kafka != "" || cmd.Copies != nil || cmd.Left != nil || cmd.Carried != nil
}

// copyIn returns the Copy in a position's partition.
func (cmd Seek) copyIn(p Position) (Copy, bool) {
	i := slices.IndexFunc(cmd.Copies, func(c Copy) bool { return c.sameSource(p) })
	if i < 0 {
		return Copy{}, false
	}
	return cmd.Copies[i], true
}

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
	k.Known = slices.Clone(k.Known)
	for _, id := range cmd.Left {
		if i, ok := k.findTopic(id); ok {
			k.Known[i].Deleted, k.Known[i].Moved = true, true
		}
	}
	for _, m := range cmd.To {
		if i, ok := k.findTopic(m.Topic); ok && k.Known[i].Moved {
			k.Known[i].Deleted, k.Known[i].Moved = false, false
		} else if !ok && cmd.Left != nil {
			k.Known = slices.Insert(k.Known, i, KnownTopic{ID: m.Topic, Name: m.Name})
		}
	}
}

// Topic returns what the connector knows of a topic. An unknown one has its id as its name.
func (k *Connector) Topic(id offsets.TopicID) KnownTopic { return k.topic(id) }
