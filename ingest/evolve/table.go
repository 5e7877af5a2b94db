package evolve

// Compares the fields of a record with the columns of a table.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// ColumnsMax is how many columns records may add to a table. A producer that writes ids as names of
// fields would add them without end.
const ColumnsMax = 256

// fittingMax bounds the lists of fields that a Table remembers.
const fittingMax = 128

// Table is a table as one settings version reads records into it. Not safe for concurrent use.
type Table struct {
	options *decode.Options
	root    place
	fitting map[*decode.Field]bool // lists that need no change, by their first field
}

// place is a field that the path of a column ends at, or leads through.
type place struct {
	columns []int
	below   map[string]*place
}

// New prepares the comparison with o.Schema.
func New(o *decode.Options) *Table {
	t := &Table{options: o, fitting: map[*decode.Field]bool{}}
	for i := range o.Schema.Columns {
		if path := o.Path(i); path != nil {
			t.root.add(path, i)
		}
	}
	return t
}

func (p *place) add(path []string, column int) {
	if len(path) == 0 {
		p.columns = append(p.columns, column)
		return
	}
	if p.below == nil {
		p.below = map[string]*place{}
	}
	if p.below[path[0]] == nil {
		p.below[path[0]] = &place{}
	}
	p.below[path[0]].add(path[1:], column)
}

// Next is the version of the schema that takes the fields; nil if the present one does. The error
// says why there is none. It names no field: a name may be anybody's data.
func (t *Table) Next(fields []decode.Field) (*schema.Schema, error) {
	if len(fields) == 0 || t.fitting[&fields[0]] {
		return nil, nil
	}
	c := change{old: t.options.Schema, aliases: t.options.Edition2()}
	if err := c.compare(fields, []*place{&t.root}, nil, t.options.DroppedPaths(), false); err != nil {
		return nil, err
	}
	if c.next == nil {
		if len(t.fitting) >= fittingMax {
			clear(t.fitting)
		}
		t.fitting[&fields[0]] = true
	}
	return c.next, nil
}

// change is the next version of a schema in the making.
type change struct {
	old     *schema.Schema
	next    *schema.Schema // nil until something changes
	aliases bool           // a field answers to its aliases, too
	names   Names
	last    schema.ColumnID
	added   int // columns that records have brought, in any version
}

// compare goes through the fields of one object. It is at several places if columns know it by
// several names. held says that a column takes the whole object.
func (c *change) compare(fields []decode.Field, in []*place, path []string, drops decode.Drops, held bool) error {
	for _, f := range fields {
		if !c.aliases {
			f.Aliases = nil
		}
		within, dropped := drops.Below(f.Name, f.Aliases)
		if dropped {
			continue
		}
		places := placesOf(&f, in)
		whole, entered := held, false
		for _, p := range places {
			c.widen(p.columns, f.Type)
			whole, entered = whole || len(p.columns) > 0, entered || p.below != nil
		}
		var err error
		if entered {
			err = c.compare(f.Fields, places, append(path, f.Name), within, whole)
		} else if !whole && f.Type.Valid() {
			err = c.add(append(path, f.Name), f.Type)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// placesOf finds a field within the places of its object.
func placesOf(f *decode.Field, in []*place) (places []*place) {
	for _, object := range in {
		for _, name := range append([]string{f.Name}, f.Aliases...) {
			if p := object.below[name]; p != nil {
				places = append(places, p)
			}
		}
	}
	return places
}

func (c *change) begin() {
	if c.next != nil {
		return
	}
	next := *c.old
	next.Version++
	next.Columns = slices.Clone(next.Columns)
	c.next, c.names = &next, Names{}
	for _, k := range next.Columns {
		c.names[strings.ToLower(k.Name)] = true
		c.last = max(c.last, k.ID)
		if k.Field != "" {
			c.added++
		}
	}
}

func (c *change) widen(columns []int, to schema.Type) {
	for _, i := range columns {
		if t := c.old.Columns[i].Type; t != to && t.Wide() == to && !slices.Contains(c.old.Key, i) {
			c.begin()
			c.next.Columns[i].Type, c.next.Columns[i].Widened = to, c.next.Version
		}
	}
}

func (c *change) add(names []string, t schema.Type) error {
	path, err := Path(names...)
	if err != nil {
		return err
	}
	c.begin()
	if slices.ContainsFunc(c.next.Columns[len(c.old.Columns):], func(k schema.Column) bool { return k.Field == path }) {
		return nil // the list has it twice
	}
	if c.added++; c.added > ColumnsMax {
		return fmt.Errorf("got more new fields than the %d columns that records may add to a table: "+
			"add their columns to the configuration, or set on_unknown_field to ignore", ColumnsMax)
	}
	c.last++
	c.next.Columns = append(c.next.Columns, schema.Column{
		ID: c.last, Name: c.names.For(names...), Type: t, Nullable: true, Since: c.next.Version, Field: path,
	})
	return nil
}
