package catalog

// What a connector remembers of its sources besides checkpoints: topic names and truncations.

import (
	"slices"

	"nyala/offsets"
)

// NoteTopic records that a connector has read a topic of this name. Checkpoints know topics by id
// only, so they cannot tell a recreated or migrated topic from one that is read for the first time.
type NoteTopic struct {
	Connector string `json:"connector"`
	Topic     string `json:"topic"`
}

// BeginTruncation fixes which tablets a truncation empties: those that exist now. It is idempotent.
// A truncation is sent again after a crash, and a tablet that was created since has no ledger entry
// that would deduplicate it.
type BeginTruncation struct {
	Connector string   `json:"connector"`
	At        Position `json:"at"` // Next is the offset after the truncation
}

// Truncation is the newest truncation of a source. It also bounds the older ones: each tablet that
// it covers has either applied it, and deduplicates those, or is about to be emptied by it.
type Truncation struct {
	Position
	Below TabletID `json:"below"` // it empties the tablets with a lower id
}

// Kind implements Command.
func (NoteTopic) Kind() Kind       { return KindNoteTopic }
func (BeginTruncation) Kind() Kind { return KindBeginTruncation }

// HasRead reports whether the connector is known to have read a topic of this name.
func (k *Connector) HasRead(topic string) bool {
	_, found := slices.BinarySearch(k.Topics, topic)
	return found
}

func (cmd NoteTopic) apply(c *change) Result {
	old, refused := c.connectorToNote(cmd.Connector)
	if old == nil {
		return refused
	}
	i, found := slices.BinarySearch(old.Topics, cmd.Topic)
	if found {
		return c.unchanged()
	}
	next := *old
	next.Topics = slices.Insert(slices.Clone(old.Topics), i, cmd.Topic)
	return c.withConnector(&next)
}

// apply returns the bound of the tablets as the only value.
func (cmd BeginTruncation) apply(c *change) Result {
	old, r := c.connectorToNote(cmd.Connector)
	if old == nil {
		return r
	}
	source := cmd.At.source(old.Name)
	i, found := slices.BinarySearchFunc(old.Truncations, source, func(t Truncation, s offsets.Source) int { return t.source(old.Name).Compare(s) })
	if found && old.Truncations[i].Next >= cmd.At.Next {
		r = c.unchanged()
		r.Values = []int64{int64(old.Truncations[i].Below)}
		return r
	}
	next := *old
	if next.Truncations = slices.Clone(old.Truncations); !found {
		next.Truncations = slices.Insert(next.Truncations, i, Truncation{})
	}
	next.Truncations[i] = Truncation{cmd.At, c.view().NextTablet}
	r = c.withConnector(&next)
	r.Values = []int64{int64(next.Truncations[i].Below)}
	return r
}

// connectorToNote finds the connector of these commands, or rejects them.
func (c *change) connectorToNote(name string) (*Connector, Result) {
	if c.view().Format < FormatGuards {
		return nil, refuse(NotReady, "connector %s: not every node has run this version of nyala yet", name)
	}
	k, ok := c.view().Connector(name)
	if !ok {
		return nil, refuse(ConnectorNotFound, "there is no connector %s", name)
	}
	return k, Result{}
}

// withConnector ends a command that changed one connector.
func (c *change) withConnector(next *Connector) Result {
	s := c.edit()
	s.Connectors = put(s.Connectors, next, connectorName)
	return c.done()
}
