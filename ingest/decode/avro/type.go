package avro

// The types of a writer's schema, and the columns that would hold them.

import (
	"fmt"
	"slices"
	"strings"

	library "github.com/twmb/avro"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Type is a type of a schema. A named type is one Type wherever it is used, so there may be cycles.
type Type struct {
	Kind     Kind
	Name     string  // for a record, enum or fixed; includes the namespace
	Fields   []Field // for a record
	Branches []*Type // for a union

	items   *Type    // for an array or a map
	symbols [][]byte // for an enum
	size    int      // for a fixed, float, double or boolean, in bytes
	logical decode.Logical
	preset  any      // the default that Kafka Connect recorded, or nil
	empty   bool     // its values are encoded as zero bytes
	labels  [][]byte // by branch, for a union whose branches would be ambiguous in JSON; usually nil
	solid   []*Type  // for a record: the types of its non-empty fields

	fingerprint uint64 // for the root: CRC-64-AVRO of the schema
}

// Field is a field of a record.
type Field struct {
	Name string
	Type *Type

	aliases    []string // former names that no other field of the record has
	label      []byte   // the JSON prefix of its value
	hasDefault bool
}

// Kind is the kind of a Type.
type Kind uint8

// The kinds.
const (
	Null Kind = iota
	Boolean
	Int
	Long
	Float
	Double
	Bytes
	String
	Fixed
	Enum
	Record
	Array
	Map
	Union
)

type kindTraits struct {
	name   string
	column schema.Kind
	size   int
}

var kinds = [...]kindTraits{
	Null: {"null", 0, 0}, Boolean: {"boolean", schema.Bool, 1}, Int: {"int", schema.Int32, 0}, Long: {"long", schema.Int64, 0},
	Float: {"float", schema.Float32, 4}, Double: {"double", schema.Float64, 8}, Bytes: {"bytes", schema.Binary, 0},
	String: {"string", schema.String, 0}, Fixed: {"fixed", schema.Binary, 0}, Enum: {"enum", schema.String, 0},
	Record: {"record", schema.JSON, 0}, Array: {"array", schema.JSON, 0}, Map: {"map", schema.JSON, 0}, Union: {"union", schema.JSON, 0},
}

// parseDistinct parses a schema with its references. It accepts any names, because Kafka Connect
// and Debezium derive them from topics and tables, which may contain hyphens.
func parseDistinct(s *decode.WriterSchema) (*Type, error) {
	var cache library.SchemaCache
	for _, r := range s.References {
		if _, err := cache.Parse(withoutDefaults(r.Text), library.WithLaxNames(nil)); err != nil {
			return nil, fmt.Errorf("reference %s: %w", r.Name, err)
		}
	}
	parsed, err := cache.Parse(withoutDefaults(s.Text), library.WithLaxNames(nil))
	if err != nil {
		return nil, err
	}
	t, err := namedTypes{}.convert(parsed.Root(), "")
	if err == nil {
		sum := library.NewRabin()
		sum.Write(parsed.Canonical())
		t.fingerprint = sum.Sum64()
	}
	return t, err
}

// symbolBytesMax bounds the text that one byte of an enum can expand to.
const symbolBytesMax = 1024

// namedTypes holds the types defined so far, by full name.
type namedTypes map[string]*Type

// convert builds the Type for a node in a namespace.
func (named namedTypes) convert(n *library.SchemaNode, namespace string) (t *Type, err error) {
	// Anything that is not a complete definition refers to a named type.
	kind := slices.IndexFunc(kinds[:], func(k kindTraits) bool { return k.name == n.Type || (k.name == "record" && n.Type == "error") })
	if kind < 0 || (Kind(kind) == Array && n.Items == nil) || (Kind(kind) == Map && n.Values == nil) {
		return named.find(n.Type, namespace)
	}

	// A type is registered before its fields are converted, because they may refer to it.
	t = &Type{Kind: Kind(kind), size: kinds[kind].size, empty: Kind(kind) == Null}
	if t.Kind == Record || t.Kind == Enum || t.Kind == Fixed {
		if n.Name == "" { // a type may be called "record"
			return named.find(n.Type, namespace)
		}
		t.Name = fullName(n.Name, n.Namespace)
		named[t.Name] = t
	}

	switch t.Kind {
	case Fixed:
		t.size, t.empty = n.Size, n.Size == 0
	case Enum:
		for _, s := range n.Symbols {
			if len(s) > symbolBytesMax {
				return nil, fmt.Errorf("enum %s has a symbol of %d bytes, want at most %d", t.Name, len(s), symbolBytesMax)
			}
			t.symbols = append(t.symbols, []byte(s))
		}
	case Array:
		t.items, err = named.convert(n.Items, namespace)
	case Map:
		t.items, err = named.convert(n.Values, namespace)
	case Union:
		t.Branches = make([]*Type, len(n.Branches))
		for i := 0; i < len(n.Branches) && err == nil; i++ {
			t.Branches[i], err = named.convert(&n.Branches[i], namespace)
		}
		if err == nil {
			t.labels = branchLabels(t.Branches)
		}
	case Record:
		err = named.convertFields(t, n.Fields)
	}

	t.preset = n.Props["connect.default"]
	if l := logicalOf(n); t.carries(l) {
		t.logical = l
	}
	return t, err
}

func (named namedTypes) convertFields(record *Type, fields []library.SchemaField) error {
	namespace := record.Name[:max(strings.LastIndexByte(record.Name, '.'), 0)]

	// An alias must not capture the name of another field, so all names are reserved first.
	taken := map[string]bool{}
	for i := range fields {
		taken[fields[i].Name] = true
	}

	for i := range fields {
		f := &fields[i]
		t, err := named.convert(&f.Type, namespace)
		if err != nil {
			return err
		}
		_, hasDefault := f.Props[hiddenDefault]
		aliases := slices.DeleteFunc(slices.Clone(f.Aliases), func(alias string) bool {
			known := taken[alias]
			taken[alias] = true
			return known
		})
		record.Fields = append(record.Fields,
			Field{Name: f.Name, Type: t, aliases: aliases, label: labelOf(f.Name), hasDefault: hasDefault})
		if !t.empty {
			record.solid = append(record.solid, t)
		}
	}

	// Derived aliases come last, so that they yield to the declared ones.
	for i := range record.Fields {
		if f := &record.Fields[i]; decode.LowerAlias(f.Name) != "" && !taken[decode.LowerAlias(f.Name)] {
			f.aliases = append(f.aliases, decode.LowerAlias(f.Name))
		}
	}
	record.empty = len(record.solid) == 0
	return nil
}

// labelOf returns a name as a JSON key, with its colon.
func labelOf(name string) []byte { return append(decode.AppendQuoted(nil, []byte(name)), ':') }

func (named namedTypes) find(name, namespace string) (*Type, error) {
	for _, full := range []string{fullName(name, namespace), name} {
		if t := named[full]; t != nil {
			return t, nil
		}
	}
	return nil, fmt.Errorf("type %q is used before it is defined", name)
}

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

// hiddenDefault replaces the attribute name "default" in the text that the library parses.
const hiddenDefault = "nyala.default"

// withoutDefaults renames the defaults in a schema's text. The library rejects a default that does
// not fit its field, but registries hold such schemas, and decoding needs no defaults.
func withoutDefaults(text string) string {
	s := []byte(text)
	var out []byte
	for i := 0; i < len(s); {
		next := i + 1
		if s[i] == '"' {
			raw, _, end, fault := decode.RawString(s, i)
			if fault != "" {
				return text
			}
			if colon := decode.Space(s, end); string(raw) == "default" && colon < len(s) && s[colon] == ':' {
				out, i = append(out, `"`+hiddenDefault+`"`...), end
			}
			next = end
		}
		out, i = append(out, s[i:next]...), next
	}
	return string(out)
}

// field returns the index of a record's field, or -1.
func (t *Type) field(name string) int {
	return slices.IndexFunc(t.Fields, func(f Field) bool { return f.Name == name })
}

// withoutNull returns a union's only non-null branch. It returns any other type unchanged.
func (t *Type) withoutNull() (other *Type, nullable bool) {
	rest := slices.DeleteFunc(slices.Clone(t.Branches), func(b *Type) bool { return b.Kind == Null })
	nullable = t.Kind == Null || len(rest) < len(t.Branches)
	if len(rest) == 1 {
		return rest[0], nullable
	}
	return t, nullable
}

// nestedFieldsMax bounds the listed fields of nested records. With named types, their number can
// double with each level.
const nestedFieldsMax = 4096

// Columns lists the fields of a record, which may be nullable, with their column types.
func (t *Type) Columns() []decode.Field {
	t, _ = t.withoutNull()
	left := nestedFieldsMax
	return t.columns(nil, &left)
}

func (t *Type) columns(above []*Type, left *int) (list []decode.Field) {
	above = append(above, t)
	for _, f := range t.Fields {
		inner, _ := f.Type.withoutNull()
		out := f.listed()
		if out.Type.Kind == schema.JSON && len(inner.Fields) <= *left && !slices.Contains(above, inner) {
			*left -= len(inner.Fields)
			out.Fields = inner.columns(above, left)
		}
		list = append(list, out)
	}
	return list
}

// listed returns the field without those inside it.
func (f *Field) listed() decode.Field {
	t, nullable := f.Type.withoutNull()
	out := decode.Field{Name: f.Name, Aliases: f.aliases, Type: t.logical.ColumnType(kinds[t.Kind].column)}
	out.Optional = nullable || f.hasDefault
	if !t.isScalar() && t.Kind != Union {
		out.Inner = t
	}
	return out
}

// Children implements decode.Composite.
func (t *Type) Children() (kind schema.Kind, children []decode.Field) {
	if t.Kind == Array || t.Kind == Map {
		return map[Kind]schema.Kind{Array: schema.List, Map: schema.Map}[t.Kind], []decode.Field{(&Field{Type: t.items}).listed()}
	}
	for i := range t.Fields {
		children = append(children, t.Fields[i].listed())
	}
	return schema.Struct, children
}

// Fields lists the fields of a record schema. Other schemas have none.
func Fields(s *decode.WriterSchema) ([]decode.Field, error) {
	t, err := Parse(s)
	if err != nil {
		return nil, err
	}
	return t.Columns(), nil
}
