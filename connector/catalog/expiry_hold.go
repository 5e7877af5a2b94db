package catalog

// What dead letters hold back of a table's expiry.

import "time"

// ExpiryHold stops writes from restarting a row that a dead letter may refresh. A writer does not know the
// keys of the dead letters, so it spares all rows, and leaves the others to the next pass.
//
// A connector sets the hold with HoldExpiry before it sends the rows that follow a dead letter. Each pass
// reads the dead letters, and may then move or end it.
type ExpiryHold struct {
	Since Micros `json:"since,omitempty"` // the time of the earliest such dead letter; 0 if there is none
	// Announced covers the dead letters that are found until this time, so that they need no commands of
	// their own. Only a pass whose input is consumed beyond it has seen them all.
	Announced Micros `json:"announced,omitempty"`
}

// unknownLetters is the ExpiryHold.Since of a table whose dead letters no pass has read yet.
const unknownLetters Micros = 1

// Covers reports whether a dead letter from a time, which is found now, needs no HoldExpiry.
func (h ExpiryHold) Covers(since, now Micros) bool {
	return h.Since != 0 && h.Since <= since && now < h.Announced
}

// with returns the hold with a dead letter from a time, unless that is 0.
func (h ExpiryHold) with(since Micros) ExpiryHold {
	if h.Since == 0 || (since != 0 && since < h.Since) {
		h.Since = since
	}
	return h
}

// afterPass returns the hold after a pass that has read the dead letters up to asOf.
func (h ExpiryHold) afterPass(asOf Micros, found AwaitedLetters) ExpiryHold {
	if asOf > h.Announced {
		h = ExpiryHold{}
	}
	return h.with(found.Since)
}

// AwaitedLetters describes the dead letters that held rows during a pass.
type AwaitedLetters struct {
	Since     Micros `json:"since,omitempty"`     // the time of the earliest record
	Connector string `json:"connector,omitempty"` // of that record
	// Keys counts the keys that they name. The hold of the first dead letter with a key ends at KeysFrom,
	// and that of the last at KeysUntil.
	Keys      int64  `json:"keys,omitempty"`
	KeysFrom  Micros `json:"keysFrom,omitempty"`
	KeysUntil Micros `json:"keysUntil,omitempty"`
	// Keyless counts the dead letters whose keys are unknown. They hold all rows that had not expired at
	// TableSince, and the last of them does so until TableUntil.
	Keyless    int64  `json:"keyless,omitempty"`
	TableSince Micros `json:"tableSince,omitempty"`
	TableUntil Micros `json:"tableUntil,omitempty"`
}

// Limit returns the time as of which a pass deletes rows, if the input is consumed up to asOf.
func (a AwaitedLetters) Limit(asOf Micros) Micros {
	if a.Keyless > 0 {
		return min(asOf, a.TableSince)
	}
	return asOf
}

// HoldExpiry announces a dead letter that may refresh a row of a table.
type HoldExpiry struct {
	Table TableID `json:"table"`
	Since Micros  `json:"since"` // the time of its record
	Now   Micros  `json:"now"`   // when it was found, by Expiry.Time
}

// announcementLasts is for how long a HoldExpiry covers further dead letters, unless passes are more frequent.
const announcementLasts = 10 * time.Second

// Kind implements Command.
func (HoldExpiry) Kind() Kind { return KindHoldExpiry }

func (cmd HoldExpiry) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok || !t.Expire.IsSet() || t.ExpiryHold.Covers(cmd.Since, cmd.Now) {
		return c.unchanged()
	}
	next := *t
	next.ExpiryHold = t.ExpiryHold.with(cmd.Since)
	next.ExpiryHold.Announced = max(t.ExpiryHold.Announced, cmd.Now+Micros(min(t.Expire.Interval(), announcementLasts).Microseconds()))
	return c.withTable(&next)
}

// holdOfNewExpiry returns the hold of a table whose Expiry has changed. No connector has announced the dead
// letters that matter only under the new one.
func (c *change) holdOfNewExpiry(t *Table, before ExpiryHold) ExpiryHold {
	if s := c.view(); t.Expire.IsSet() && s.Supports(featureExpiryInApply) && len(s.ConnectorsOf(t.Name)) > 0 {
		return before.with(unknownLetters)
	}
	return ExpiryHold{}
}
