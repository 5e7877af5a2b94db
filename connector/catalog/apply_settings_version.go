package catalog

// Versions of a connector's settings, and the commands that change them.

import (
	"cmp"
	"maps"
	"slices"

	"nyala/offsets"
	"nyala/store/schema"
)

// SettingsVersion is one version of the settings that determine which row, or dead letter, a
// connector produces from a record.
type SettingsVersion struct {
	Version  uint32 `json:"version"`  // entries carry it, and tablets reject older versions
	Settings string `json:"settings"` // in canonical form: equal text decodes every record identically
	Schema   uint32 `json:"schema"`   // version of the table's schema with which records are decoded
	Since    Micros `json:"since"`
	// From is the offset at which the version starts in each source, sorted by source. An older
	// version applies below that offset. A source that is not listed starts at offset 0.
	From []Position `json:"from,omitempty"`
	// Replaced are the settings of the previous version. They are kept after that version is
	// forgotten, so that a configuration file with them is recognized as old rather than new.
	Replaced string `json:"replaced,omitempty"`
}

// Position is an offset of a connector's source.
type Position struct {
	Topic     offsets.TopicID `json:"topic"`
	Partition int32           `json:"partition"`
	Next      int64           `json:"next"`
}

func (p Position) source(connector string) offsets.Source {
	return offsets.Source{Connector: connector, Topic: p.Topic, Partition: p.Partition}
}

// ComingSettings is a pending settings version. Every tablet is being fenced against rows of older
// versions. Nodes use it once its starting offset in each source is known.
type ComingSettings struct {
	Version  uint32 `json:"version"`
	Settings string `json:"settings"`
	Schema   uint32 `json:"schema"`
	Since    Micros `json:"since"`
}

// InForce returns the active version.
func (c *Connector) InForce() SettingsVersion { return c.Versions[len(c.Versions)-1] }

// floor returns the oldest settings version of the connector that tablets accept. That is the
// newest version, even if it is still pending.
func (c *Connector) floor() offsets.SettingsFloor {
	f := offsets.SettingsFloor{Connector: c.Name, Version: c.InForce().Version}
	if c.Coming != nil {
		f.Version = c.Coming.Version
	}
	return f
}

// Floors returns the settings floors that a new or woken tablet of the table starts with. The
// leader fences only the tablets that are awake when a version becomes pending, not those created
// or woken later.
func (s *Snapshot) Floors(table string) []offsets.SettingsFloor {
	var list []offsets.SettingsFloor
	for _, c := range s.Connectors {
		if f := c.floor(); f.Version > 1 && (c.Table == table || table == schema.DeadLettersTable) {
			list = append(list, f)
		}
	}
	if t, ok := s.Table(table); ok && s.Supports(featurePuts) && (t.Retired || s.Rebuilding(table)) {
		list = append(list, s.PutFloor())
	} else if ok && t.Lease.Floor != 0 {
		list = append(list, offsets.SettingsFloor{Connector: offsets.PutConnector, Version: t.Lease.Floor})
	}
	return append(list, s.floorsOfDropped(table)...)
}

// TabletsHolding lists the tablets that store a table's records: its own and those of the dead
// letters. It omits sleeping tablets. The checkpoints or Table.SleepLedger are past all their
// records, and they get the current settings floors and columns before they accept rows again.
func (s *Snapshot) TabletsHolding(table string) []TabletID {
	var list []TabletID
	for _, t := range s.Tables {
		if t.Name != table && t.Name != schema.DeadLettersTable {
			continue
		}
		for _, p := range t.Partitions {
			for _, id := range p.Tablets {
				if tablet, ok := s.Tablet(id); ok && tablet.Asleep == nil {
					list = append(list, id)
				}
			}
		}
	}
	return list
}

// OldestNeeded returns the oldest version that may still apply to a record. Older ones cover only
// records below the checkpoints.
func (c *Connector) OldestNeeded(checkpoint func(offsets.Source) (int64, bool)) uint32 {
	for i := len(c.Versions) - 1; i > 0; i-- {
		past := true
		for _, p := range c.Versions[i].From {
			next, ok := checkpoint(p.source(c.Name))
			past = past && ok && next >= p.Next
		}
		if past {
			return c.Versions[i].Version
		}
	}
	return c.Versions[0].Version
}

func (cmd ChangeSettings) apply(c *change) Result {
	old, ok := c.view().Connector(cmd.Connector)
	switch {
	case !ok:
		return reject(ConnectorNotFound, "there is no connector %s", cmd.Connector)
	case old.Coming != nil && *old.Coming == ComingSettings{cmd.Version, cmd.Settings, old.InForce().Schema, old.Coming.Since}:
		return c.unchanged()
	case old.Coming != nil:
		return reject(Conflict, "connector %s: its settings are being changed to version %d", old.Name, old.Coming.Version)
	case cmd.Version != old.InForce().Version+1:
		return reject(Stale, "connector %s: got settings version %d, want %d", old.Name, cmd.Version, old.InForce().Version+1)
	case cmd.Settings == "" || cmd.Settings == old.InForce().Settings:
		return reject(Malformed, "connector %s: settings version %d is identical to the previous one", old.Name, cmd.Version)
	}
	next := *old
	next.Coming = &ComingSettings{cmd.Version, cmd.Settings, old.InForce().Schema, c.now}
	return c.withConnector(&next)
}

func (cmd SettleSettings) apply(c *change) Result {
	old, ok := c.view().Connector(cmd.Connector)
	switch {
	case !ok:
		return reject(ConnectorNotFound, "there is no connector %s", cmd.Connector)
	case old.Coming == nil && old.InForce().Version == cmd.Version:
		return c.unchanged()
	case old.Coming == nil || old.Coming.Version != cmd.Version:
		return reject(Stale, "connector %s: settings version %d is not pending", old.Name, cmd.Version)
	case old.Coming.Schema != old.InForce().Schema:
		return reject(Conflict, "connector %s: settings version %d must be activated with the columns of table %s",
			old.Name, cmd.Version, old.Table)
	}
	return c.withConnector(c.activated(old, cmd.From))
}

// activated returns the connector with its pending version activated. The version starts after the
// last stored record.
func (c *change) activated(old *Connector, held []Position) *Connector {
	next := *old
	starts := c.beginnings(old, held)
	next.Versions = append(slices.Clone(old.Versions), SettingsVersion{
		Version: old.Coming.Version, Settings: old.Coming.Settings, Schema: old.Coming.Schema, Since: c.now,
		From: starts, Replaced: old.InForce().Settings,
	})
	if c.view().Supports(featureDistinctSettings) {
		next.Versions = withoutRepeat(next.Versions)
	}
	if c.view().Supports(featureOldRecords) {
		next.Former = old.formerAfterChange(c.now, starts)
	}
	if c.view().Supports(FeatureOneDecoder) && !IsOfThisDecoder(old.InForce().Settings) {
		next.Window = c.windowBelow(old, starts)
	}
	next.Coming = nil
	next.Cutting = false
	next.Unread = nil
	next.Carried = nil
	return &next
}

// beginnings returns the offset at which a connector's next settings version starts in each source.
// A record that is read again must give the same row as the first time. So the version starts after
// every record that may already be stored. held has the offsets that the caller has found in the
// tablets' ledgers.
func (c *change) beginnings(old *Connector, held []Position) []Position {
	from := map[offsets.Source]int64{}
	raise := func(source offsets.Source, next int64) {
		if source.Connector == old.Name && next > from[source] && !old.Forgotten.Has(source.Topic) {
			from[source] = next
		}
	}

	for _, position := range held {
		raise(position.source(old.Name), position.Next)
	}

	// The caller does not see sleeping tablets, which may be ahead of the checkpoints too. Offsets
	// of an earlier run do not count.
	if table, ok := c.view().Table(old.Table); ok && table.SleepLedger != nil {
		for _, position := range table.SleepLedger.Offsets {
			if source, run := position.Source.SplitRun(); run == old.Run {
				raise(source, position.Next)
			}
		}
	}

	// After a seek to a mirror, restored tablets may already have records above the new
	// checkpoints.
	for _, carried := range old.Carried {
		raise(carried.source(old.Name), carried.Next)
	}

	// A version never starts before its predecessor, or among the records that have been processed.
	for _, position := range old.InForce().From {
		raise(position.source(old.Name), position.Next)
	}
	for source, next := range c.checkpoints.All() {
		raise(source, next)
	}

	list := make([]Position, 0, len(from))
	for _, source := range slices.SortedFunc(maps.Keys(from), offsets.Source.Compare) {
		list = append(list, Position{source.Topic, source.Partition, from[source]})
	}
	return list
}

func (cmd ForgetSettings) apply(c *change) Result {
	old, ok := c.view().Connector(cmd.Connector)
	if !ok {
		return reject(ConnectorNotFound, "there is no connector %s", cmd.Connector)
	}
	if oldest := old.OldestNeeded(c.checkpoints.Get); cmd.Below > oldest {
		return reject(Conflict, "connector %s: settings version %d still applies to unprocessed records", old.Name, oldest)
	}
	i, _ := slices.BinarySearchFunc(old.Versions, cmd.Below, func(d SettingsVersion, v uint32) int { return cmp.Compare(d.Version, v) })
	if i == 0 {
		return c.unchanged()
	}
	next := *old
	next.Versions = slices.Clone(old.Versions[i:])
	return c.withConnector(&next)
}

// check verifies a connector.
func (c *Connector) check(fault func(string, ...any)) {
	if len(c.Versions) == 0 || !c.Desired.valid() {
		fault("connector %s: %d settings versions, desired %q", c.Name, len(c.Versions), c.Desired)
		return
	}
	for i, d := range c.Versions {
		if d.Version == 0 || (i > 0 && d.Version <= c.Versions[i-1].Version) {
			fault("connector %s: settings version %d is 0, or not above the previous one", c.Name, d.Version)
		}
		if i > 0 && d.Schema < c.Versions[i-1].Schema {
			fault("connector %s: settings version %d has schema version %d, but the previous one has %d",
				c.Name, d.Version, d.Schema, c.Versions[i-1].Schema)
		}
		if !slices.IsSortedFunc(d.From, func(a, b Position) int { return a.source("").Compare(b.source("")) }) {
			fault("connector %s: the start offsets of settings version %d are not sorted", c.Name, d.Version)
		}
	}
	if c.Coming != nil && c.Coming.Version != c.InForce().Version+1 {
		fault("connector %s: changes from settings version %d to %d", c.Name, c.InForce().Version, c.Coming.Version)
	}
}
