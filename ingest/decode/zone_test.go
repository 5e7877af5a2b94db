package decode

import (
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"
)

// zoneNames returns the names that the configuration accepts.
func zoneNames(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("../../configs/zones.txt")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(text))
}

// TestZoneinfo pins the time zone database. A different one could change the outcome of a record
// that is read again, like any other change of the decoder.
func TestZoneinfo(t *testing.T) {
	sum := sha256.Sum256([]byte(zoneinfo))
	if got, want := hex.EncodeToString(sum[:]), "8f55634d05f8bca1f7bc7c69c5933428c69357e0bdf565e5ba224e3f88ff12e8"; got != want {
		t.Errorf("ZoneRelease %s has the time zones %s, want %s", ZoneRelease, got, want)
	}
	for _, name := range zoneNames(t) {
		if z, err := LoadZone(name); err != nil || z == nil {
			t.Errorf("the configuration takes %s, the decoder: %v", name, err)
		}
	}
	for _, name := range []string{"Local", "local", "CEST", "Europe", "Europe/", "Europe/Berln", "+", "+25:00", "../UTC"} {
		if z, err := LoadZone(name); err == nil {
			t.Errorf("%q is the zone %v", name, z)
		}
	}
}

// TestInZone converts random instants to local time and back. The result is the same instant, or
// the first of two with the same local time.
func TestInZone(t *testing.T) {
	r := rand.New(rand.NewPCG(20, 25))
	names := zoneNames(t)
	twice := 0
	for range 200 {
		name := names[r.IntN(len(names))]
		zone, err := LoadZone(name)
		if err != nil {
			t.Fatal(err)
		}
		for range 200 {
			at := time.Unix(r.Int64N(6e9)-3e9, 0).In(zone) // 1874 to 2065
			if start, _ := at.ZoneBounds(); !start.IsZero() && r.IntN(2) == 0 {
				at = start.Add(time.Duration(r.IntN(4*3600)-2*3600) * time.Second) // near a change
			}
			local := func(t time.Time) int64 { _, offset := t.Zone(); return t.Unix() + int64(offset) }
			got := time.Unix(inZone(local(at), zone), 0).In(zone)
			if got.After(at) || local(got) != local(at) {
				t.Fatalf("%s: %v is read as %v", name, at, got)
			}
			if got.Before(at) {
				twice++
			}
		}
	}
	if twice == 0 {
		t.Error("no time came twice")
	}
}
