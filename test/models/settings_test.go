package models

import "testing"

// settingsState models a change of settings while a tablet sleeps. Before new settings are
// activated, all tablets must reject rows decoded with the old ones (docs/internals/exactly-once.md). A
// sleeping tablet is skipped, and is fenced when it wakes. New columns work the same way.
//
// The leaders of the system group and of the tablet may use any view of the catalog that contains
// what they act on.
type settingsState struct {
	closed  bool
	opened  int8 // the number of the last Open
	rejects bool // the tablet's log rejects rows of the old settings
	open    bool // it has such a row that the checkpoint has not passed

	asleep  bool
	wakes   int8
	pending bool                    // the new settings are announced
	knows   [settingsWakes + 1]bool // by wake: every view with that wake also has the new settings
	slept   bool                    // some view with the new settings says that the tablet sleeps
	active  bool
	flaw    string
}

// settingsWakes is the maximum number of wakes.
const settingsWakes = 3

// settingsRules has a switch to break each rule of the protocol.
type settingsRules struct {
	openAsWas   bool // a tablet is opened without the settings floors that its leader knows
	passOldView bool // a tablet is skipped because it slept before the new settings were announced
	sleepEarly  bool // a tablet sleeps though the checkpoint has not passed its rows
}

func (r settingsRules) start() settingsState { return settingsState{} }

func (r settingsRules) next(s settingsState, each func(settingsState, step)) {
	visit := func(c settingsState, name string) {
		c.slept = c.slept || c.asleep && (c.pending || r.passOldView)
		each(c, step{format: name})
	}
	if !s.closed {
		c := s
		c.closed = true
		visit(c, "the tablet is closed")
	}
	if !s.closed && !s.rejects {
		c := s
		c.open = true
		if s.active {
			c.flaw = "old settings decide about a record of the new ones"
		}
		visit(c, "a row of the old settings is written")
	}
	if s.open {
		c := s
		c.open = false
		visit(c, "the checkpoint passes the row")
	}
	if s.closed && !s.asleep && s.opened == s.wakes && (!s.open || r.sleepEarly) {
		c := s
		c.asleep = true
		visit(c, "the tablet sleeps")
	}
	if s.closed && s.opened == s.wakes && s.wakes < settingsWakes {
		c := s
		c.wakes++
		c.asleep, c.knows[c.wakes] = false, s.pending
		visit(c, "a late row wakes the tablet")
	}
	for wake := s.opened + 1; s.closed && wake <= s.wakes; wake++ {
		c := s
		c.closed, c.opened = false, wake
		c.rejects = s.rejects || s.knows[wake] && !r.openAsWas
		visit(c, "the tablet is opened")
	}
	r.changes(s, visit)
}

// changes visits what the leader of the system group may do next.
func (r settingsRules) changes(s settingsState, visit func(settingsState, string)) {
	if !s.pending {
		s.pending = true
		visit(s, "new settings are announced")
		return
	}
	if !s.rejects {
		c := s
		c.rejects = true
		visit(c, "the tablet is told to reject rows of the old settings")
	}
	if s.active {
		return
	}
	if s.rejects {
		c := s
		c.active = true
		visit(c, "the new settings are active after all rows of the tablet")
	}
	if s.slept {
		c := s
		c.active = true
		if s.open {
			c.flaw = "new settings decide about a record that is a row of the old ones"
		}
		visit(c, "the new settings are active after the checkpoint, because the tablet sleeps")
	}
}

func (r settingsRules) fault(s settingsState) string { return s.flaw }

func TestSettings(t *testing.T) { mustHold(t, settingsRules{}) }

func TestSettingsNeedEveryRule(t *testing.T) {
	for _, c := range []struct {
		rule, fault string
		without     settingsRules
	}{
		{"a tablet gets the settings of now before it is opened", "record of the new ones", settingsRules{openAsWas: true}},
		{"only a tablet that sleeps since is passed over", "record of the new ones", settingsRules{passOldView: true}},
		{"a tablet sleeps when the checkpoint has passed its rows", "row of the old ones", settingsRules{sleepEarly: true}},
	} {
		t.Run(c.rule, func(t *testing.T) { mustBreak(t, c.without, c.fault) })
	}
}
