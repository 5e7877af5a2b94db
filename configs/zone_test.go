package configs

import (
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // what the names are compared with, whatever this machine has

	"nyala/configs/internal/yamldoc"
)

// TestZones checks that every accepted name is a loadable zone, and that offsets are normalized.
func TestZones(t *testing.T) {
	names := strings.Fields(zoneText)
	if len(names) < 500 || !slices.IsSorted(names) {
		t.Errorf("got %d names, want all of them, sorted", len(names))
	}
	for _, name := range names {
		if _, err := time.LoadLocation(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for text, want := range map[string]string{
		"": "", "UTC": "UTC", "Z": "UTC", "+0": "UTC", "-00:00": "UTC", "+2": "+02:00", "-02": "-02:00", "+0545": "+05:45",
		"-9:30": "-09:30", "+14:00": "+14:00",
		"America/Argentina/Buenos_Aires": "America/Argentina/Buenos_Aires",
	} {
		if got, err := parseZone(yamldoc.Value{Text: text}); err != nil || got != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"Local", "+14:01", "+1:60", "+100:00", "+", "2", "CEST", "europe/berlin", "Factory", "../Berlin"} {
		if got, err := parseZone(yamldoc.Value{Text: text}); err == nil {
			t.Errorf("%q: got %q, want a fault", text, got)
		}
	}
}
