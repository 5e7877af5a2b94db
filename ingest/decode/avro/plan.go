package avro

// Plans: which columns take which values of a type.

import (
	"slices"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Plan says what becomes of a value of one type at one path.
type Plan struct {
	step   step
	column int // of a step that fills one
	t      *Type
	parts  []*Plan          // for the fields of a record that paths lead into, or a union's branches
	byKey  map[string]*Plan // for the values of a map that paths lead into
	*paths                  // nil with skipValue and refuseField
	strict bool             // of a map: other keys than those of byKey are refused
	name   string           // of a field that is refused
}

// step is how a value is read. Those from longToInt64 on are shortcuts for anyValue, for a value that
// one column of its own type takes.
type step uint8

const (
	anyValue step = iota
	skipValue
	takeNull
	refuseField
	chooseBranch
	longToInt64
	intToInt32
	longToTimestamp
	stringToString
	doubleToFloat64
	booleanToBool
)

// paths are the columns that take a value, or something inside it.
type paths struct {
	path    []string
	columns []int // that take the value itself
	all     []int // these, and those of inside
	inside  map[string]*paths
}

func (p *paths) add(path []string, column int) {
	p.all = append(p.all, column)
	depth := len(p.path)
	if depth == len(path) {
		p.columns = append(p.columns, column)
		return
	}
	if p.inside == nil {
		p.inside = map[string]*paths{}
	}
	if p.inside[path[depth]] == nil {
		p.inside[path[depth]] = &paths{path: slices.Clip(path[:depth+1])}
	}
	p.inside[path[depth]].add(path, column)
}

// Bind makes the plan for a record that is a row, or for a union of such records. With keyOnly, it
// fills only the columns of the primary key.
func (d *Decoder) Bind(t *Type, keyOnly bool) *Plan {
	return d.BindPaths(t, d.Options.RefuseUnknownFields && !keyOnly, func(column int) []string {
		if keyOnly && !slices.Contains(d.Options.Schema.Key, column) {
			return nil
		}
		return d.Options.Path(column)
	})
}

// BindPaths makes a plan that fills each column from its path in a value. An empty path is the value
// itself, and nil leaves the column out. With strict, a field that no column takes is refused.
func (d *Decoder) BindPaths(t *Type, strict bool, pathOf func(column int) []string) *Plan {
	root := &paths{}
	for column := range d.Options.Schema.Columns {
		if path := pathOf(column); path != nil {
			root.add(path, column)
		}
	}
	b := binder{d, strict, map[binding]*Plan{}}
	return b.bind(t, root)
}

type binder struct {
	d      *Decoder
	strict bool
	made   map[binding]*Plan // without it, unions of named types would multiply with each level
}

type binding struct {
	t *Type
	*paths
}

func (b *binder) bind(t *Type, to *paths) *Plan {
	if p := b.made[binding{t, to}]; p != nil {
		return p
	}
	p := &Plan{t: t, paths: to}
	b.made[binding{t, to}] = p
	switch {
	case to != nil && t.Kind == Null && b.d.Options.Edition2():
		p.step = takeNull
	case to == nil || len(to.all) == 0 || t.Kind == Null:
		p.step = skipValue
	case t.Kind == Union:
		p.step = chooseBranch
		for _, branch := range t.Branches {
			p.parts = append(p.parts, b.bind(branch, to))
		}
	case to.inside == nil && len(to.columns) == 1:
		p.column = to.columns[0]
		p.step = shortcut(t, b.d.Options.Schema.Columns[p.column].Type.Kind)
		if p.step == longToTimestamp && b.d.TakesWallClock(p.column) {
			p.step = anyValue
		}
	case to.inside != nil && t.Kind == Record:
		for _, f := range t.Fields {
			part := b.bind(f.Type, to.inside[f.Name])
			if b.strict && b.d.isUnknown(to, f.Name) {
				part = &Plan{step: refuseField, name: f.Name}
			}
			p.parts = append(p.parts, part)
		}
	case to.inside != nil && t.Kind == Map:
		p.byKey, p.strict = map[string]*Plan{}, b.strict
		for key, inside := range to.inside {
			p.byKey[key] = b.bind(t.items, inside)
		}
	}
	return p
}

// isUnknown tells whether the settings say nothing of a field.
func (d *Decoder) isUnknown(in *paths, name string) bool {
	if len(in.path) == 0 && (d.Options.Changes && name == deletedField || d.Ignored != nil && d.Ignored(name)) {
		return false
	}
	return in.inside[name] == nil && !d.Options.Dropped(append(in.path, name))
}

func shortcut(t *Type, column schema.Kind) step {
	switch {
	case t.Kind == Long && column == schema.Int64:
		return longToInt64
	case t.Kind == Int && column == schema.Int32:
		return intToInt32
	case t.Kind == Long && column == schema.Timestamp && t.logical.Kind == decode.AsInstant:
		return longToTimestamp
	case t.Kind == String && column == schema.String:
		return stringToString
	case t.Kind == Double && column == schema.Float64:
		return doubleToFloat64
	case t.Kind == Boolean && column == schema.Bool:
		return booleanToBool
	}
	return anyValue
}
