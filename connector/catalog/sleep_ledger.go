package catalog

// Tablets that sleep before the checkpoints have passed their records.

import (
	"maps"
	"slices"

	"nyala/offsets"
)

// SleepLedger summarizes the ledgers of a table's tablets that went to sleep ahead of the
// checkpoints.
//
// A chunk of records may need more tablets than can be awake, and its checkpoint advances only when
// all of them have their rows. If they waited for the checkpoint before they slept, it would never
// advance. So any code that relies on the checkpoints instead of the ledger of a sleeping tablet must
// also consult SleepLedger: settings changes, snapshots of offsets, backups and retention.
type SleepLedger struct {
	Low     int64        `json:"low"`    // the lowest of their ranges; neither it nor a later one may be dropped
	Offsets []Checkpoint `json:"ledger"` // the maximum for each source, as segments name it; sorted
}

// RaiseToSleepLedger raises the offsets in held to those that the table's sleeping tablets may have
// reached beyond the checkpoints.
func (t *Table) RaiseToSleepLedger(held map[offsets.Source]int64) {
	if t.SleepLedger != nil {
		for _, p := range t.SleepLedger.Offsets {
			held[p.Source] = max(held[p.Source], p.Next)
		}
	}
}

// noteSleepLedger records the ledger of a tablet that goes to sleep.
func (c *change) noteSleepLedger(tablet *Tablet, ledger []Checkpoint) {
	t, ok := c.view().TableByID(tablet.Table)
	if !ok || !c.isAhead(t, ledger) {
		return
	}
	next := *t
	held := map[offsets.Source]int64{}
	next.SleepLedger = &SleepLedger{Low: tablet.Low}
	t.RaiseToSleepLedger(held)
	if t.SleepLedger != nil {
		next.SleepLedger.Low = min(tablet.Low, t.SleepLedger.Low)
	}
	for _, p := range ledger {
		held[p.Source] = max(held[p.Source], p.Next)
	}
	for _, source := range slices.SortedFunc(maps.Keys(held), offsets.Source.Compare) {
		next.SleepLedger.Offsets = append(next.SleepLedger.Offsets, Checkpoint{source, held[source]})
	}
	c.withTable(&next)
}

// clearSleepLedger resets Table.SleepLedger once the checkpoints have passed it.
func (c *change) clearSleepLedger() {
	for _, t := range c.view().Tables {
		if t.SleepLedger != nil && !c.isAhead(t, t.SleepLedger.Offsets) {
			next := *t
			next.SleepLedger = nil
			c.withTable(&next)
		}
	}
}

// isAhead reports whether a ledger has records that a connector of the table may read again.
func (c *change) isAhead(t *Table, ledger []Checkpoint) bool {
	return slices.ContainsFunc(ledger, func(p Checkpoint) bool {
		source, run := p.Source.SplitRun()
		k, ok := c.view().Connector(source.Connector)
		checkpoint, _ := c.checkpoints.Get(source)
		return ok && k.Table == t.Name && run == k.Run && checkpoint < p.Next && !k.Forgotten.Has(source.Topic)
	})
}
