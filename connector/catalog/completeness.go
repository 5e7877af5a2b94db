package catalog

// The times through which connectors are complete. Package complete explains how they are found.

import (
	"cmp"
	"slices"
)

// Completeness states that every record that a connector's topics had at a time is below its
// checkpoints. Whatever lowers a checkpoint starts a new incarnation, so the statement stays true for
// as long as its Input is the connector's.
//
// It advances every few seconds. So, like the checkpoints, it is not part of a view.
type Completeness struct {
	Input
	Through Micros `json:"through"` // a wall-clock time
}

// Input identifies what a connector reads, and where its rows go.
type Input struct {
	Connector   string  `json:"connector"`
	Incarnation uint32  `json:"life,omitempty"` // Connector.Life
	Table       TableID `json:"table"`
	Topics      string  `json:"topics"` // a fingerprint of the keys of the definition that select them
}

// CompleteThrough returns the time that a result of Catalog.Completeness has for the input, or 0.
func (in Input) CompleteThrough(all []Completeness) Micros {
	if i, found := searchCompleteness(all, in.Connector); found && all[i].Input == in {
		return all[i].Through
	}
	return 0
}

func searchCompleteness(all []Completeness, connector string) (int, bool) {
	return slices.BinarySearchFunc(all, connector, func(c Completeness, name string) int { return cmp.Compare(c.Connector, name) })
}

// Completeness returns the last statement on each connector. Like Checkpoint, the result may be
// stale. The caller must not modify it.
func (c *Catalog) Completeness() []Completeness {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.complete
}

// NoteComplete raises the times of connectors, and ignores those of another incarnation or table. A
// time of 0 withdraws one that came from wrong clocks.
type NoteComplete struct {
	Connectors []Completeness `json:"connectors"`
}

// Kind implements Command.
func (NoteComplete) Kind() Kind { return KindNoteComplete }

func (cmd NoteComplete) apply(c *change) Result {
	all := slices.DeleteFunc(slices.Clone(c.complete), func(old Completeness) bool {
		_, exists := c.view().Connector(old.Connector)
		return !exists
	})
	for _, next := range cmd.Connectors {
		if !c.view().isInput(next.Input) {
			continue
		}
		if next.Through != 0 {
			next.Through = max(next.Through, next.CompleteThrough(all))
		}
		if i, found := searchCompleteness(all, next.Connector); found {
			all[i] = next
		} else {
			all = slices.Insert(all, i, next)
		}
	}
	c.complete = all
	return c.done()
}

// isInput reports whether a connector still has the incarnation and the table of an input.
func (s *Snapshot) isInput(in Input) bool {
	k, hasConnector := s.Connector(in.Connector)
	t, hasTable := s.TableByID(in.Table)
	return hasConnector && hasTable && k.Life == in.Incarnation && k.Table == t.Name
}
