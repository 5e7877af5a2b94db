package simulation

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest/decode"
)

// One seed in four starts with nodes of the previous data format, which are upgraded one at a time,
// some with rollbacks in between. In half of these seeds they also have older decoding rules, and some
// odd records are written in a form that only one of the two releases accepts. The other half has all
// kinds of tables, so that files with updated and deleted rows meet the upgrade.

// The forms of an odd record.
const (
	anyForm   = iota // accepted by all rules
	newForm          // its time has a zone that the first rules do not know
	oldForm          // its time is a number that looks like a date, which the newest rules reject
	formCount = 3
)

const oldFormNumber = 20000101

// formOf returns a record's form. Only odd records vary.
func (t *topic) formOf(key int64) int64 {
	if !t.isOdd(key) {
		return anyForm
	}
	return key / 2 % formCount // odd and even keys differ in their fields
}

// written formats the time of a key's record, given in milliseconds.
func (t *topic) written(key, at int64) string {
	switch t.formOf(key) {
	case newForm:
		return time.UnixMilli(at).UTC().Format(`"2006-01-02 15:04:05.000 UTC"`)
	case oldForm:
		return strconv.Itoa(oldFormNumber)
	}
	return strconv.FormatInt(at, 10)
}

// rulesTake reports whether a settings version's rules accept the form of an odd record.
func rulesTake(d catalog.SettingsVersion, key int64) bool {
	switch key / 2 % formCount {
	case newForm:
		return control.RulesOf(d.Settings) >= 2
	case oldForm:
		return control.RulesOf(d.Settings) < 2
	}
	return true
}

// prepareUpgrade may start all nodes with an older release. The first rules have no range bounds, so
// wild times would become rows.
func (s *simulation) prepareUpgrade() {
	kind := rand.New(rand.NewPCG(s.Seed, 5)).IntN(8)
	if kind != 1 && kind != 5 {
		return
	}
	s.note("all nodes run an older release")
	for _, st := range s.streams {
		st.tame = kind == 1
	}
	for _, id := range s.IDs() {
		s.install(id, true)
	}
}

// install selects the release of a node's next start.
func (s *simulation) install(id string, older bool) {
	s.Formats[id], s.Rules[id] = 0, 0
	if older {
		s.Formats[id] = catalog.RollingFormat
	}
	if older && s.old() {
		s.Rules[id] = decode.FirstRules
	}
}

// upgrades reports whether the nodes started with the previous data format.
func (s *simulation) upgrades() bool { return len(s.Formats) > 0 }

// old reports whether they also started with older rules.
func (s *simulation) old() bool { return s.streams[0].tame }

// storeOldOrders waits until the older release has stored updates and deletes. It fails if the first
// definition needs a later format, because the tables would then only be created after the upgrade.
func (s *simulation) storeOldOrders() {
	if !s.upgrades() || s.orders == nil {
		return
	}
	s.changeOrders(orderKeys)

	s.await(time.Now().Add(endLimit), func() error {
		s.restartStopped() // a node may have crashed in its first start
		for _, n := range s.Nodes {
			if next, _ := n.Catalog.Checkpoint(s.ordersSource()); next == s.orders.end {
				return nil
			}
		}
		return errors.New("the older release does not store the orders")
	})
	s.Happened("upgrade with updates")
}

// upgrade restarts nodes one at a time, most with this binary, and some with the older release
// again.
func (s *simulation) upgrade(string) {
	ids := s.IDs()
	s.Rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, id := range ids {
		if !s.upgrades() || s.Rand.IntN(8) == 0 {
			continue
		}
		s.install(id, s.Rand.IntN(6) == 0)
		s.note("upgrade %s: it knows format %d and rules %d", id, s.Formats[id], s.Rules[id])
		s.produceSome()
		s.renew(id, s.Rand.IntN(3) > 0)
		for range s.Rand.IntN(5) { // it reads again after some seconds
			s.pause(4 * time.Second)
			s.produceSome()
		}
	}
	for range 6 {
		s.produceSome()
		s.pause(600 * time.Millisecond)
	}
}
