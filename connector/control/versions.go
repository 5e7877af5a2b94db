package control

// The steps that activate new settings and columns.

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/schema"
)

const (
	tabletsAtOnce = 16 // tablets prepared concurrently
	VersionsKept  = 16 // settings versions per connector; `nyala verify` needs them to decode older records
)

// pendingVersion is a pending version of a connector's settings or of a table's columns. New
// columns include a settings version for each connector that writes the table. See
// docs/internals/exactly-once.md.
//
// The leader sends the columns to every tablet of the table, and fences each against rows decoded
// with older settings versions. It then reads the offsets that each tablet has reached. The catalog
// activates the new version after those offsets.
type pendingVersion struct {
	name       string // its fault name: "settings of app", "columns of events"
	version    uint32 // the settings version or schema version
	table      string
	columns    *schema.Schema       // the new schema for the table's tablets; nil if only settings change
	connectors []*catalog.Connector // those that get a new settings version
}

// pendingVersions lists the pending versions.
func pendingVersions(view *catalog.Snapshot) (list []pendingVersion) {
	changing := map[string]bool{} // tables whose columns change
	for _, t := range view.Tables {
		if t.Change == nil {
			continue
		}
		changing[t.Name] = true
		v := pendingVersion{name: columnsFault + t.Name, version: t.Change.Schema.Version, table: t.Name, columns: t.Change.Schema}
		v.connectors = view.ConnectorsOf(t.Name)
		list = append(list, v)
	}
	for _, c := range view.Connectors {
		if c.Coming != nil && !changing[c.Table] {
			list = append(list, pendingVersion{name: settingsFault + c.Name, version: c.Coming.Version, table: c.Table,
				connectors: []*catalog.Connector{c}})
		}
	}
	return list
}

// activation returns the command that activates the version. held are the offsets after the
// tablets' last records.
func (v pendingVersion) activation(held map[offsets.Source]int64) catalog.Command {
	var each []catalog.SettleSettings
	for _, c := range v.connectors {
		from := []catalog.Position{}
		for s, next := range held {
			if s, run := s.SplitRun(); s.Connector == c.Name && run == c.Run {
				from = append(from, catalog.Position{Topic: s.Topic, Partition: s.Partition, Next: next})
			}
		}
		each = append(each, catalog.SettleSettings{Connector: c.Name, Version: c.Coming.Version, From: from})
	}
	if v.columns != nil {
		return catalog.SettleTable{Table: v.table, Version: v.version, Connectors: each}
	}
	return each[0]
}

// planForget lists the commands that drop the settings versions in excess of kept. Versions that
// may still apply to a record stay.
func planForget(view *catalog.Snapshot, checkpoint func(offsets.Source) (int64, bool), kept int) (commands []catalog.Command) {
	kept = cmp.Or(kept, VersionsKept)
	for _, c := range view.Connectors {
		over := len(c.Versions) - kept - evolvedVersions(view, c)
		if c.Coming != nil || over <= 0 {
			continue
		}
		if below := min(c.Versions[over].Version, c.OldestNeeded(checkpoint)); below > c.Versions[0].Version {
			commands = append(commands, catalog.ForgetSettings{Connector: c.Name, Below: below})
		}
	}
	return commands
}

// evolvedVersions counts the settings versions that schema evolution created. They are kept in
// addition to the others; otherwise a few new fields would leave `nyala verify` without the first
// version. The limit on evolved columns bounds their number.
func evolvedVersions(view *catalog.Snapshot, c *catalog.Connector) (n int) {
	t, ok := view.Table(c.Table)
	for i := 1; ok && i < len(c.Versions); i++ {
		if v := c.Versions[i].Schema; v != c.Versions[i-1].Schema && t.Schema.Evolved(v) {
			n++
		}
	}
	return n
}

// prepared is this leader's progress on a pending version. A tablet's fence is permanent, and
// freezes its ledger for the fenced connectors, so each tablet is prepared only once.
type prepared struct {
	version uint32
	tablets map[catalog.TabletID]map[offsets.Source]int64 // the offsets that each has reached, by source
}

// prepareVersions advances every pending version by one step.
func (l *Leader) prepareVersions(ctx context.Context, view *catalog.Snapshot) {
	pending := map[string]bool{}
	for _, v := range pendingVersions(view) {
		pending[v.name] = true
		l.prepareVersion(ctx, view, v)
	}
	for name := range l.prepared {
		if !pending[name] {
			delete(l.prepared, name)
			l.Faults.Set(name, nil)
		}
	}
}

// prepareVersion prepares the tablets, and activates the version once all are prepared. Tablets
// that time out are retried in the next round.
func (l *Leader) prepareVersion(ctx context.Context, view *catalog.Snapshot, v pendingVersion) {
	p := l.prepared[v.name]
	if p == nil || p.version != v.version {
		p = &prepared{v.version, map[catalog.TabletID]map[offsets.Source]int64{}}
		l.prepared[v.name] = p
		l.reached(VersionBegun)
	}
	ctx, cancel := context.WithTimeout(ctx, l.Node.LogTimeout())
	defer cancel()
	ids := view.TabletsHolding(v.table)
	if err := l.prepareTablets(ctx, view, v, p, ids); err != nil {
		l.Faults.Set(v.name, err)
		return
	}
	for _, k := range v.connectors {
		if len(k.Ended) == 0 {
			continue
		}
		if err := l.RecordSkips(ctx, k); err != nil {
			l.Faults.Set(v.name, fmt.Errorf("connector: cannot write the skipped offsets of %s to %s: %w", k.Name, schema.GapsTable, err))
			return
		}
	}
	l.Faults.Set(v.name, nil)
	l.reached(TabletsPrepared)
	held := map[offsets.Source]int64{}
	for _, id := range ids {
		for s, next := range p.tablets[id] {
			held[s] = max(held[s], next)
		}
	}
	l.propose(ctx, v.activation(held))
	l.reached(VersionInForce)
}

// prepareTablets prepares the remaining tablets. The error says why some failed.
func (l *Leader) prepareTablets(ctx context.Context, view *catalog.Snapshot, v pendingVersion, p *prepared, ids []catalog.TabletID) error {
	held := make([]map[offsets.Source]int64, len(ids))
	errs := make([]error, len(ids))
	var g errgroup.Group
	g.SetLimit(tabletsAtOnce)
	for i, id := range ids {
		if _, done := p.tablets[id]; done {
			continue
		}
		g.Go(func() error {
			held[i], errs[i] = l.prepareTablet(ctx, view, v, id)
			return nil
		})
	}
	_ = g.Wait() // errs has the errors
	ready := 0
	for i, id := range ids {
		if _, done := p.tablets[id]; !done && errs[i] == nil {
			p.tablets[id] = held[i]
		}
		if errs[i] == nil {
			ready++
		}
	}
	if ready < len(ids) {
		return fmt.Errorf("connector: %d of %d tablets are ready for the new %s so far: %w", ready, len(ids), v.name, errors.Join(errs...))
	}
	return nil
}

// prepareTablet sends a tablet the new columns, fences it against older settings versions, and then
// reads its ledger. The ledger is read last, because an entry of an older version may still be
// applied until the fence is.
func (l *Leader) prepareTablet(ctx context.Context, view *catalog.Snapshot, v pendingVersion,
	id catalog.TabletID) (map[offsets.Source]int64, error) {
	t, ok := view.Tablet(id)
	if !ok {
		return nil, fmt.Errorf("connector: tablet %d is not in the catalog", id)
	}
	if of, _ := view.TableByID(t.Table); v.columns != nil && of.Name == v.table {
		if _, err := l.Node.ProposeEntry(ctx, id, store.SchemaEntry(v.columns)); err != nil {
			return nil, err
		}
		l.reached(ColumnsAdded)
	}
	if len(v.connectors) == 0 {
		return nil, nil
	}
	at, err := l.fenceOlder(ctx, v, id)
	if err != nil {
		return nil, err
	}
	return l.Node.Ledger(ctx, id, at)
}

// fenceOlder makes a tablet reject the older settings versions of all connectors that get a new
// one. It returns the timestamp of the last entry.
func (l *Leader) fenceOlder(ctx context.Context, v pendingVersion, id catalog.TabletID) (at int64, err error) {
	for _, c := range v.connectors {
		floor := offsets.SettingsFloor{Connector: c.Name, Version: c.Coming.Version}
		if at, err = l.Node.ProposeEntry(ctx, id, store.FenceEntry(floor)); err != nil {
			return 0, err
		}
	}
	return at, nil
}

// MissedEntries returns the schema versions and fences that a tablet needs before it accepts rows again,
// after it slept or was recovered from a lagging replica. They are idempotent.
func MissedEntries(view *catalog.Snapshot, table *catalog.Table, tablet *store.Tablet) (entries [][]byte) {
	for v := tablet.Schema().Version + 1; v <= table.Newest().Version; v++ {
		entries = append(entries, store.SchemaEntry(table.SchemaAt(v)))
	}
	for _, f := range view.Floors(table.Name) {
		entries = append(entries, store.FenceEntry(f))
	}
	return entries
}
