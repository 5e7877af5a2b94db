package decode

// The columns that describe the other columns of their row: rescued values and cell versions. Decode
// keeps them true for every writer, whether or not it rescues or has cells itself.

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

// RescueLayout says in which column, and under which paths, a connector rescues values.
type RescueLayout struct {
	Column string
	Format string
	Fields map[string]string
	Added  []string // the columns that it reads from no field
}

// RescueLayout returns the layout of a connector that has Rescue.
func (o *Options) RescueLayout() RescueLayout {
	return RescueLayout{Column: o.Rescue, Format: o.Format, Fields: o.Fields, Added: slices.Sorted(maps.Keys(o.Add))}
}

// RescuedPath returns the path under which the field of a column is rescued, or nil.
func (o *Options) RescuedPath(column int) []string {
	path := o.Path(column)
	if recordformat.Of(o.Format).Delimited && path != nil {
		return []string{strings.Join(path, ".")} // a line is flat
	}
	return path
}

// IgnoresCase reports whether the format can match a field to a column whose name differs in case.
func (o *Options) IgnoresCase() bool {
	format := recordformat.Of(o.Format)
	return format.Delimited || format.FoldsCase
}

// derived has what Decode needs for these columns.
type derived struct {
	cellVersions int // the column in which a record's value is ignored, or -1
	rescues      []rescueColumn
	patch        []byte // a buffer
}

type rescueColumn struct {
	position int
	removals [][]byte // by column: the members of a patch that remove its rescued values, each with a comma
}

// newDerived returns nil if there is nothing to do.
func newDerived(o *Options) *derived {
	if o.Probe {
		return nil
	}
	d := &derived{cellVersions: o.Schema.CellVersionsColumn()}
	if recordformat.Of(o.Format).Cells { // the format writes that column itself
		d.cellVersions = -1
	}
	if o.Rescue != "" {
		d.addRescue(o.Schema, o.RescueLayout())
	}
	for _, layout := range o.OtherRescues {
		d.addRescue(o.Schema, layout)
	}
	if d.cellVersions < 0 && d.rescues == nil {
		return nil
	}
	return d
}

func (d *derived) addRescue(s *schema.Schema, l RescueLayout) {
	position := s.Position(l.Column)
	if position < 0 || s.Columns[position].Type.Kind != schema.JSON || !s.Columns[position].Nullable || s.CellVersionsColumn() >= 0 {
		return // the layout is that of a removed connector
	}
	at := slices.IndexFunc(d.rescues, func(r rescueColumn) bool { return r.position == position })
	if at < 0 {
		at = len(d.rescues)
		d.rescues = append(d.rescues, rescueColumn{position: position, removals: make([][]byte, len(s.Columns))})
	}
	o := Options{Schema: s, Rescue: l.Column, Format: l.Format, Fields: l.Fields}
	removals := d.rescues[at].removals
	for i := range s.Columns {
		if i == position || slices.Contains(s.Key, i) || slices.Contains(l.Added, s.Columns[i].Name) || s.Columns[i].IsComputed() {
			continue
		}
		path := JoinPath(o.RescuedPath(i))
		if o.IgnoresCase() {
			path = batch.AnyCasePrefix + strings.ToLower(path)
		}
		if member := append(AppendQuoted(nil, []byte(path)), ":null,"...); !bytes.Contains(removals[i], member) {
			removals[i] = append(removals[i], member...)
		}
	}
}

// apply changes the last row of the columns, which is complete.
func (d *derived) apply(columns []batch.ColumnBuilder) {
	if d.cellVersions >= 0 { // the tablet derives them from the row's version
		k := &columns[d.cellVersions]
		k.Truncate(k.Rows() - 1)
		k.AppendNull()
	}
	for _, r := range d.rescues {
		if columns[r.position].KeepsLast() {
			d.clearRescued(r, columns)
		}
	}
}

// clearRescued turns a kept cell into a patch that removes what was rescued of the written columns.
func (d *derived) clearRescued(r rescueColumn, columns []batch.ColumnBuilder) {
	patch := append(d.patch[:0], batch.PatchPrefix...)
	for i := range columns {
		if !columns[i].KeepsLast() {
			patch = append(patch, r.removals[i]...)
		}
	}
	if len(patch) == len(batch.PatchPrefix) {
		return
	}
	k := &columns[r.position]
	if own, last := k.View(), k.Rows()-1; own.IsPatch(last) {
		patch = append(patch, own.Value(last).Bytes[len(batch.PatchPrefix):]...)
	} else {
		patch[len(patch)-1] = '}'
	}
	k.Truncate(k.Rows() - 1)
	k.AppendBytes(patch)
	k.KeepLast()
	if cap(patch) <= removerScratchMax {
		d.patch = patch
	}
}
