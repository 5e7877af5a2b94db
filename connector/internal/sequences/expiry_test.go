package sequences_test

// The expiry of rows. Every table with the column at has one, so it takes part in all changes of that
// column and table. It is too long to delete anything, except in a step of its own. Its dead letters
// hold nothing: lifetimes_test.go has those that do.

import (
	"cmp"
	"maps"

	"nyala/connector/catalog"
)

// lastMonth is the only time in records that is more than ten days old.
const lastMonth = "1999-12-02T00:00:00Z"

func (d *definition) addExpiry(table object) {
	if c := d.at("at"); c != nil {
		table["expire"] = object{"column": c.name, "after": cmp.Or(d.expireAfter, "365d"), "past": "1000d", "future": "none",
			"hold_row": "none", "hold_table": "none"}
	}
}

// withoutBackdating gives a replayed record the time of its row, if that is later and the record has no
// higher version.
func (m *model) withoutBackdating(record write) write {
	c, e := m.at("at"), m.keys[record.id]
	if c == nil || c.merge == "min" || e == nil || e.values["at"] == nil {
		return record
	}
	given, fits := m.convert(c, record.fields["at"])
	isNewer := (m.versions || m.cells) && record.version > e.version
	if fits && given != nil && !isNewer && order(given, e.values["at"]) < 0 {
		record.fields = maps.Clone(record.fields)
		record.fields["at"] = e.values["at"]
	}
	return record
}

// expireRows shortens the expiry for one pass, if that deletes a row. A rescued time does not count.
func (s *sequence) expireRows() {
	old, found := condition{"at": lastMonth}, false
	for id, e := range s.keys {
		if e.exists && old.holds(id, e.values) {
			s.keys[id], found = newEntry(), true
		}
	}
	if !found {
		return
	}
	s.expireAfter = "10d"
	s.step("shorten the expiry", (*cluster).expireRows, catalog.JobExpire)
	s.expireAfter = ""
	s.step("lengthen the expiry", (*cluster).apply)
	if s.versions {
		s.fence(old)
	}
}

func (c *cluster) expireRows() {
	c.apply()
	c.await("a pass of the expiry ends", func() bool {
		t, _ := c.view().Table(c.want.table)
		return t.ExpiryPass.AsOf != 0
	})
}
