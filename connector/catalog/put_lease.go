package catalog

// The lease that lets a node send a put before it has confirmed its view.

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"nyala/offsets/assert"
)

// PutLease is the catalog's promise not to change a table's terms, which decide what the body of a put
// means: the name, the columns, and how the connectors hash and rescue values. A command that would
// change them is rejected, and its proposer ends the lease first:
//
//  1. LeaseRevoked takes a table id, so that Floor is above the PutFloor of every view with the lease.
//  2. The proposer fences the awake tablets with Floor. Those created or woken later start with it.
//  3. LeaseEnded records that.
//
// A tablet that accepts a put therefore proves that the terms of its view were still current. The
// lease does not expire, so it relies on no clock. A rebuild fences the tablets itself. Drops and
// retention must not wait for tablets, and ignore the lease.
type PutLease struct {
	State   LeaseState `json:"state,omitempty"`
	Floor   uint32     `json:"floor,omitempty"`   // of the last revocation
	Revoked Micros     `json:"revoked,omitempty"` // its time
}

// LeaseState is the state of a PutLease.
type LeaseState string

// The states of a lease.
const (
	LeaseEnded   LeaseState = ""
	LeaseGranted LeaseState = "granted"
	LeaseRevoked LeaseState = "revoked"
)

// leasePause follows a revocation, so that puts do not starve the command that needed it.
const leasePause Micros = 10_000_000

// MayGrant reports whether a put should request the lease.
func (l PutLease) MayGrant(now Micros) bool {
	return l.State != LeaseGranted && now >= l.Revoked+leasePause
}

// SetPutLease moves a table's lease to a state. It changes nothing if that state cannot follow.
type SetPutLease struct {
	Table TableID    `json:"table"`
	State LeaseState `json:"state"`
	Floor uint32     `json:"floor,omitempty"` // for LeaseEnded: what the tablets were fenced with
}

// Kind implements Command.
func (SetPutLease) Kind() Kind { return KindSetPutLease }

func (cmd SetPutLease) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return c.unchanged()
	}
	l := t.Lease
	grants := cmd.State == LeaseGranted && l.MayGrant(c.now)
	revokes := cmd.State == LeaseRevoked && l.State != LeaseEnded
	ends := cmd.State == LeaseEnded && l.State == LeaseRevoked && cmd.Floor == l.Floor
	if !grants && !revokes && !ends {
		return c.unchanged()
	}
	next := *t
	if revokes {
		if l.State == LeaseGranted {
			c.edit().NextTable++
			next.Lease.Floor = c.view().PutFloor().Version
		}
		next.Lease.Revoked = c.now
	}
	next.Lease.State = cmd.State
	return c.withTable(&next)
}

// Leased reports whether a command was rejected only for now, until the lease of r.Table has ended.
func (r Result) Leased() bool { return r.Code == Conflict && r.Table != 0 }

// checkLeases rejects a command that would change the terms of a table whose lease has not ended.
func (s *Snapshot) checkLeases(command Command) Result {
	for _, id := range s.changedTerms(command) {
		if t, ok := s.TableByID(id); ok && t.Lease.State != LeaseEnded {
			r := reject(Conflict, "table %s takes puts, so this change needs a quorum of each of its tablets", t.Name)
			r.Table = id
			return r
		}
	}
	return Result{}
}

// changedTerms lists the tables whose terms a command would change. assertTerms finds what it omits.
func (s *Snapshot) changedTerms(command Command) (tables []TableID) {
	ofConnector := func(table, settings string) {
		if shapesPuts(settings) || s.connectorsShapePuts(table) {
			tables = append(tables, s.idOf(table))
		}
	}
	switch cmd := command.(type) {
	case Revise:
		for _, r := range cmd.Renames {
			tables = append(tables, r.Table)
		}
	case SettleTable:
		tables = append(tables, s.idOf(cmd.Table))
	case SetConnector:
		if _, exists := s.Connector(cmd.Name); !exists {
			ofConnector(cmd.Table, cmd.Settings)
		}
	case SetRemoved:
		if k, ok := s.Connector(cmd.Connector); ok {
			ofConnector(k.Table, "")
		}
	case SettleSettings:
		if k, ok := s.Connector(cmd.Connector); ok && k.Coming != nil && k.Coming.Settings != k.InForce().Settings {
			ofConnector(k.Table, k.Coming.Settings)
		}
	}
	return tables
}

// MayHash reports whether a connector's settings may hash columns, without parsing them.
func MayHash(settings string) bool { return strings.Contains(settings, `"hash_columns":`) }

// MayRescue is MayHash for rescued values.
func MayRescue(settings string) bool { return strings.Contains(settings, `"rescue":`) }

func shapesPuts(settings string) bool { return MayHash(settings) || MayRescue(settings) }

func (s *Snapshot) connectorsShapePuts(table string) bool {
	return slices.ContainsFunc(s.ConnectorsOf(table), func(k *Connector) bool { return shapesPuts(k.InForce().Settings) })
}

// terms returns a digest of a table's terms.
func (s *Snapshot) terms(t *Table) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, t.Name, t.Schema.Version)
	if s.connectorsShapePuts(t.Name) {
		for _, k := range s.ConnectorsOf(t.Name) {
			fmt.Fprintln(h, k.Name, k.Removed, k.InForce().Settings)
		}
	}
	return h.Sum64()
}

// WriteTerms returns the value for BeginWrite.Terms: the table's terms, and which ranges it accepts. It
// is part of the format.
func (s *Snapshot) WriteTerms(t *Table) string { return fmt.Sprint(s.terms(t), t.Floor, t.Retain) }

// assertTerms returns a function that panics if the terms of a leased table have changed since the call.
func (c *change) assertTerms(command Command) func() {
	before := map[TableID]uint64{}
	for _, t := range c.view().Tables {
		if t.Lease.State != LeaseEnded && !c.view().Rebuilding(t.Name) {
			before[t.ID] = c.view().terms(t)
		}
	}
	return func() {
		for _, t := range c.view().Tables {
			terms, leased := before[t.ID]
			assert.That(!leased || terms == c.view().terms(t), "catalog: %s changed the leased table %s", command.Kind(), t.Name)
		}
	}
}
