package schema

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// releasedLayouts are those by which releases read defaults, constants and start_from. The last two
// have no zone, and only ParseValue accepted them.
var releasedLayouts = []string{
	time.RFC3339Nano, "2006-01-02 15:04:05.999999999Z07:00", "2006-01-02T15:04:05.999999999Z0700", "2006-01-02 15:04:05.999999999Z0700",
	"2006-01-02 15:04:05.999999999 Z0700", "2006-01-02 15:04:05.999999999 Z07:00", "2006-01-02T15:04Z07:00", "2006-01-02 15:04Z07:00",
	time.DateTime, time.DateOnly,
}

func TestTimesThatReleasesAcceptedKeepTheirValues(t *testing.T) {
	texts := rapid.StringMatching(`[0-9]{4}-(0[1-9]|1[0-2])-[0-3][0-9]((T| {1,2})[01]?[0-9]:[0-5][0-9](:[0-5][0-9]([.,][0-9]{1,11})?)?` +
		` {0,2}(Z|[+-]([01][0-9]|24):?([0-5][0-9]|60))?)?`)
	rapid.Check(t, func(t *rapid.T) {
		for _, text := range rapid.SliceOfN(texts, 50, 50).Draw(t, "texts") {
			for i, layout := range releasedLayouts {
				want, err := time.Parse(layout, text)
				if err != nil {
					continue
				}
				if got, ok := ParseTime(text, ZoneRequired); ok != (i < len(releasedLayouts)-2) || ok && !got.Equal(want) {
					t.Fatalf("%q with a required zone: got %v, %v, want %v", text, got, ok, want)
				}
				if got, err := ParseValue(Type{Kind: Timestamp}, text); err != nil || got.Int != want.UnixMicro() {
					t.Fatalf("%q: got %d, %v, want %d", text, got.Int, err, want.UnixMicro())
				}
			}
		}
	})
}

func TestZonesLimitWhatATimeMayEndIn(t *testing.T) {
	const never = ZoneNames + 1
	want := time.Date(2026, 11, 20, 10, 0, 0, 0, time.UTC)
	for text, least := range map[string]Zones{
		" 2026-11-20 10:00 UTC\n": ZoneRequired, "2026-11-20T10:00:00 GMT": ZoneRequired, "20261120T1100+01": ZoneRequired,
		"2026-11-20 10:00": ZoneOptional, "2026-11-20 11:00 Europe/Berlin": ZoneNames,
		"2026-11-19T24:00:00-10:00": ZoneRequired, "2026-11-19T24:00:01-10:00": never,
		"2026-11-20 11:00 CET": never, "2026-11-31 10:00Z": never, "2026-11-20 10:00+25:00": never,
	} {
		for zones := range never {
			if got, ok := ParseTime(text, zones); ok != (zones >= least) || ok && !got.Equal(want) {
				t.Errorf("%q with zones %d: got %v, %v", text, zones, got, ok)
			}
		}
	}
}
