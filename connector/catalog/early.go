package catalog

// Tablets that sleep before the checkpoints have passed their records.

import (
	"slices"

	"nyala/offsets"
)

// Early summarizes the ledgers of a table's tablets that went to sleep ahead of the checkpoints.
//
// A chunk of records may need more tablets than can be awake, and its checkpoint advances only when
// all of them have their rows. If they waited for the checkpoint before they slept, it would never
// advance. So any code that relies on the checkpoints instead of the ledger of a sleeping tablet must
// also consult Early: settings changes, snapshots of offsets, backups and retention.
type Early struct {
	Low    int64        `json:"low"`    // the lowest of their ranges; neither it nor a later one may be dropped
	Ledger []Checkpoint `json:"ledger"` // the maximum for each source, as segments name it; sorted
}

// RaiseToEarly raises the offsets in held to those that the table's sleeping tablets may have
// reached beyond the checkpoints.
func (t *Table) RaiseToEarly(held map[offsets.Source]int64) {
	if t.Early != nil {
		for _, p := range t.Early.Ledger {
			held[p.Source] = max(held[p.Source], p.Next)
		}
	}
}

// noteEarly records the ledger of a tablet that goes to sleep.
func (c *change) noteEarly(tablet *Tablet, ledger []Checkpoint) {
	t, ok := c.view().TableByID(tablet.Table)
	if !ok || !c.isAhead(t, ledger) {
		return
	}
	next, held := *t, map[offsets.Source]int64{}
	next.Early = &Early{Low: tablet.Low}
	if t.RaiseToEarly(held); t.Early != nil {
		next.Early.Low = min(tablet.Low, t.Early.Low)
	}
	for _, p := range ledger {
		held[p.Source] = max(held[p.Source], p.Next)
	}
	for source, at := range held {
		next.Early.Ledger = append(next.Early.Ledger, Checkpoint{source, at})
	}
	slices.SortFunc(next.Early.Ledger, func(a, b Checkpoint) int { return a.Source.Compare(b.Source) })
	c.withTable(&next)
}

// forgetEarly resets Table.Early once the checkpoints have passed it.
func (c *change) forgetEarly() {
	for _, t := range c.view().Tables {
		if t.Early != nil && !c.isAhead(t, t.Early.Ledger) {
			next := *t
			next.Early = nil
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
		return ok && k.Table == t.Name && run == k.Run && checkpoint < p.Next
	})
}
