package transform

// Copies of a hashed field: other columns that read it, or an object around it.

import (
	"maps"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate/envelope"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// hashedSource is where a record has the clear value of a hashed column.
type hashedSource struct {
	hiding
	path  []string // nil: not in the value
	added string   // as in decode.Options.Add
}

// mapsField reports whether a connector's fields have a path. It then has its own meaning there.
func mapsField(o *decode.Options, path string) bool {
	return slices.Contains(slices.Collect(maps.Values(o.Fields)), path)
}

// addCopies hides the sources in all other columns. The primary key stays as it is, because changing
// it would merge or duplicate rows; the configuration warns of that.
func (h *hasher) addCopies(sources []hashedSource, o *decode.Options) {
	o.HashedFields = nil
	for _, source := range sources {
		if source.path != nil {
			o.HashedFields = append(o.HashedFields, source.path)
		}
	}
	images := imagesOf(o)
	for column := range h.table.Columns {
		if h.hidingOf(column) != nil || slices.Contains(h.table.Key, column) {
			continue
		}
		c := &h.table.Columns[column]
		var inside decode.Drops
		same := -1
		for i, source := range sources {
			inside = append(inside, source.within(o, images, column)...)
			if slices.ContainsFunc(inside, func(path []string) bool { return len(path) == 0 }) {
				same = i
				break
			}
		}
		switch {
		case same >= 0 && takesHash(c):
			h.columns = append(h.columns, hiding{column: column, mac: sources[same].mac, keepsHashes: sources[same].keepsHashes})
		case same >= 0 && c.Nullable && !c.IsVersion:
			h.columns = append(h.columns, hiding{column: column})
		case same < 0 && inside != nil && c.Type.Layout() == schema.Bytes:
			h.columns = append(h.columns, hiding{column: column, inside: inside})
		}
	}
}

// imagesOf returns the paths at which a change event has its row, or a version of it.
func imagesOf(o *decode.Options) (images [][]string) {
	if recordformat.Of(o.Format).Debezium {
		return [][]string{{"before"}}
	} else if o.Envelope == nil {
		return nil
	}
	s, err := envelope.Resolve(o.Envelope)
	if err != nil { // the format reports it
		return nil
	}
	for _, path := range []string{s.Row, s.Before, s.Key} {
		if path != "" {
			images = append(images, decode.SplitPath(strings.TrimRight(decode.EnclosingPrefix+path, "."))) // Row may be WholeValue
		}
	}
	if s.Patch != "" {
		images = append(images, decode.SplitPath(decode.EnclosingPrefix+s.Patch+".updatedFields"))
	}
	return images
}

// within returns the source's paths in a column's value. An empty one is the value itself.
func (s hashedSource) within(o *decode.Options, images [][]string, column int) (inside decode.Drops) {
	own, field := o.Path(column), s.path
	isAdded := s.added != "" && !strings.HasPrefix(s.added, decode.ConstantPrefix)
	if isAdded && s.added == o.Add[o.Schema.Columns[column].Name] {
		return decode.Drops{{}}
	} else if own == nil || field == nil {
		return nil
	}
	if o.Envelope == nil { // a column around a batch may hold its rows
		own, field = o.FromRoot(decode.JoinPath(own)), o.FromRoot(decode.JoinPath(field))
	}
	for _, image := range append([][]string{nil}, images...) {
		if path := slices.Concat(image, field); readsPartOf(o, column, own, path) {
			inside = append(inside, path[len(own):])
		}
	}
	return inside.InAnyCase()
}

// readsPartOf reports whether a column with the path own reads a hashed field, or an object around it.
// Letter case does not matter, because evolution adds a column for Email beside that for email. The
// exception is a field that the connector's fields name, if the format tells the two apart.
func readsPartOf(o *decode.Options, column int, own, hashed []string) bool {
	if len(hashed) < len(own) {
		return false
	}
	_, named := o.Fields[o.Schema.Columns[column].Name]
	isOtherField := named && len(own) == len(hashed) && !o.IgnoresCase()
	if isOtherField {
		return slices.Equal(own, hashed[:len(own)])
	}
	return slices.EqualFunc(own, hashed[:len(own)], strings.EqualFold)
}

// appendWithout appends a column's value, or an item of its cell, without some fields.
func (h *hasher) appendWithout(dst []byte, c *schema.Column, value []byte, fields decode.Drops) []byte {
	switch {
	case fields == nil, len(value) == 0, c.Type.Layout() != schema.Bytes:
		return append(dst, value...)
	case c.Type.Nested():
		return h.appendCellWithout(dst, c, value, fields)
	case c.Type.Kind != schema.JSON:
		return append(dst, h.cutter.TextWithout(value, fields)...)
	}
	for _, path := range fields {
		value = h.cutter.Without(nil, value, path)
	}
	return append(dst, value...)
}

func (h *hasher) appendCellWithout(dst []byte, c *schema.Column, cell []byte, fields decode.Drops) []byte {
	within, removed := fields, false // for the current member
	c.EachItem(cell, func(child *schema.Column, item []byte) {
		if c.Type.Kind == schema.Map && child != c.Element() {
			within, removed = fields.Below(string(item), nil)
			if !removed {
				dst = schema.AppendItem(dst, item)
			}
			return
		}
		if c.Type.Kind == schema.Struct {
			within, removed = fields.Below(child.RecordName(), nil)
			if removed || item == nil {
				return
			}
			dst = schema.AppendFieldID(dst, child.ID)
		}
		if removed {
			return
		} else if item == nil {
			dst = schema.AppendNullItem(dst)
			return
		}
		out, start := schema.BeginItem(dst)
		dst = schema.EndItem(h.appendWithout(out, child, item, within), start)
	})
	return dst
}
