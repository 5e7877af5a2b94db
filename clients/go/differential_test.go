package nyala

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

var seeds = flag.Uint64("seeds", 200, "of the comparisons with encoding/json")

// standardEncode and standardDecode are what the client of 0.4.0 does.
func standardEncode(value any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return bytes.TrimSpace(b.Bytes()), err
}

func standardDecode(text []byte, out any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(out)
}

type (
	level     int8
	byPointer int8
	hidden    struct{ A, Z int8 }
	embedding struct {
		hidden
		A string
	}
)

func (l level) IsZero() bool                 { return l < 0 }
func (l level) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "<%d", l), nil }
func (l *level) UnmarshalText(text []byte) error {
	_, err := fmt.Sscanf(string(text), "<%d", l)
	return err
}
func (p *byPointer) IsZero() bool                 { return *p > 0 }
func (p *byPointer) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, " %d\n", *p/2), nil }

type generator struct{ *rand.Rand }

func pick[T any](g generator, values ...T) T { return values[g.IntN(len(values))] }

func (g generator) anyType(depth int) reflect.Type {
	switch g.IntN(6) * min(depth, 1) {
	case 1:
		inner := g.anyType(depth - 1)
		return pick(g, reflect.PointerTo(inner), reflect.SliceOf(inner), reflect.ArrayOf(2, inner))
	case 2:
		return reflect.MapOf(reflect.TypeOf(pick[any](g, "", 0, uint8(0), level(0))), g.anyType(depth-1))
	case 3:
		return g.structType(depth - 1)
	}
	return reflect.TypeOf(pick[any](g, false, 0, uint8(0), uint64(0), float32(0), 0.0, "", []byte{}, []any{}, time.Time{}, json.Number(""),
		json.RawMessage{}, level(0), byPointer(0), embedding{}))
}

func (g generator) structType(depth int) reflect.Type {
	var fields []reflect.StructField
	for _, name := range []string{"A", "B", "C", "D"}[g.IntN(4):] {
		tag := pick(g, "", "", "", "A", "d", "-", "é<", "it's") +
			pick(g, "", "", ",", ",omitempty", ",omitzero", ",string", ",string,omitempty")
		f := reflect.StructField{Name: name, Type: g.anyType(depth), Tag: reflect.StructTag(`json:"` + tag + `"`)}
		if depth > 0 && g.IntN(4) == 0 {
			inner := g.structType(depth - 1)
			f.Anonymous, f.Type = true, pick(g, inner, reflect.PointerTo(inner))
		}
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

func (g generator) value(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	switch k := t.Kind(); {
	case g.IntN(6) == 0:
	case t == timeType:
		v.Set(reflect.ValueOf(time.Unix(0, g.Int64()).In(time.FixedZone("", (g.IntN(49)-24)*1800))))
	case t == numberType:
		v.SetString(pick(g, "-0", "1.50", "1E+9", "123456789012345678901234567"))
	case t == reflect.TypeFor[json.RawMessage]():
		v.SetBytes([]byte(pick(g, "{\"b\": \"<\u2028\\u00e9\\\\\",\n\"a\": [1e400]}", "null", ` "]"`)))
	case k == reflect.Interface:
		v.Set(g.value(g.anyType(1)))
	case k == reflect.Pointer:
		v.Set(g.value(t.Elem()).Addr())
	case k == reflect.Slice, k == reflect.Array:
		if k == reflect.Slice {
			v.Set(reflect.MakeSlice(t, g.IntN(3), 3))
		}
		for i := range v.Len() {
			v.Index(i).Set(g.value(t.Elem()))
		}
	case k == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range g.IntN(4) {
			v.SetMapIndex(g.value(t.Key()), g.value(t.Elem()))
		}
	case k == reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanSet() {
				f.Set(g.value(f.Type()))
			}
		}
	default:
		g.scalar(v)
	}
	return v
}

func (g generator) scalar(v reflect.Value) {
	switch {
	case v.CanInt():
		v.SetInt(int64(g.Uint64()))
	case v.CanUint():
		v.SetUint(g.Uint64())
	case v.CanFloat():
		v.SetFloat(pick(g, g.NormFloat64()*math.Pow10(g.IntN(70)-40), 1e21, 1e-6, 1e-7, math.Copysign(0, -1)))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	default:
		for range g.IntN(6) {
			v.SetString(v.String() + string(pick(g, g.Int32N(128), g.Int32N(0x11000), 0x2027+g.Int32N(4), '"', '\\')))
		}
	}
}

// compare requires the same bytes as encoding/json writes, and the same value as it reads from them.
func compare(t *testing.T, seed uint64, v reflect.Value, c *column) {
	for _, row := range []any{v.Interface(), v.Addr().Interface()} {
		want, err := standardEncode(row)
		must(t, err)
		var e encoder
		if err := e.row(row, c); err != nil || !bytes.Equal(e.out, want) {
			t.Fatalf("seed %d, %T: got %v\n%s, want\n%s", seed, row, err, e.out, want)
		}
		var again transcoder
		if err := again.raw(want, c, c); err != nil || !bytes.Equal(again.out, want) {
			t.Fatalf("seed %d: got %v\n%s, want\n%s", seed, err, again.out, want)
		}
		ours, theirs := reflect.New(v.Type()).Interface(), reflect.New(v.Type()).Interface()
		if err := decodeRow(want, ours, c); standardDecode(want, theirs) == nil && (err != nil || !reflect.DeepEqual(ours, theirs)) {
			t.Fatalf("seed %d, %T, %s: got %v\n%+v, want\n%+v", seed, row, want, err, ours, theirs)
		}
	}
}

func TestRandomTypesEqualEncodingJSON(t *testing.T) {
	for seed := range *seeds {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		compare(t, seed, g.value(g.structType(3)), anyJSON)
	}
}

type allTypes struct {
	A bool
	B int64 `json:",string"`
	C float32
	D *float64
	E json.Number
	F string
	G []byte
	H []time.Time
	I map[level]level
	J json.RawMessage
	K []uint16
}

func allColumns(t testing.TB) *column {
	return tableOf(t, "A bool", "B int64", "C float32", "D float64", "E decimal(38,2)", "F string", "G binary", "H list<timestamp>",
		"I map<string,string>", "J json", "K list<int32>", "L date", "M uuid")
}

func TestTypedColumnsEqualEncodingJSON(t *testing.T) {
	columns := allColumns(t)
	for seed := range *seeds {
		compare(t, seed, generator{rand.New(rand.NewPCG(seed, 0))}.value(reflect.TypeFor[allTypes]()), columns)
	}
}

func FuzzJSON(f *testing.F) {
	f.Add([]byte(`{"A":true, "B":"1","C":"NaN","D":1e3,"E":0.10,"F":"\\\"\ud83d\ude00","G":"AA==","H":[0],"I":[[1,2]],"J":{"}":[ ]},"K":"[1]"}`))
	f.Add([]byte(`{"L":5,"M":"00000000000000000000000000000001","I":{"<1":null}}`))
	columns := allColumns(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, e := range []encoder{{}, {key: true}} {
			if e.row(json.RawMessage(text), columns) == nil && !(json.Valid(e.out) && utf8.Valid(e.out)) {
				t.Fatalf("got %q", e.out)
			}
		}
		if _, err := parseObject(text); err != nil || !utf8.Valid(text) {
			return
		}
		text = bytes.TrimSpace(text)
		_ = decodeRow(text, new(allTypes), columns) // it must not panic
		var want any
		must(t, standardDecode(text, &want))
		if got := untyped(text); !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func FuzzNumber(f *testing.F) {
	for _, text := range []string{"-0.0", "+.50", "0012.e3", "1e-7", "9223372036854775808", "1e"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, ok := parseNumber(text)
		if _, exponent, _ := strings.Cut(strings.ToLower(text), "e"); len(exponent) > 4 {
			return // too large for big.Rat
		}
		want, valid := new(big.Rat).SetString(text)
		if ok != (valid && strings.Trim(text, "0123456789+-.eE") == "") {
			t.Fatalf("got %t", ok)
		} else if !ok {
			return
		}
		got, _ := new(big.Rat).SetString(n.plain())
		if _, integer := n.integer(64); got.Cmp(want) != 0 || integer != (want.IsInt() && want.Num().IsInt64()) {
			t.Fatalf("got %s, integer: %t", n.plain(), integer)
		}
	})
}

func FuzzScan(f *testing.F) {
	f.Add(`{}
{"head":{"columns":[{"name":"K","type":"list<int8>","fields":[{"type":"int8"}]}]},"resume":"a"}
{"rows":[{"K":[1]}],"resume":"b"}
{"end":{"rows":1}}
{"error":{"code":"busy"},"status":503}
`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, s := range []stream[allTypes]{{}, {yield: func(allTypes, error) bool { return true }}} {
			a := &attempt{request: &request{}, timer: time.NewTimer(time.Hour)}
			err := s.read(t.Context(), &response{attempt: a, content: strings.NewReader(text), wait: time.Hour})
			if err == nil && strings.Count(text, "\n") < 2 {
				t.Fatal("a response without a head and an end is complete")
			}
		}
	})
}
