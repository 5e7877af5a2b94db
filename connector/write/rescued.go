package write

// Where the table's connectors have rescued the values that a partial write replaces.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// rescuers has the settings with which a table's connectors rescue values, or last did, one on each
// line. They are parsed only for a new decoder.
type rescuers struct{ active, former string }

// rescuersOf returns none if the write cannot keep a rescued value.
func rescuersOf(view *catalog.Snapshot, table string, s *schema.Schema, op batch.Op) (r rescuers) {
	if !op.KeepsUnknown() || !slices.ContainsFunc(s.Columns, func(c schema.Column) bool { return c.Type.Kind == schema.JSON }) {
		return r
	}
	for _, k := range view.ConnectorsOf(table) {
		if text := lastRescuing(k); text == k.InForce().Settings && !k.Removed {
			r.active += text + "\n"
		} else if text != "" {
			r.former += text + "\n"
		}
	}
	return r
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

func (r rescuers) layouts(table *schema.Schema) (layouts []decode.RescueLayout, _ error) {
	for text := range strings.Lines(r.active + r.former) {
		s, err := control.ParseSettings(text)
		if err != nil {
			return nil, fmt.Errorf("the settings of the table's connectors are unreadable: %w", err)
		}
		layouts = append(layouts, s.RescueLayout())
		if strings.Contains(r.former, text) {
			layouts = append(layouts, beforeRenames(s.RescueLayout(), table))
		}
	}
	return layouts, nil
}

// beforeRenames reads a layout as one that may have the former names of the columns.
func beforeRenames(l decode.RescueLayout, s *schema.Schema) decode.RescueLayout {
	fields := map[string]string{}
	for i := range s.Columns {
		c := &s.Columns[i]
		if s.Position(l.Column) < 0 && c.WasNamed(l.Column) {
			l.Column = c.Name
		}
		was := c
		for l.Fields[was.Name] == "" && was.Earlier != nil {
			was = &was.Earlier.Column
		}
		fields[c.Name] = cmp.Or(l.Fields[was.Name], c.Field, was.Name)
	}
	l.Fields = fields
	return l
}
