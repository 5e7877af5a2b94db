package write

// Where the table's connectors have rescued the values that a partial write replaces.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// rescuingSettings returns the settings with which the table's connectors last rescued values,
// one on each line, unless the write cannot keep a rescued value. They are parsed only
// for a new decoder.
func rescuingSettings(view *catalog.Snapshot, table string, s *schema.Schema, op batch.Op) string {
	if !op.KeepsUnknown() || !slices.ContainsFunc(s.Columns, func(c schema.Column) bool { return c.Type.Kind == schema.JSON }) {
		return ""
	}
	var lines []string
	for _, k := range view.ConnectorsOf(table) {
		if text := lastRescuing(k); text != "" {
			lines = append(lines, text)
		}
	}
	return strings.Join(lines, "\n")
}

// lastRescuing looks back, because the values stay when a connector stops rescuing.
func lastRescuing(k *catalog.Connector) string {
	versions := k.Versions
	for run := len(k.Ended); ; run-- {
		for _, v := range slices.Backward(versions) {
			if control.MayRescue(v.Settings) {
				return v.Settings
			}
		}
		if run == 0 {
			return ""
		}
		versions = k.Ended[run-1].Versions
	}
}

func rescueLayouts(settings string) (layouts []decode.RescueLayout, _ error) {
	for text := range strings.Lines(settings) {
		s, err := control.ParseSettings(text)
		if err != nil {
			return nil, fmt.Errorf("the settings of the table's connectors are unreadable: %w", err)
		}
		if s.Rescue != "" {
			layouts = append(layouts, s.RescueLayout())
		}
	}
	return layouts, nil
}
