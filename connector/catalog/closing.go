package catalog

// Closing: records wait while the ranges that are due go to sleep and are dropped.

import "time"

// A range is dropped only when its tablets sleep, and they sleep only when nobody writes them and the
// checkpoints have passed their rows. So a producer whose clock is stuck would keep a range, and all
// later ones, for ever. Instead the owners of all partitions stop before the first record for a range
// that is due. What they sent before is applied, the range is dropped, and the record is late.
//
// The wait must end: an owner that started at an older checkpoint may stop before a record that the
// tablet already has, and the tablet cannot sleep until the checkpoint has passed that. So there are
// attempts of limited length. They follow from the cluster's time, and are the same on all nodes.
const (
	closingFor   = Micros(30 * time.Second / time.Microsecond)
	closingEvery = Micros(2 * time.Minute / time.Microsecond)
)

// Due is the bound below which ranges are to be dropped.
func (t *Table) Due(at Times) int64 { return t.Retained(t.RetentionTime(at)) }

// Closing reports whether records for ranges below Due should wait for their drop.
func (t *Table) Closing(at Times) bool {
	if len(t.Partitions) == 0 || t.Retain == 0 || t.Partitions[0].High > t.Due(at) {
		return false
	}
	return (t.RetentionTime(at)-t.micros(t.Retain)-t.micros(t.Partitions[0].High))%closingEvery < closingFor
}
