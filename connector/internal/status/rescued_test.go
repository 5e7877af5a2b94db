package status

import (
	"slices"
	"testing"

	"nyala/connector/api"
)

func TestColumnGetsOneRemedyForItsRescuedValues(t *testing.T) {
	text := api.Rescued{Column: "price", Reason: "bad_type", Values: 2, Remedy: "use string", Recent: true}
	fractions := api.Rescued{Column: "price", Reason: "inexact", Values: 10, Remedy: "use float64", Recent: true}
	oldFractions := fractions
	oldFractions.Recent = false
	unknown := api.Rescued{Reason: "unknown_field", Values: 1, Remedy: "add columns", Recent: true}
	const (
		head = "rescued values that do not fit column price: "
		tail = " may still not fit then, so look at them in the rescue column"
	)
	for name, c := range map[string]struct {
		rescued           []api.Rescued
		warnings, remarks []string
	}{
		"one reason": {rescued: []api.Rescued{text}, warnings: []string{head + "2; use string"}},
		"two reasons": {rescued: []api.Rescued{text, unknown, fractions},
			warnings: []string{head + "12; for 10 of them (inexact), use float64; the rest (bad_type)" + tail},
			remarks:  []string{"rescued values without a column: 1; add columns"}},
		"a recent and an old reason": {rescued: []api.Rescued{oldFractions, text},
			warnings: []string{head + "12; for 2 of them (bad_type), use string; the rest (inexact)" + tail}},
		"an old reason": {rescued: []api.Rescued{oldFractions}, remarks: []string{head + "10; use float64"}},
	} {
		warnings, remarks := DescribeRescued(c.rescued)
		if !slices.Equal(warnings, c.warnings) || !slices.Equal(remarks, c.remarks) {
			t.Errorf("%s: got %q and %q, want %q and %q", name, warnings, remarks, c.warnings, c.remarks)
		}
	}
	m := mergedConnector{Connector: api.Connector{Rescued: []api.Rescued{text, fractions}}}
	if notes := m.hints(); len(notes) != 1 {
		t.Errorf("got the notes %q, want one", notes)
	}
}
