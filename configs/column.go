package configs

// Parsing of a column's type and default.

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// simpleKinds are the types without parameters.
var simpleKinds = slices.DeleteFunc(slices.Clone(schema.KindNames()), func(name string) bool { return name == schema.Decimal.String() })

// parsed returns the type as package schema defines it. It is zero if the type is unknown.
func (t Type) parsed() schema.Type {
	parsed, _ := schema.ParseColumnType(t.String())
	return parsed.Type
}

func (t Type) kind() schema.Kind { return t.parsed().Kind }

// isTime reports whether a kind is a timestamp or a date.
func isTime(kind schema.Kind) bool { return kind == schema.Timestamp || kind == schema.Date }

// integerMax returns the largest value of an integer kind.
func integerMax(kind schema.Kind) int64 {
	return math.MaxInt64 >> (64 - 8*schema.Type{Kind: kind}.Width())
}

// DefaultValue returns Default as package schema represents it, or nil if there is none.
func (c Column) DefaultValue() *schema.Value {
	switch v := c.Default.(type) {
	case bool:
		if v {
			return &schema.Value{Int: 1}
		}
		return &schema.Value{}
	case int64:
		return &schema.Value{Int: v}
	case schema.Value:
		return &v
	case float64:
		return &schema.Value{Float: v}
	case string:
		return &schema.Value{Bytes: []byte(v)}
	case []byte:
		return &schema.Value{Bytes: v}
	case [16]byte:
		return &schema.Value{Bytes: v[:]}
	}
	return nil
}

var (
	decimalType = regexp.MustCompile(`^decimal\s*\(\s*([0-9]{1,9})\s*,\s*([0-9]{1,9})\s*\)$`)
	nestedType  = regexp.MustCompile(`(?i)^(list|map|struct|array)\b|\[\]$`)
)

func parseType(v yamldoc.Value) (Type, error) {
	if slices.Contains(simpleKinds, v.Text) {
		return Type{Kind: v.Text}, nil
	}
	if nestedType.MatchString(v.Text) {
		return parseNestedType(v)
	}
	if match := decimalType.FindStringSubmatch(v.Text); match != nil {
		precision, _ := strconv.Atoi(match[1])
		scale, _ := strconv.Atoi(match[2])
		if precision < 1 || precision > schema.DecimalDigitsMax {
			return Type{}, yamldoc.Problemf("got a decimal with %s, want 1 to %d", english.Plural(precision, "digit", ""),
				schema.DecimalDigitsMax)
		}
		if scale > precision {
			return Type{}, yamldoc.Problemf("got a decimal with %d of %s after the decimal point",
				scale, english.Plural(precision, "digit", "")).
				WithHint(fmt.Sprintf("the scale must not exceed the precision, %d", precision))
		}
		return Type{Kind: schema.Decimal.String(), Precision: precision, Scale: scale}, nil
	}
	p := yamldoc.Problem{Message: "unknown type " + yamldoc.Quote(v.Text)}
	base, parameters, _ := strings.Cut(v.Text, "(")
	switch {
	case strings.EqualFold(strings.TrimSpace(base), schema.Decimal.String()):
		p.Hint = "a decimal needs a precision and a scale, such as decimal(18,2)"
	case parameters != "" && slices.Contains(simpleKinds, strings.TrimSpace(base)):
		p.Hint = fmt.Sprintf("%s has no parameters", strings.TrimSpace(base))
	default:
		p.Hint = yamldoc.Suggest(v.Text, append([]string{"decimal(18,2)"}, simpleKinds...))
		if p.Hint == "" {
			p.Hint = yamldoc.SuggestOrList(base, "the types",
				append(slices.Clone(simpleKinds), "decimal(p,s)", "list<T>", "map<string,T>", "struct"))
		}
	}
	return Type{}, p
}

// columnSettings is one column, with its positions. If the type is invalid, Type.Kind is "" and the
// checks that depend on the type are skipped.
type columnSettings struct {
	Column
	nameAt, typeAt, nullableAt, renamedAt, cellAt, mergeAt yamldoc.Position
	byAt, roundAt, fromAt, setAt                           yamldoc.Position
}

// readColumn reads one element of tables[].columns; ok is false when it has no usable name.
func (r *reader) readColumn(n *yamldoc.Node, table string, number int, at yamldoc.Position) (c columnSettings, ok bool) {
	label := fmt.Sprintf("%s, column %s", table, yamldoc.Peek(n, "name", fmt.Sprintf("number %d", number)))
	s := r.section(n, "tables[].columns[]", label, at)
	name := yamldoc.Required(s.Section, "name", "every column needs one", parseColumnName)
	kind := yamldoc.Required(s.Section, "type", "use a type such as int64, string or timestamp", parseType)
	nullable := yamldoc.Optional(s.Section, "nullable", false, parseBool)
	c.Column = Column{Name: name.Value, Type: kind.Value, Nullable: nullable.Value}
	c.nameAt, c.typeAt, c.nullableAt = name.At, kind.At, nullable.At
	renamed := yamldoc.Optional(s.Section, "renamed_from", "", parseColumnName)
	c.RenamedFrom, c.renamedAt = renamed.Value, renamed.At
	cell := yamldoc.Optional(s.Section, "cell", "", parseCell)
	c.Cell, c.cellAt = cell.Value, cell.At
	bloom := yamldoc.Optional(s.Section, "bloom", false, parseBool)
	c.Bloom = bloom.Value
	if c.Bloom && !c.Type.parsed().Bloomable() {
		s.Report(bloom.At, s.Object("bloom"), yamldoc.Problemf("a column of type %s cannot have a Bloom filter", c.Type).
			WithHint("remove it, or store the value that you search for in a column of its own"))
	}
	s.readFields(&c, 0)
	if d := s.Node("default"); d != nil {
		c.Default = s.readDefault(d, c.Column, kind.OK && nullable.OK)
	}
	s.readMergeRule(&c)
	s.readColumnRules(&c)
	s.readBounds(&c)
	return c, name.OK
}

// readDefault reads a column's default. typed reports whether the column's type is known.
func (s *section) readDefault(n *yamldoc.Node, c Column, typed bool) any {
	object := s.Object("default")
	switch {
	case n.Kind == yamldoc.KindNull && (c.Nullable || !typed):
		return nil
	case n.Kind == yamldoc.KindNull:
		s.Report(n.At, object, yamldoc.Problem{Message: "got null, but the column is not nullable",
			Hint: "add nullable: true, or remove the default"})
		return nil
	case c.Type.parsed().Nested():
		return s.readEmptyDefault(n, c)
	case n.Kind > yamldoc.KindBool && c.Type.kind() == schema.JSON:
		s.Report(n.At, object, yamldoc.Problem{Message: "got a YAML list or mapping, want JSON as text",
			Hint: `put it in quotes, such as '{"a": 1}'`})
		return nil
	}
	want := "a single value"
	if typed {
		want = "a value of type " + c.Type.String()
	}
	v, ok := s.Scalar(n, object, want, false)
	if !ok || !typed {
		return nil
	}
	result, ok := yamldoc.ParseValue(s.Reader, v, object, func(v yamldoc.Value) (any, error) { return parseDefault(v, c.Type) })
	if !ok {
		return nil
	}
	return result
}

// parseDefault returns a column's default as the Go type that Column.Default documents. The value
// is the same as from schema.ParseValue, but fewer spellings are accepted.
func parseDefault(v yamldoc.Value, t Type) (any, error) {
	want := "a value of type " + t.String()
	switch t.kind() {
	case schema.Bool:
		return parseBool(v)
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		return parseIntegerDefault(v, t.parsed())
	case schema.Float32, schema.Float64:
		return parseFloatDefault(v, t.parsed(), want)
	case schema.Decimal:
		return parseDecimalDefault(v, t.parsed(), want)
	case schema.String, schema.Binary, schema.UUID, schema.Date, schema.Timestamp, schema.JSON, schema.List, schema.Map,
		schema.Struct:
	}
	text := v
	text.Kind = yamldoc.KindText
	result, err := parseTextDefault(text, t.parsed())
	if err == nil && !v.IsText() {
		return nil, yamldoc.Got(v, want).WithHint(fmt.Sprintf("put it in quotes: %q", v.Text))
	}
	if p := (yamldoc.Problem{}); !v.IsText() && errors.As(err, &p) {
		return nil, yamldoc.Got(v, want).WithHint(p.Hint)
	}
	return result, err
}

// unquotedNumber rejects a quoted number, which is text.
func unquotedNumber(v yamldoc.Value, want string) error {
	if v.Quoted && v.From == "" {
		return yamldoc.Problemf("got the text %s, want %s", yamldoc.Quote(v.Text), want).WithHint("remove the quotes")
	}
	return nil
}

func parseIntegerDefault(v yamldoc.Value, t schema.Type) (int64, error) {
	want := "an " + t.String() + " in plain digits"
	n, err := schema.ParseValue(t, v.Text)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, yamldoc.Got(v, fmt.Sprintf("an %s, from %d to %d", t, -integerMax(t.Kind)-1, integerMax(t.Kind)))
	case err != nil, strings.HasPrefix(v.Text, "+"), v.Text == "-0":
		return 0, yamldoc.Got(v, want)
	}
	return n.Int, unquotedNumber(v, want)
}

var floatPattern = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?$`)

func parseFloatDefault(v yamldoc.Value, t schema.Type, want string) (float64, error) {
	n, err := schema.ParseValue(t, v.Text)
	switch lower := strings.ToLower(v.Text); {
	case strings.Contains(lower, "nan"), strings.Contains(lower, "inf"):
		return 0, yamldoc.Got(v, "a finite number")
	case !floatPattern.MatchString(v.Text):
		return 0, yamldoc.Got(v, want)
	case err != nil:
		return 0, yamldoc.Got(v, fmt.Sprintf("%s: a smaller number", t))
	case n.Float == 0 && math.Signbit(n.Float):
		return 0, yamldoc.Got(v, "a number").WithHint("a default cannot be -0, write 0")
	}
	return n.Float, unquotedNumber(v, want)
}

// parseDecimalDefault returns the unscaled value of a number in plain digits.
func parseDecimalDefault(v yamldoc.Value, t schema.Type, want string) (any, error) {
	n, err := schema.ParseValue(t, v.Text)
	switch {
	case !floatPattern.MatchString(v.Text), strings.ContainsAny(v.Text, "eE"):
		return 0, yamldoc.Got(v, "a value of type "+t.String()+" in plain digits")
	case err != nil:
		return 0, yamldoc.Got(v, fmt.Sprintf("%s: at most %s before the decimal point and %d after it",
			t, english.Plural(int(t.Precision-t.Scale), "digit", ""), t.Scale))
	case n.High != 0:
		return n, unquotedNumber(v, want)
	}
	return n.Int, unquotedNumber(v, want)
}

// parseTextDefault parses the defaults that are written as text.
func parseTextDefault(v yamldoc.Value, t schema.Type) (any, error) {
	if t.Kind == schema.Timestamp {
		at, err := parseTime(v, "a time with its zone, such as 2026-01-31T12:00:00Z")
		if err != nil {
			return nil, err
		}
		if at.Nanosecond()%1000 != 0 {
			return nil, yamldoc.Got(v, "a time with at most six fractional digits")
		}
		return at.UnixMicro(), nil
	}
	parsed, err := schema.ParseValue(t, v.Text)
	canonical := err == nil && strings.EqualFold(string(schema.AppendText(nil, t, parsed)), v.Text)
	switch {
	case !canonical && t.Kind == schema.Date:
		return nil, yamldoc.Got(v, "a date such as 2026-01-31")
	case !canonical:
		return nil, yamldoc.Got(v, wantedTexts[t.Kind])
	case t.Kind == schema.Date:
		return parsed.Int, nil
	case t.Kind == schema.Binary:
		return parsed.Bytes, nil
	case t.Kind == schema.UUID:
		return [16]byte(parsed.Bytes), nil
	}
	return v.Text, nil
}

var wantedTexts = map[schema.Kind]string{
	schema.String: "UTF-8 text",
	schema.JSON:   "valid JSON",
	schema.Binary: "bytes in base64, such as aGVsbG8=",
	schema.UUID:   "a uuid such as 6f1c2d3e-0000-4000-8000-0123456789ab",
}

// formatDefault formats a column's default. It is the inverse of parseDefault.
func formatDefault(c Column) string {
	text := string(schema.AppendText(nil, c.Type.parsed(), *c.DefaultValue()))
	switch c.Default.(type) {
	case string:
		return scalarText(text)
	case []byte, [16]byte:
		return `"` + text + `"`
	}
	return text
}
