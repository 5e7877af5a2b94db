package offsets

// Settings floors: the oldest version of each connector's settings that a tablet accepts.

import (
	"fmt"
	"maps"
	"slices"

	"nyala/offsets/assert"
)

// SettingsFloor makes a tablet reject a connector's segments whose settings version is older than
// Version.
type SettingsFloor struct {
	Connector string `json:"connector"`
	Version   uint32 `json:"decision"`
}

// StaleError reports a segment that was decided under settings that have since been replaced. Its
// entry must have no effect. The owner restarts from the checkpoint with the current settings.
type StaleError struct {
	Segment Segment
	Want    uint32 // the oldest version that the tablet accepts
}

func (e *StaleError) Error() string {
	return fmt.Sprintf("offsets: source %s: segment %s of settings version %d, want at least %d",
		e.Segment.Source, e.Segment.Range, e.Segment.Settings, e.Want)
}

// RaiseFloor makes the ledger permanently reject the connector's older segments. It never lowers a
// floor, because a delayed duplicate of an old segment may arrive at any time.
//
// The floors are part of the ledger because they must be stored with it: in the same manifest
// record, and in every copy of a tablet. A copy without them would accept what another has
// rejected.
func (l *Ledger) RaiseFloor(f SettingsFloor) {
	if f.Version <= l.floors[f.Connector] {
		return
	}
	if l.floors == nil {
		l.floors = map[string]uint32{}
	}
	l.floors[f.Connector] = f.Version
}

// Forget removes the positions of a dropped connector's sources. Call it before RaiseFloor(f). If
// that floor is already set, Forget does nothing, because the positions may belong to a new
// connector with the same name.
func (l *Ledger) Forget(f SettingsFloor) {
	if f.Version > l.floors[f.Connector] {
		maps.DeleteFunc(l.next, func(s Source, _ int64) bool { return s.Plain().Connector == f.Connector })
		maps.DeleteFunc(l.rejected, func(s Source, _ []Rejection) bool { return s.Plain().Connector == f.Connector })
	}
}

// Floors returns the settings floors, sorted by connector.
func (l *Ledger) Floors() []SettingsFloor {
	var list []SettingsFloor
	for _, name := range slices.Sorted(maps.Keys(l.floors)) {
		list = append(list, SettingsFloor{name, l.floors[name]})
	}
	return list
}

const floorBytes = 2 + 4 // minimum size of a settings floor

func appendFloors(b []byte, list []SettingsFloor) []byte {
	b = le.AppendUint32(b, uint32(len(list)))
	for _, f := range list {
		assert.That(len(f.Connector) <= MaxConnector, "offsets: connector name of %d bytes, want at most %d",
			len(f.Connector), MaxConnector)
		b = le.AppendUint16(b, uint16(len(f.Connector)))
		b = append(b, f.Connector...)
		b = le.AppendUint32(b, f.Version)
	}
	return b
}

// parseFloors decodes settings floors from the front of b.
func parseFloors(b []byte) (_ map[string]uint32, rest []byte, _ error) {
	if len(b) < 4 {
		return nil, nil, short("settings floors", len(b), 4)
	}
	count := int64(le.Uint32(b))
	b = b[4:]
	if int64(len(b)) < count*floorBytes { // a corrupt count must not cause a large allocation
		return nil, nil, fmt.Errorf("offsets: settings floors: %d in %d bytes, want at least %d: %w",
			count, len(b), count*floorBytes, ErrMalformed)
	}
	if count == 0 {
		return nil, b, nil
	}
	floors, last := make(map[string]uint32, count), ""
	for i := range count {
		if len(b) < floorBytes {
			return nil, nil, short("settings floor", len(b), floorBytes)
		}
		n := int(le.Uint16(b))
		if n > MaxConnector || len(b) < floorBytes+n {
			return nil, nil, fmt.Errorf("offsets: settings floor %d of %d: connector name of %d bytes, want at most %d: %w",
				i, count, n, min(MaxConnector, len(b)-floorBytes), ErrMalformed)
		}
		name, version := string(b[2:2+n]), le.Uint32(b[2+n:])
		if i > 0 && name <= last || version == 0 {
			return nil, nil, fmt.Errorf("offsets: settings floor %d of %d: connector %q after %q, settings version %d, want ascending "+
				"names and versions above 0: %w", i, count, name, last, version, ErrMalformed)
		}
		floors[name], last, b = version, name, b[floorBytes+n:]
	}
	return floors, b, nil
}
