package catalog

// A connector's state for its sources, other than checkpoints: topic names and truncations.

import "slices"

// NoteTopic records that a connector has read a topic of this name. Checkpoints identify topics by
// id only, so they cannot distinguish a recreated or migrated topic from one that is read for the
// first time.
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
	Run       uint32   `json:"run,omitempty"`
}

// Truncation is kept until the checkpoint has passed it and its source has a newer one. A recovery
// may resend a forgotten truncation, which then gets the next one's bound. The tablets in between
// have applied that next one, so their ledgers deduplicate it.
type Truncation struct {
	Position
	Below TabletID `json:"below"` // the truncation empties the tablets with a lower id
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
	old, rejected := c.connectorToNote(cmd.Connector)
	if old == nil {
		return rejected
	}
	i, found := slices.BinarySearch(old.Topics, cmd.Topic)
	if found {
		return c.unchanged()
	}
	next := *old
	next.Topics = slices.Insert(slices.Clone(old.Topics), i, cmd.Topic)
	return c.withConnector(&next)
}

// apply returns the tablet bound as the only value.
func (cmd BeginTruncation) apply(c *change) Result {
	old, r := c.connectorToNote(cmd.Connector)
	if old == nil {
		return r
	}
	if cmd.Run != old.Run {
		return reject(Stale, "connector %s: a seek has ended run %d", old.Name, cmd.Run)
	}
	source := cmd.At.source(old.Name)
	ours := func(t Truncation) bool { return t.source(old.Name) == source }
	if i := slices.IndexFunc(old.Truncations, func(t Truncation) bool { return ours(t) && t.Next >= cmd.At.Next }); i >= 0 {
		r = c.unchanged()
		r.Values = []int64{int64(old.Truncations[i].Below)}
		return r
	}
	next := *old
	below := c.view().NextTablet
	checkpoint, _ := c.checkpoints.Get(source)
	next.Truncations = slices.DeleteFunc(slices.Clone(old.Truncations), func(t Truncation) bool { return ours(t) && t.Next <= checkpoint })
	next.Truncations = append(next.Truncations, Truncation{cmd.At, below})
	r = c.withConnector(&next)
	r.Values = []int64{int64(below)}
	return r
}

// connectorToNote finds the connector that a command names, or returns a rejection.
func (c *change) connectorToNote(name string) (*Connector, Result) {
	k, ok := c.view().Connector(name)
	if !ok {
		return nil, reject(ConnectorNotFound, "there is no connector %s", name)
	}
	return k, Result{}
}

// withConnector completes a command that changed one connector.
func (c *change) withConnector(next *Connector) Result {
	s := c.edit()
	s.Connectors = put(s.Connectors, next, connectorName)
	return c.done()
}
