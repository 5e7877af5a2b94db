package catalog

// Closing: records wait while expired ranges are put to sleep and dropped.

import "time"

// A range is dropped only when its tablets sleep, and they sleep only when they receive no writes
// and the checkpoints have passed their rows. A producer with a stuck clock could therefore keep a
// range, and all later ones, forever. To prevent that, every partition's owner pauses before the
// first record for an expired range. Its earlier rows are applied, the range is dropped, and the
// record is then late.
//
// The pause must be bounded. An owner that resumed at an older checkpoint may pause before a record
// that the tablet already has, and the tablet cannot sleep until the checkpoint has passed that
// record. So closing is attempted in periodic windows, which are derived from the cluster's time
// and are the same on all nodes.
const (
	closingFor   = Micros(30 * time.Second / time.Microsecond)
	closingEvery = Micros(2 * time.Minute / time.Microsecond)
)

// Due returns the bound below which ranges have expired.
func (t *Table) Due(at Times) int64 { return t.Retained(t.RetentionTime(at)) }

// Closing reports whether records for ranges below Due should wait until those are dropped.
func (t *Table) Closing(at Times) bool {
	if len(t.Partitions) == 0 || t.Retain == 0 || t.Partitions[0].High > t.Due(at) {
		return false
	}
	return (t.RetentionTime(at)-t.micros(t.Retain)-t.micros(t.Partitions[0].High))%closingEvery < closingFor
}
