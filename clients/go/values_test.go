package nyala

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"
)

// tableOf returns a row with columns such as "v list<int8>".
func tableOf(t testing.TB, described ...string) *column {
	var columns []*column
	for _, text := range described {
		name, kind, _ := strings.Cut(text, " ")
		c := &column{Name: name, Type: kind}
		if inner, ok := strings.CutPrefix(kind, "list<"); ok {
			c.Fields = tableOf(t, "element "+inner[:len(inner)-1]).Fields
		} else if inner, ok := strings.CutPrefix(kind, "map<string,"); ok {
			c.Fields = tableOf(t, "key string", "value "+inner[:len(inner)-1]).Fields
		}
		columns = append(columns, c)
	}
	row, err := rowOf(columns)
	if err != nil {
		t.Fatal(err)
	}
	return row
}

// typed returns a table of a script that has other columns.
func typed[R any](table *Table[row], columns *column) *Table[R] {
	table.client.schemas.Store(table.path, &schema{"t", columns, columns})
	return NewTable[R](table.client, table.name)
}

type wrapped struct{ text string }

func (w wrapped) MarshalJSON() ([]byte, error) { return json.Marshal(w.text) }

type failing struct{}

func (failing) MarshalText() ([]byte, error) { return nil, io.ErrShortWrite }

func TestValuesThatOnlyGoHas(t *testing.T) {
	cycle := map[string]any{}
	cycle["v"] = cycle
	localMeanTime := time.Date(1880, 1, 2, 0, 0, 0, 0, time.FixedZone("", 3208))
	for i, c := range []struct {
		column string
		value  any
		want   string // the JSON, or a part of the error
	}{
		{"binary", "d41d8cd98f00b204e9800998ecf8427e", "not hexadecimal"},
		{"list<int8>", []int(nil), `null`},
		{"list<int8>", [2]byte{1, 2}, `[1,2]`},
		{"list<int8>", json.RawMessage(`[1, 300]`), "row 1: column v[1]: got 300, want int8"},
		{"list<int8>", json.RawMessage(`{}`), "want list<int8>"},
		{"list<int8>", `[1]`, `"[1]"`},
		{"list<timestamp>", `[1]`, "want timestamp"},
		{"map<string,int8>", map[int]int(nil), `null`},
		{"map<string,string>", [][]any{{1, []byte("a")}}, `[[1,"a"]]`},
		{"map<string,int8>", json.RawMessage(`{"a":1,"\u0061":2}`), "want distinct keys"},
		{"map<string,int8>", map[any]int{nil: 1}, "want text"},
		{"map<string,int8>", map[float64]int{1: 1}, "want text"},
		{"binary", []byte(nil), `null`},
		{"binary", [1]byte{255}, `"/w=="`},
		{"binary", "user-123", "want binary"},
		{"uuid", [16]byte{15: 1}, `"00000000-0000-0000-0000-000000000001"`},
		{"string", wrapped{"u\xe9"}, "want text in valid UTF-8"},
		{"string", wrapped{"\ufffd"}, "\"\ufffd\""},
		{"string", json.RawMessage(`"\ufffd\ud83d\ude00"`), `"\ufffd\ud83d\ude00"`},
		{"string", make(chan int), "want string"},
		{"json", json.RawMessage(`["\ud800"]`), "want text in valid UTF-8"},
		{"json", json.RawMessage("\"\xff\""), "want text in valid UTF-8"},
		{"json", json.RawMessage(`{`), "unexpected end"},
		{"json", json.Number(`1,"w":2`), "want a number"},
		{"json", []byte(`{}`), "as a json.RawMessage"},
		{"json", *big.NewInt(7), `7`},
		{"json", cycle, "column v: got a value that contains itself"},
		{"int64", float32(1 << 40), `1099511627776`},
		{"timestamp", localMeanTime, `"1880-01-01T23:06:32Z"`},
		{"date", &localMeanTime, `"1880-01-02"`},
	} {
		var got lines
		err := got.addRow(map[string]any{"v": c.value}, 1, &schema{row: tableOf(t, "v "+c.column)})
		if json.Valid([]byte(c.want)) && string(got.text) != `{"v":`+c.want+"}\n" ||
			!json.Valid([]byte(c.want)) && (codeOf(err) != "bad_row" || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%d: got %s, %v, want %s", i, got.text, err, c.want)
		}
	}
}

func TestRejectionsKeepTheirTypes(t *testing.T) {
	table, _ := start(t, ok)
	untyped := NewTable[any](table.client, "t")
	_, err := untyped.Put(t.Context(), struct{ ID int }{})
	if e, ok := err.(*Error); !ok || !strings.Contains(e.Message, "case-sensitive") {
		t.Errorf("got %v", err)
	}
	if _, err = untyped.Put(t.Context(), Key{"id": failing{}}); !errors.Is(err, io.ErrShortWrite) || codeOf(err) != "bad_row" {
		t.Errorf("got %v", err)
	}
}

func TestFieldsHoldValuesExactly(t *testing.T) {
	const exact, fails = true, false
	for _, c := range []struct {
		column, text string
		want         any
		ok           bool
	}{
		{"int64", `null`, 0, exact},
		{"int64", `9007199254740992`, float64(1 << 53), exact},
		{"int64", `9007199254740993`, 0.0, fails},
		{"int64", `1152921504606847000`, 0.0, fails},
		{"int32", `16777217`, float32(0), fails},
		{"int32", `128`, int8(0), fails},
		{"int32", `-1`, uint(0), fails},
		{"decimal(38,2)", `0.10`, 0.1, exact},
		{"decimal(38,2)", `0.10`, "0.10", exact},
		{"decimal(38,2)", `12345678901234567.89`, 0.0, fails},
		{"decimal(38,2)", `700.00`, 700, exact},
		{"decimal(38,2)", `7.50`, 0, fails},
		{"float64", `"-Infinity"`, float32(math.Inf(-1)), exact},
		{"float64", `"NaN"`, json.Number(""), fails},
		{"float64", `0.123456789012`, float32(0), fails},
		{"float64", `1e-60`, float32(0), fails},
		{"json", `0.10000000000000001`, 0.1, exact},
		{"json", `[9007199254740993]`, []float64{}, fails},
		{"json", `1e400`, 0.0, fails},
		{"json", `"\ud800"`, "", fails},
		{"json", `["\ud800"]`, []any{}, fails},
		{"string", `"NaN"`, 0.0, fails},
		{"string", `"user"`, []byte("user"), exact},
		{"string", `""`, []byte{}, exact},
		{"binary", `""`, []byte{}, exact},
		{"binary", `"AAE="`, [3]byte{}, fails},
		{"uuid", `"00000000-0000-0000-0000-000000000001"`, [16]byte{15: 1}, exact},
		{"list<date>", `["2026-01-02",null]`, []time.Time{time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC), {}}, exact},
		{"list<int8>", `[]`, []int{}, exact},
		{"list<int8>", `[1,2]`, [1]int{}, fails},
		{"map<string,int8>", `{"01":1,"1":2}`, map[int]int{}, fails},
		{"map<string,int8>", `{"a":1}`, map[int]int{}, fails},
	} {
		out := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "V", Type: reflect.TypeOf(c.want)}}))
		err := decodeRow([]byte(`{"v":`+c.text+`}`), out.Interface(), tableOf(t, "v "+c.column))
		if got := out.Elem().Field(0).Interface(); (err == nil) != c.ok || c.ok && !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s %s: got %#v, %v", c.column, c.text, got, err)
		}
	}
}

func TestStructIsPutBackUnchanged(t *testing.T) {
	type record struct {
		ID    int64     `json:"id,string"`
		Ratio float32   `json:"ratio"`
		Name  []byte    `json:"name"`
		Day   time.Time `json:"day"`
	}
	base, s := start(t, reply(`{"rows":[{"id":1,"ratio":"NaN","name":"user","day":"2026-01-02"}]}`), ok)
	table := typed[record](base, tableOf(t, "id int64", "ratio float32", "name string", "day date"))
	got, err := table.Get(t.Context(), Key{"id": 1})
	must(t, err)
	_, err = table.Put(t.Context(), *got)
	must(t, err)
	if sent := s.requests()[1]; !strings.HasSuffix(sent, `{"id":"1","ratio":"NaN","name":"user","day":"2026-01-02T00:00:00Z"}`) {
		t.Errorf("got %s", sent)
	}
}

func TestColumnsThatDifferInCase(t *testing.T) {
	base, _ := start(t, reply(`{"rows":[{"id":1,"ID":2}]}`))
	columns := tableOf(t, "id int64", "ID int64")
	if got, err := typed[row](base, columns).Get(t.Context(), Key{"id": 1}); err != nil || got.ID != 1 {
		t.Errorf("got %v, %v, want the column with the exact name", got, err)
	}
	if got, err := typed[struct{ Id int }](base, columns).Get(t.Context(), Key{"id": 1}); err == nil {
		t.Errorf("got %v for a field that matches both", got)
	}
}
