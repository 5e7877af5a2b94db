package offsets

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

// Fence is the former name of SettingsFloor.
//
// Deprecated: use [SettingsFloor].
type Fence = SettingsFloor

// Fence is the former name of Ledger.RaiseFloor.
//
// Deprecated: use [Ledger.RaiseFloor].
func (l *Ledger) Fence(f SettingsFloor) { l.RaiseFloor(f) }

// Fences is the former name of Ledger.Floors.
//
// Deprecated: use [Ledger.Floors].
func (l *Ledger) Fences() []SettingsFloor { return l.Floors() }
