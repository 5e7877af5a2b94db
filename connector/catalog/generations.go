package catalog

// The generations of the Kafka logs that feed a table. Package generation explains them.

import (
	"slices"

	"nyala/internal/generation"
	"nyala/offsets"
)

// beginGenerations gives the next generation to each topic that is new to a connector's table. Every
// command that starts a source calls it, so a source never has a checkpoint without a generation.
func (c *change) beginGenerations(connector string, starts []Move) {
	k, ok := c.view().Connector(connector)
	if !ok {
		return
	}
	deleted := func(id generation.TopicID) bool { return c.view().isDeleted(k.Table, id) }
	c.changeGenerations(k.Table, func(logs generation.Logs) generation.Logs {
		for _, m := range starts {
			if logs.Has(m.Topic) {
				continue
			}
			if m.Name == "" {
				m.Name = k.topicName(m.Topic)
			}
			logs = logs.Trimmed(deleted).WithTopic(m.Topic, m.Name)
		}
		return logs
	})
}

// unnamed returns positions as moves without the names of their topics.
func unnamed(positions []Position) (moves []Move) {
	for _, p := range positions {
		moves = append(moves, Move{Position: p})
	}
	return moves
}

// renewOffsets begins a new generation for a partition's records from at.Next on, because Kafka has
// truncated the log and reuses those offsets. The caller must restart the connector's owners.
//
// Call it before the checkpoints move. They show which connectors of the table have read the lost
// records, and will share the generation.
func (c *change) renewOffsets(table string, at Position) {
	var beyond []int64
	for _, k := range c.view().ConnectorsOf(table) {
		if next, _ := c.checkpoints.Get(at.source(k.Name)); next > at.Next && !k.Removed {
			beyond = append(beyond, next)
		}
	}
	c.changeGenerations(table, func(logs generation.Logs) generation.Logs {
		return logs.Renewed(at.Topic, at.Partition, at.Next, beyond)
	})
}

// renewOutranked is renewOffsets for a return to a topic, as in a failback. A second connector that returns
// finds the topic in the highest generation, and shares that.
func (c *change) renewOutranked(table string, at Position) {
	if t, ok := c.view().Table(table); ok && t.Generations.Outranked(at.Topic, at.Partition) {
		c.renewOffsets(table, at)
	}
}

// GenerationsAfter returns the generations that a connector's table would have after a seek, once the
// connector has paused.
func (c *Catalog) GenerationsAfter(cmd Seek) generation.Logs {
	c.mu.Lock()
	trial := change{base: c.view.Load(), checkpoints: c.mu.checkpoints.Clone()}
	c.mu.Unlock()
	k, ok := trial.base.Connector(cmd.Connector)
	if !ok {
		return nil
	}
	paused := *k
	paused.Desired, paused.Coming = Paused, nil
	trial.withConnector(&paused)
	cmd.Force = true
	cmd.Version = k.InForce().Version
	cmd.apply(&trial) // a rejection changes nothing
	t, _ := trial.view().Table(k.Table)
	return t.Generations
}

// GenerationsOf returns the generations of a connector's table.
func (s *Snapshot) GenerationsOf(connector string) generation.Logs {
	k, ok := s.Connector(connector)
	if !ok {
		return nil
	}
	t, _ := s.Table(k.Table)
	return t.Generations
}

// changeGenerations replaces the generations of a table, if the data format has them.
func (c *change) changeGenerations(table string, changed func(generation.Logs) generation.Logs) {
	t, ok := c.view().Table(table)
	if !ok || !c.view().Supports(featureGenerations) {
		return
	}
	next := *t
	next.Generations = changed(t.Generations)
	if !slices.Equal(next.Generations, t.Generations) {
		c.withTable(&next)
	}
}

// isDeleted reports whether a connector of a table has noted that Kafka deleted a topic.
func (s *Snapshot) isDeleted(table string, id offsets.TopicID) bool {
	return slices.ContainsFunc(s.ConnectorsOf(table), func(k *Connector) bool { return k.Topic(id).Deleted })
}

// generations prints those of a table.
func (p *printer) generations(t *Table) {
	for _, l := range t.Generations {
		p.line("  topic %s (%s) partition %d from offset %d: generation %d, and %d of its name",
			offsets.TopicID(l.Topic), l.Name, l.Partition, l.From, l.InTable, l.InName)
	}
}

// topicName returns the name of a topic, or "" if the connector has not listed it.
func (k *Connector) topicName(id offsets.TopicID) string {
	if i, ok := k.findTopic(id); ok {
		return k.Known[i].Name
	}
	return ""
}
