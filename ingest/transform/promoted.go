package transform

// Promoted columns, which the decoder fills from another column before anything is dropped or hashed there.

import (
	"fmt"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// checkPromoted rejects the settings under which a promoted column would reveal a hidden field, or differ
// from its source. h may be nil.
func checkPromoted(o *decode.Options, h *hasher) error {
	for i := range o.Schema.Columns {
		c := &o.Schema.Columns[i]
		source := o.Schema.SourceOf(c)
		if source < 0 {
			continue
		}
		setting, problem := "", ""
		switch {
		case o.Schema.Columns[source].Name == o.Rescue:
			setting, problem = "rescue", "has the rescued values"
		case overlaps(o.Schema, c, o.DropsInside(source)):
			setting, problem = "drop_fields", "loses a dropped field"
		case h.hidingOf(i) != nil:
			setting, problem = "hash_columns", "has a hashed field"
		default:
			continue
		}
		return &decode.SettingError{Setting: setting, Err: fmt.Errorf("column %s is filled from %s, which %s: "+
			"remove from, and name the field in the connector's fields", c.Name, c.From, problem)}
	}
	return nil
}

// hidePromoted empties the promoted columns whose values include a hashed field. checkPromoted rejects
// these for a connector, but direct writes also hash like a connector that was removed.
func (h *hasher) hidePromoted() {
	for i := range h.table.Columns {
		c := &h.table.Columns[i]
		how := h.hidingOf(h.table.SourceOf(c))
		if how != nil && h.hidingOf(i) == nil && (how.inside == nil || overlaps(h.table, c, how.inside)) {
			h.columns = append(h.columns, hiding{column: i})
		}
	}
}

// overlaps reports whether the value of a promoted column is inside one of some fields of its source, or
// contains one.
func overlaps(s *schema.Schema, c *schema.Column, fields decode.Drops) bool {
	origin, _ := s.OriginOf(c.From) // the decoder reports the error
	for _, step := range origin.Steps {
		if step.Field != 0 {
			step.Key = s.ByID(step.Field).RecordName()
		}
		within, isHidden := fields.Below(step.Key, nil)
		if isHidden {
			return true
		}
		fields = within
	}
	return len(fields) > 0
}
