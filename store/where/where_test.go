package where

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"tenant = 7":                   "tenant = 7",
		" tenant==7 ;":                 "tenant = 7",
		"WHERE tenant = 7":             "tenant = 7",
		"where = 7":                    `"where" = 7`,
		"tenant => - 1":                "tenant >= '- 1'",
		"tenant > = 1":                 "tenant >= 1",
		"tenant =< 1":                  "tenant <= 1",
		"tenant ≥ 1":                   "tenant >= 1",
		"a\u00a0≠\u00a01":              "a != 1",
		"1 < tenant":                   "1 < 'tenant'",
		"2026-12-18 18:00 < at":        `"2026-12-18 18:00" < 'at'`,
		"a = 1 or b = 2 and not c = 3": "a = 1 or (b = 2 and not c = 3)",
		"(a = 1 or b = 2) and c":       "(a = 1 or b = 2) and c",
		"!(a = 1) && b = 2 || c":       "(not a = 1 and b = 2) or c",
		"a between 1 and 2 and b not between 3 AND 4": "a between 1 and 2 and not b between 3 and 4",
		"a in (1, 'x,y' , z) and b = 1":               "a in (1, 'x,y', 'z') and b = 1",
		"a IN[1,2] or a in 1,2 or a not in(3)":        "a in (1, 2) or a in (1, 2) or not a in (3)",
		"a is null and b is  not NULL and c isnull and d not null and e is none": "a is null and not b is null and c is null and not d " +
			"is null and e is null",
		"a = null or b = 'null'":                 "a = null or b = 'null'",
		"a is not true":                          "not a is true",
		"not a like '%x' and b ILIKE y":          "not a like '%x' and b ilike 'y'",
		`"a b" = "c d"`:                          `"a b" = 'c d'`,
		"“a” = ‘it’s’ and b = „x“":               "a = 'it’s' and b = 'x'",
		`a = 'it''s'`:                            "a = 'it''s'",
		`a = 'it\'s'`:                            "a = 'it''s'",
		`a = 'x\' and b = 'y'`:                   `a = 'x\' and b = 'y'`,
		"a = it's":                               "a = 'it''s'",
		"a = a b  c and b = 1":                   "a = 'a b  c' and b = 1",
		"a = /x?b=c&d=(1);e":                     "a = '/x?b=c&d=(1);e'",
		"(a = /x(1))":                            "a = '/x(1)'",
		"a = ('x')":                              "a = 'x'",
		"a = x)":                                 "a = 'x)'",
		"a=''":                                   "a = ''",
		"at >= 2026-12-18 18:00:00 and at < now": "at >= '2026-12-18 18:00:00' and at < 'now'",
		"(a,b) > (7,114)":                        "a > 7 or (a = 7 and b > 114)",
		`not ( "a" , b,c)<=(1, 'x,y', z) and d`:  "not (a < 1 or (a = 1 and b < 'x,y') or (a = 1 and b = 'x,y' and c <= 'z')) and d",
		"((a,b) != (1,null))":                    "not (a = 1 and b in (null))",
		"(a,b) not in ((1,2), (3,4))":            "not ((a = 1 and b = 2) or (a = 3 and b = 4))",
		"not = 1":                                `"not" = 1`,
	} {
		n, err := Parse(text)
		if err != nil || n.String() != want {
			t.Errorf("%s: got %v, %v, want %s", text, n, err, want)
		}
	}
}

func TestParseRejectsInvalidConditions(t *testing.T) {
	for text, want := range map[string]string{
		"":                                    "at its end: want a column",
		"tenant = ":                           "want a value after =",
		"= 7":                                 `character 1, "=": want a column`,
		"a = 'open":                           `character 5, "'open": want a closing quote`,
		"a = 'it's'":                          "is doubled",
		"a in (1,":                            "want a value",
		"a in ()":                             "want a value",
		"a in (1,2":                           "want a comma, or )",
		"a in ('x' 'y')":                      `character 11, "'y')": want a comma`,
		"a = 1, 2":                            "want one value after =",
		"a = 1 b = 2":                         `character 9, "=": want the end of the condition`,
		"a = x limit 10":                      `character 7, "limit"`,
		"a = 7; drop table b":                 `character 6, ";"`,
		"a between 1":                         "want between .. and ..",
		"(a = 1":                              "want a closing parenthesis",
		"(a,b) > (1)":                         "want 2 values in parentheses",
		"(a,b) in (1,2)":                      "want 2 values in parentheses",
		"(a,b) in ((1,2)":                     "want a comma, or )",
		"(a,b > (1,2)":                        "at the end of the columns",
		"(a,) > (1,2)":                        "want a column",
		"(a,b) is null":                       "after a row of columns",
		"(" + strings.Repeat("a,", 16) + "a)": "at most 16 columns",
		"a = *":                               "want a value",
		"a frobs 1":                           `character 3, "frobs": want one of = != `,
		"a = \xff":                            "not valid UTF-8",
		strings.Repeat("(", 5000) + "a":       "want at most 100 nested parentheses",
	} {
		n, err := Parse(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, %v, want %s", text, n, err, want)
		}
	}
}

// A printed tree parses back to the same tree. Whatever binds can be evaluated, even on malformed cells.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"a = 1 and not (b in (1,2) or c is not null)", `"x y" = 'it''s' or a like '%x'`,
		"a = ‘it’s’", "a between 1 and b c", "not not a", `a = 'it\'s'`, "a in [1,(2)],3", "'%27'::value < a",
		"not (a, geo.x) >= (1, null) or ('1'::value, b) in ((a, 2), (null, 'x'))", "(null, 'a'::value) < ('1'::value, null)",
		"size(items.attrs['a''b']) > 1 and not contains = 1", `geo.by["a"] not contains 1 or 'x' = props[a]`,
		`-1e5 < doc.a['b'] and doc not in (TRUE, '1', '"x"', .5) or doc.c like '%' or not doc.d`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(n.String())
		if err != nil || !same(n, again) {
			t.Fatalf("%q is %s, which is %v, %v", text, n, again, err)
		}
		if c, err := Bind(text, "t", nested, time.Time{}); err == nil {
			c.Fits(nested, slices.Repeat([]schema.Value{{Bytes: []byte(text)}}, len(nested.Columns)))
		}
	})
}

func same(a, b *Node) bool {
	return a.Op == b.Op && sameOperand(a.Left, b.Left) && slices.EqualFunc(a.Values, b.Values, sameOperand) &&
		slices.EqualFunc(a.Args, b.Args, same)
}

func sameOperand(a, b Operand) bool {
	return a.Text == b.Text && a.Null == b.Null && a.Literal == b.Literal && a.suffix == b.suffix && a.isBareScalar() == b.isBareScalar()
}

var table = &schema.Schema{Columns: []schema.Column{
	{ID: 1, Name: "n", Type: schema.Type{Kind: schema.Int8}, Nullable: true},
	{ID: 2, Name: "s", Type: schema.Type{Kind: schema.String}, Nullable: true},
	{ID: 3, Name: "ok", Type: schema.Type{Kind: schema.Bool}, Nullable: true},
	{ID: 4, Name: "d", Type: schema.Type{Kind: schema.Decimal, Precision: 2, Scale: 1}, Nullable: true},
}}

// truth is SQL's three-valued logic, ordered false < unknown < true, so that `not` is 2 - x, `and`
// is min, and `or` is max.
type truth int

const (
	no truth = iota
	unknown
	yes
)

func truthOf(b bool) truth {
	if b {
		return yes
	}
	return no
}

// naive evaluates a tree for a row directly from SQL's definition. nil is null, and numbers are in
// hundredths.
func naive(n *Node, row map[string]any) truth {
	of := func(o Operand) any {
		if o.Null {
			return nil
		}
		var v float64
		if _, isText := row[n.Left.Text].(string); isText || n.Left.Text == "s" {
			return o.Text
		}
		fmt.Sscan(o.Text, &v)
		return int(math.Round(v * 100))
	}
	compare := func(op Op, b any) truth {
		a := row[n.Left.Text]
		if a == nil || b == nil {
			return unknown
		}
		c := 0
		if text, ok := a.(string); ok {
			c = strings.Compare(text, b.(string))
		} else {
			c = a.(int) - b.(int)
		}
		return truthOf(map[Op]bool{Equal: c == 0, NotEqual: c != 0, Less: c < 0, LessEqual: c <= 0, Greater: c > 0,
			GreaterEqual: c >= 0}[op])
	}
	if n.tuple != nil { // the first pair that is not known to be equal decides < and >; any unequal pair decides =
		equal := yes
		for i, column := range n.tuple {
			pair := func(op Op) truth {
				return naive(&Node{Op: op, Left: column, Values: n.Values[i : i+1]}, row)
			}
			equal = min(equal, pair(In))
			if n.Op != Equal && n.Op != NotEqual && (equal != yes || i == len(n.tuple)-1) {
				return pair(n.Op)
			}
		}
		return map[Op]truth{Equal: equal, NotEqual: 2 - equal}[n.Op]
	}
	out := yes
	switch n.Op {
	case And:
		for _, a := range n.Args {
			out = min(out, naive(a, row))
		}
	case Or:
		out = no
		for _, a := range n.Args {
			out = max(out, naive(a, row))
		}
	case Not:
		out = 2 - naive(n.Args[0], row)
	case In:
		out = no
		for _, v := range n.Values {
			out = max(out, compare(Equal, of(v)))
		}
	case Between:
		out = min(compare(GreaterEqual, of(n.Values[0])), compare(LessEqual, of(n.Values[1])))
	case Like, ILike:
		a, isText := row["s"].(string)
		if !isText {
			return unknown
		}
		pattern := n.Values[0].Text
		if n.Op == ILike {
			a, pattern = strings.ToLower(a), strings.ToLower(pattern)
		}
		out = truthOf(fits(a, pattern))
	case IsNull:
		out = truthOf(row[n.Left.Text] == nil)
	case IsTrue, IsFalse:
		out = truthOf(row["ok"] == map[Op]any{IsTrue: 100, IsFalse: 0}[n.Op])
	case Holds:
		out = compare(NotEqual, 0)
	default:
		out = compare(n.Op, of(n.Values[0]))
	}
	return out
}

// fits reports whether text matches a pattern, by exhaustive search.
func fits(text, pattern string) bool {
	switch {
	case pattern == "":
		return text == ""
	case pattern[0] == '%':
		return fits(text, pattern[1:]) || text != "" && fits(text[1:], pattern)
	}
	return text != "" && (pattern[0] == '_' || pattern[0] == text[0]) && fits(text[1:], pattern[1:])
}

func drawValue(t *rapid.T, column string) Operand {
	if rapid.IntRange(0, 9).Draw(t, "null") == 0 {
		return Operand{Text: "null", Null: true}
	}
	return Operand{Text: rapid.SampledFrom(map[string][]string{
		"n": {"0", "1", "2", "-3", "1.5", "127", "128", "-300"}, "s": {"", "a", "ab", "b", "B"}, "ok": {"0", "1"},
		"d": {"0", ".5", "0.55", "-0.1", "9.9", "10", "-10"},
	}[column]).Draw(t, "value")}
}

// drawTuple returns a row comparison that is not expanded. Only textOf and naive understand it.
func drawTuple(t *rapid.T) *Node {
	n := &Node{Op: rapid.SampledFrom([]Op{Less, LessEqual, Greater, GreaterEqual, Equal, NotEqual}).Draw(t, "op")}
	for _, column := range strings.Fields(rapid.SampledFrom([]string{"n s", "n s d", "s d", "n d", "d ok n", "n n"}).Draw(t, "columns")) {
		n.tuple, n.Values = append(n.tuple, Operand{Text: column}), append(n.Values, drawValue(t, column))
	}
	return n
}

func textOf(n *Node) string {
	var columns, values []string
	for i, column := range n.tuple {
		columns, values = append(columns, column.Text), append(values, n.Values[i].format(false))
	}
	switch {
	case n.tuple != nil:
		return fmt.Sprintf("(%s) %s (%s)", strings.Join(columns, ","), n.Op, strings.Join(values, ","))
	case n.Op == Not:
		return "not " + textOf(n.Args[0])
	case n.Args != nil:
		return fmt.Sprintf("(%s %s %s)", textOf(n.Args[0]), n.Op, textOf(n.Args[1]))
	}
	return n.String()
}

func drawLeaf(t *rapid.T) *Node {
	column := rapid.SampledFrom([]string{"n", "s", "ok", "d", "row"}).Draw(t, "column")
	if column == "row" {
		return drawTuple(t)
	}
	value := func() Operand { return drawValue(t, column) }
	n := &Node{Left: Operand{Text: column}}
	ops := []Op{Equal, NotEqual, Less, LessEqual, Greater, GreaterEqual, In, Between, IsNull}
	switch column {
	case "s":
		ops = append(ops, Like, ILike)
	case "ok":
		ops = append(ops, IsTrue, IsFalse, Holds)
	}
	n.Op = rapid.SampledFrom(ops).Draw(t, "op")
	switch n.Op {
	case IsNull, IsTrue, IsFalse, Holds:
	case In:
		for range rapid.IntRange(1, 3).Draw(t, "values") {
			n.Values = append(n.Values, value())
		}
	case Between:
		n.Values = []Operand{value(), value()}
	case Like, ILike:
		n.Values = []Operand{{Text: rapid.StringOfN(rapid.SampledFrom([]rune("aAb%_")), 0, 4, -1).Draw(t, "pattern")}}
	default:
		n.Values = []Operand{value()}
		if n.Values[0].Null {
			n.Op = Less // = null means is null
		}
	}
	return n
}

func drawTree(t *rapid.T, depth int) *Node {
	op := rapid.SampledFrom([]Op{"leaf", "leaf", And, Or, Not}).Draw(t, "node")
	if depth == 0 || op == "leaf" {
		return drawLeaf(t)
	}
	n := &Node{Op: op, Args: []*Node{drawTree(t, depth-1)}}
	if op != Not {
		n.Args = append(n.Args, drawTree(t, depth-1))
	}
	return n
}

// Every condition selects the rows for which SQL's definition is true, also after its predicates
// are sent to another node as text.
func TestEvaluation(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		drawn := drawTree(t, 3)
		tree := textOf(drawn)
		c, err := Bind(tree, "t", table, time.Time{})
		if err != nil {
			t.Fatalf("%s: %v", tree, err)
		}
		rows := rapid.IntRange(1, 70).Draw(t, "rows")
		b := batch.NewBuilder(table.Columns, rows)
		want := make([]bool, rows)
		for i := range rows {
			row := map[string]any{"n": nil, "s": nil, "ok": nil, "d": nil}
			for c, name := range []string{"n", "s", "ok", "d"} {
				switch v := rapid.IntRange(-1, 4).Draw(t, name); {
				case v < 0:
					b.Columns[c].AppendNull()
				case name == "s":
					row[name] = []string{"", "a", "ab", "b", "aB"}[v]
					b.Columns[c].AppendBytes([]byte(row[name].(string)))
				case name == "ok":
					row[name] = v % 2 * 100
					b.Columns[c].AppendValue(schema.Value{Int: int64(v % 2)})
				case name == "n":
					n := []int{0, 1, 2, -3, 127}[v]
					row[name] = n * 100
					b.Columns[c].AppendInt(int64(n))
				default:
					d := []int{0, 5, 6, -1, 99}[v]
					row[name] = d * 10
					b.Columns[c].AppendInt(int64(d))
				}
			}
			want[i] = naive(drawn, row) == yes
		}
		view := b.View()
		tests, rest := c.Split()
		var sent []rowset.Predicate
		for i := range tests {
			part, err := BindExact(Text(&tests[i], table), "t", table)
			if err != nil {
				t.Fatalf("%s: %v", tree, err)
			}
			p, left := part.Split()
			if left != nil {
				t.Fatalf("%s is not a predicate", Text(&tests[i], table))
			}
			sent = append(sent, p...)
		}
		selection := []uint64{^uint64(0), ^uint64(0)}
		f, err := rowset.NewFilter(sent, table.Columns)
		if err != nil {
			t.Fatal(err)
		}
		f.Apply(&view, selection)
		if rest != nil {
			f, err := NewFilter(rest, table)
			if err != nil {
				t.Fatal(err)
			}
			f.Apply(&view, selection)
		}
		low, high := c.Bounds(1)
		for i, want := range want {
			if got := selection[i>>6]>>(i&63)&1 != 0; got != want {
				t.Fatalf("%s: row %d: got %v, want %v", tree, i, got, want)
			}
			var row []schema.Value
			for _, column := range view.Columns {
				row = append(row, column.Value(i))
			}
			if c.Fits(table, row) != want {
				t.Fatalf("%s: row %d alone: want %v", tree, i, want)
			}
			if n := &view.Columns[0]; want && (c.Never() || !n.IsNull(i) && (n.Int(i) < low || n.Int(i) > high)) {
				t.Fatalf("%s: row %d is out of [%d,%d], or thought never to be there", tree, i, low, high)
			}
		}
	})
}

// What a condition implies about keys never excludes a matching row. An exact range has no others.
func TestKeysOfConditions(t *testing.T) {
	key := []schema.Column{table.Columns[0], table.Columns[1], table.Columns[3]}
	encode := func(values []schema.Value) (out []byte) {
		for i, v := range values {
			out = schema.AppendKeyValue(out, key[i].Type, v)
		}
		return out
	}
	var rows [][]schema.Value
	for i := range 125 {
		rows = append(rows, []schema.Value{{Int: []int64{0, 1, 2, -3, 127}[i%5]},
			{Bytes: []byte([]string{"", "a", "ab", "b", "aB"}[i/5%5])}, {Int: []int64{0, 5, 6, -1, 99}[i/25]}})
	}
	check := func(t rapid.TB, text string, c *Condition) (exact, listed bool) {
		from, to, exact := c.KeyRange(key)
		tuples, listed := c.Tuples(key, 100)
		var keys []string
		for tuple := range slices.Chunk(tuples, len(key)) {
			keys = append(keys, string(encode(tuple)))
		}
		for i, k := range rows {
			row, encoded := []schema.Value{k[0], k[1], {Int: int64(i % 2)}, k[2]}, string(encode(k))
			within := encoded >= string(from) && (to == nil || encoded < string(to))
			passes := !slices.ContainsFunc(c.conjuncts(), func(p *Condition) bool { return p.isPredicate() && !p.Fits(table, row) })
			fits := c.Fits(table, row)
			if fits && (!within || listed && !slices.Contains(keys, encoded)) || !fits && exact && within && passes {
				t.Fatalf("%s: key %x matches: %t; got [%x, %x), exact %t, keys %x", text, encoded, fits, from, to, exact, keys)
			}
		}
		return exact, listed
	}
	bound := func(t rapid.TB, text string) *Condition {
		c, err := Bind(text, "t", table, time.Time{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return c
	}
	rapid.Check(t, func(t *rapid.T) {
		text := textOf(drawTree(t, 2)) + " and " + textOf(drawTuple(t))
		check(t, text, bound(t, text))
	})
	for text, want := range map[string][2]bool{
		"(n,s) > (1,a) and (n,s,d) <= (127,b,0)": {true}, "n = 1 and (s,d) < (ab,.5) and ok": {true}, "(n,s) > (127,zz)": {true},
		"(s,d) > (a,0)": {}, "n = 1 and (s,d) in ((a,0),(b,.5))": {false, true}, "(n,s) = (1,a) and d in (0,.5)": {true, true},
	} {
		if exact, listed := check(t, text, bound(t, text)); [2]bool{exact, listed} != want {
			t.Errorf("%s: got exact %t and listed %t, want %v", text, exact, listed, want)
		}
	}
	for i, row := range rows {
		if exact, _ := check(t, "after", After(key, row, i%2 == 0)); !exact {
			t.Fatalf("the range after %v is not exact", row)
		}
	}
	if _, err := BindLasting("(n,s) = (1,a)", "t", table); err == nil || !strings.Contains(err.Error(), "in a stored condition") {
		t.Errorf("a stored condition: got %v", err)
	}
}

// Values as people type them, by the type of the column.
func TestValues(t *testing.T) {
	s := &schema.Schema{}
	for i, name := range []string{"int32", "int64", "float64", "decimal(9,2)", "string", "bool", "date", "timestamp", "uuid", "binary",
		"json"} {
		kind, err := schema.ParseType(name)
		if err != nil {
			t.Fatal(err)
		}
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: kind.Kind.String(), Type: kind})
	}
	now := time.Date(2026, 12, 18, 18, 0, 0, 0, time.UTC)
	const at = "timestamp = '1797616800000000'" // now
	for text, want := range map[string]string{
		"int32 = - 1":                   "int32 = '-1'",
		"int32 = (007)":                 "int32 = '7'",
		"int32 < 1e1":                   "int32 < '10'",
		"int32 < 1.5":                   "int32 <= '1'",
		"int32 > -1.5":                  "int32 > '-2'",
		"int32 < 3000000000":            "int32 <= '2147483647'",
		"int32 > -3000000000":           "int32 is not null",
		`INT32 = "1"`:                   "int32 = '1'",
		"1 > int32":                     "int32 < '1'",
		"t.int32 = 1":                   "int32 = '1'",
		"int32 = 1 or int32 in (2,3)":   "int32 in ('1', '2', '3')",
		"int64 = 9223372036854775807":   "int64 = '9223372036854775807'",
		"float64 = -0,5":                "float64 = '-0.5'",
		"float64 = NaN":                 "float64 = 'NaN'",
		"decimal = .1":                  "decimal = '0.10'",
		"decimal = +1,50":               "decimal = '1.50'",
		"decimal >= 1.505":              "decimal > '1.50'",
		"decimal < 1e300":               "decimal <= '9999999.99'",
		"string = 007":                  "string = '007'",
		"string like 'a%'":              "string >= 'a' and string < 'b'",
		"string like 'a\ufffd%'":        "string >= 'a\ufffd' and string < 'a\ufffe'",
		`string like 'a\%'`:             `string = 'a%'`,
		"bool = Yes":                    "bool = 'true'",
		"not bool":                      "bool = 'false'",
		"date = 2026-12-17T00:00:00Z":   "date = '2026-12-17'",
		"date = 20261217":               "date = '2026-12-17'",
		"date >= '2026-12-17 12:00'":    "date > '2026-12-17'",
		"timestamp = 2026-12-18 18:00":  at,
		"timestamp = 2026-12-18t18:00z": at,
		"timestamp = '2026-12-18T19:00:00,000+0100'":    at,
		"timestamp = 2026-12-18 18:00:00.0000009 UTC":   at,
		"timestamp = 2026-12-18T13:00:00-05":            at,
		"timestamp = 20261218T180000Z":                  at,
		"timestamp = '2026-12-18 19:00 Europe/Berlin'":  at,
		"timestamp = now":                               at,
		"timestamp = 1797616800000000":                  at,
		"timestamp > -1h":                               "timestamp > '1797613200000000'",
		"timestamp > '90 minutes ago'":                  "timestamp > '1797611400000000'",
		"timestamp > 0":                                 "timestamp > '0'",
		"timestamp > 20":                                "timestamp > '20'",
		"uuid = {3BE89C7D-275b-8346-e9a2-9df7bc7e22f2}": "uuid = '3be89c7d-275b-8346-e9a2-9df7bc7e22f2'",
		"binary = aGVsbG8=":                             "binary = 'aGVsbG8='",
		`binary = \x68656c6c6f`:                         "binary = 'aGVsbG8='",
		`json = '{"a":1}'`:                              `json = '{"a":1}'`,
	} {
		c, err := Bind(text, "t", s, now)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		tests, rest := c.Split()
		var got []string
		for i := range tests {
			got = append(got, Text(&tests[i], s))
		}
		if strings.Join(got, " and ") != want || rest != nil {
			t.Errorf("%s: got %s, %v, want %s", text, got, rest, want)
		}
	}
	for text, want := range map[string]string{
		"int32 = abc and bool":             `character 9, "abc": column int32 is of type int32: want a number, as 7`,
		"int32 = 1_000":                    "want a number",
		"int32 = 1,5":                      "in (1, 5)",
		"float64 = 1,000":                  "1000 or 1.000",
		"float64 = 0x1p0":                  "want a number",
		"int32":                            "int32 = 7",
		"bool = 2":                         "true or false",
		"timestamp >= 1797616800":          "the year 1970 here: write a time such as",
		"timestamp >= 1797616800000":       "the year 1970 here",
		"timestamp >= 1797616800000000000": "a number is microseconds",
		"timestamp >= 20261218":            "the year 1970 here",
		"timestamp < 2027":                 "the year 1970 here",
		"timestamp < 2026-02-30":           "want a time",
		"timestamp < yesteryear":           "5m ago",
		"binary = hello":                   "want base64: this text is 'aGVsbG8='",
		"binary = aGVsbG8":                 "want base64 as rows have it: 'aGVsbG8=', or 'YUdWc2JHOA==' if this is a text",
		"binary = '-_8='":                  "want base64 as rows have it: '+/8=', or 'LV84PQ==' if this is a text",
		"uuid = x":                         "32 hexadecimal digits",
		"int32 like '1%'":                  "type string for like",
		"nope = 1":                         `table t has no column "nope", want one of int32, int64`,
		"Int3 = 1":                         "no column",
	} {
		if c, err := Bind(text, "t", s, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, %v, want %s", text, c, err, want)
		}
	}
}
