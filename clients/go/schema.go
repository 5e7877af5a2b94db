package nyala

// The columns of a table, and their cache.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// kind is a column's type without its parameters.
type kind uint8

const (
	jsonKind kind = iota // also a type of a later release, which only the node can check
	boolKind
	intKind
	floatKind
	decimalKind
	stringKind
	binaryKind
	uuidKind
	dateKind
	timestampKind
	listKind
	mapKind
	structKind
	pairKind // an entry of a map that is written as a list: [k, v] or {"key": k, "value": v}
)

var kinds = map[string]kind{"bool": boolKind, "int": intKind, "float": floatKind, "decimal": decimalKind, "string": stringKind,
	"binary": binaryKind, "uuid": uuidKind, "date": dateKind, "timestamp": timestampKind, "list": listKind, "map": mapKind,
	"struct": structKind}

// column is a column, anything inside one, or a row. It does not change after prepare.
type column struct {
	Name   string
	Type   string
	Merge  string // its rule, or ""
	Fields []*column

	kind             kind
	bits             int
	precision, scale int
	byName           map[string]*column
	pair             *column // of a map
	caseMatters      bool    // two members may differ only in case
}

// anyJSON stands for everything inside a json column.
var anyJSON = &column{Type: "json", caseMatters: true}

// rowOf returns a struct of the columns in a response.
func rowOf(columns []*column) (*column, error) {
	row := &column{Type: "struct", Fields: columns}
	return row, row.prepare()
}

func (c *column) prepare() (err error) {
	if c == nil {
		return errNotNyala
	}
	parameters := strings.TrimLeft(c.Type, "abcdefghijklmnopqrstuvwxyz")
	c.kind = kinds[strings.TrimSuffix(c.Type, parameters)]
	switch {
	case c.kind == intKind, c.kind == floatKind:
		_, err = fmt.Sscanf(parameters, "%d", &c.bits)
	case c.kind == decimalKind:
		_, err = fmt.Sscanf(parameters, "(%d,%d)", &c.precision, &c.scale)
	case c.kind == listKind && len(c.Fields) != 1, c.kind == mapKind && len(c.Fields) != 2:
		err = errNotNyala
	}
	if err != nil {
		return fmt.Errorf("column %s has the invalid type %s: %w", c.Name, c.Type, err)
	}
	c.byName = map[string]*column{}
	folded := map[string]bool{}
	for _, f := range c.Fields {
		if err := f.prepare(); err != nil {
			return err
		}
		c.byName[f.Name], folded[strings.ToLower(strings.ToUpper(f.Name))] = f, true
	}
	c.caseMatters = c.kind != structKind || len(folded) < len(c.Fields)
	if c.kind == mapKind {
		c.pair = &column{Type: "a key and a value", kind: pairKind, Fields: c.Fields, byName: c.byName}
	}
	return nil
}

func (c *column) takesObject() bool {
	return c.kind == jsonKind || c.kind == mapKind || c.kind == structKind || c.kind == pairKind
}

func (c *column) takesArray() bool {
	return c.kind == jsonKind || c.kind == listKind || c.kind == mapKind || c.kind == pairKind
}

// member returns the type of an object's member, or nil if a struct has no such field.
func (c *column) member(name string) *column {
	switch c.kind {
	case structKind, pairKind:
		return c.byName[name]
	case mapKind:
		return c.Fields[1]
	}
	return anyJSON
}

// element returns the type of an array's element.
func (c *column) element(i int) *column {
	switch c.kind {
	case listKind:
		return c.Fields[0]
	case mapKind:
		return c.pair
	case pairKind:
		return c.Fields[min(i, 1)]
	}
	return anyJSON
}

// schema is one version of a table's columns.
type schema struct {
	tag      string
	row, key *column
}

// addsWith reports whether an operation can add to a sum column.
func (s *schema) addsWith(op Op) bool {
	return strings.EqualFold(string(op), string(Merge)) && slices.ContainsFunc(s.row.Fields, (*column).isSum)
}

func (c *column) isSum() bool { return c != nil && c.Merge == "sum" }

// sumIn returns a sum column that one of the rows has, or "".
func (s *schema) sumIn(rows lines) string {
	for _, line := range rows.all() {
		for name := range members(line[:len(line)-1]) {
			if c := s.row.byName[string(unquote(name))]; c.isSum() {
				return c.Name
			}
		}
	}
	return ""
}

func (t endpoint) fetchSchema(ctx context.Context) (*schema, error) {
	s := &schema{}
	err := t.client.do(ctx, &request{method: "GET", path: t.path + "/schema", read: func(res *response) (err error) {
		var out struct {
			Tag     string
			Key     []string `json:"primary_key"`
			Columns []*column
		}
		if err := into(&out, "tag", "primary_key", "columns")(res); err != nil {
			return err
		}
		if s.row, err = rowOf(out.Columns); err != nil {
			return err
		}
		s.tag = out.Tag
		s.key, err = rowOf(slices.DeleteFunc(slices.Clone(out.Columns), func(c *column) bool { return !slices.Contains(out.Key, c.Name) }))
		return err
	}})
	if err != nil {
		return nil, err
	}
	t.client.schemas.Store(t.path, s)
	return s, nil
}

// withSchema calls use with the cached schema. It calls it again with the current one if the node
// reports a change, or if the cached one rejects a value.
func (t endpoint) withSchema(ctx context.Context, use func(*schema) error) error {
	if cached, ok := t.client.schemas.Load(t.path); ok {
		if err := use(cached.(*schema)); !isLocal(err) && codeOf(err) != "schema_changed" {
			return err
		}
	}
	for attempt := 1; ; attempt++ {
		s, err := t.fetchSchema(ctx)
		if err != nil {
			return err
		}
		if err = use(s); codeOf(err) != "schema_changed" || attempt > t.client.attempts() {
			return err
		}
		if stopped := sleep(ctx, backoff(attempt)); stopped != nil {
			return errors.Join(err, stopped)
		}
	}
}
