package schema

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func leaf(name string, kind Kind) Column { return Column{Name: name, Type: Type{Kind: kind}} }

func named(name string, c Column) Column {
	c.Name, c.Nullable = name, true
	return c
}

// nestedSchema has the ids id 1, items 2, element 3, sku 4, qty 5, props 6, key 7 and value 8.
func nestedSchema() *Schema {
	columns, _ := Numbered([]Column{leaf("id", Int64),
		named("items", ListOf(StructOf(leaf("sku", String), leaf("qty", Int16), named("props", MapOf(leaf("", Float32))))))}, 0)
	return &Schema{Version: 1, Columns: columns, Key: []int{0}, Buckets: 1}
}

// The encoding of cells is stored in logs, so these bytes must never change.
const itemsCell = "1a" + "0404746561" + "0503ff7f" + "060f" + "0261" + "09000000000000f83f" + "026200" + "00" + "01"

func TestCellEncodingIsFrozen(t *testing.T) {
	props := AppendItem(AppendItem(nil, []byte("a")), AppendLeaf(nil, Type{Kind: Float32}, Value{Float: 1.5}))
	props = AppendNullItem(AppendItem(props, []byte("b")))
	cell, start := BeginItem(nil)
	cell = AppendItem(AppendFieldID(cell, 4), []byte("tea"))
	cell = AppendItem(AppendFieldID(cell, 5), AppendLeaf(nil, Type{Kind: Int16}, Value{Int: -129}))
	cell = EndItem(AppendItem(AppendFieldID(cell, 6), props), start)
	cell = AppendItem(AppendNullItem(cell), nil)
	if got := hex.EncodeToString(cell); got != itemsCell {
		t.Errorf("got %s, want %s", got, itemsCell)
	}
	want := `[{"sku":"tea","qty":-129,"props":{"a":1.5,"b":null}},null,{"sku":null,"qty":null,"props":null}]`
	if got := nestedSchema().Columns[1].AppendText(nil, Value{Bytes: cell}); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLeavesKeepTheirValueInTheShortestForm(t *testing.T) {
	wide := Type{Kind: Decimal, Precision: 38}
	rapid.Check(t, func(t *rapid.T) {
		v := Value{Int: rapid.Int64().Draw(t, "low"), High: rapid.Int64Range(-1<<60, 1<<60).Draw(t, "high")}
		item, _ := NextItem(AppendItem(nil, AppendLeaf(nil, wide, v)))
		if got := ItemValue(wide, item); Compare(wide, got, v) != 0 {
			t.Fatalf("got %v, want %v", got, v)
		}
		if len(item) > 1 && item[0] == byte(int8(item[1])>>7) {
			t.Fatalf("%x has a redundant byte", item)
		}
	})
}

func TestLongItemsGetALongerLength(t *testing.T) {
	for _, n := range []int{0, 126, 127, 128, math.MaxInt16} {
		value := strings.Repeat("x", n)
		cell, start := BeginItem([]byte("before"))
		if got, want := EndItem(append(cell, value...), start), AppendItem([]byte("before"), []byte(value)); string(got) != string(want) {
			t.Errorf("%d bytes: got %x, want %x", n, got[:9], want[:9])
		}
	}
}

func TestCellSurvivesChangesOfItsFields(t *testing.T) {
	cell, _ := hex.DecodeString(itemsCell)
	first := nestedSchema()
	next := first.Next()
	item := next.Columns[1].Innermost()
	next.DropField(item, 2)
	next.AlterField(&item.Fields[0], Column{Name: "code", Type: Type{Kind: String}, Nullable: true, Source: "sku"})
	next.EvolveField(&item.Fields[1], Type{Kind: Int64})
	next.AddField(item, leaf("props", Bool))
	if err := next.Follows(first); err != nil {
		t.Fatal(err)
	}
	want := `[{"code":"tea","qty":-129,"props":null},null,{"code":null,"qty":null,"props":null}]`
	if got := next.Columns[1].AppendText(nil, Value{Bytes: cell}); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if !next.At(1).Equal(nestedSchema()) || next.LastID() != 9 || next.DroppedIn(6) != 2 || !next.ReusesNameSince(1) || !next.Evolved(2) {
		t.Errorf("wrong history: %s", next.Text())
	}
}

func TestInvalidChangesOfFieldsAreRejected(t *testing.T) {
	for want, change := range map[string]func(s *Schema, item *Column){
		"cannot change from int16 to int8": func(s *Schema, item *Column) { s.AlterField(&item.Fields[1], named("qty", leaf("", Int8))) },
		"does more than":                   func(s *Schema, item *Column) { item.Fields[1].Type.Kind = Int64 },
		`"SKU" is empty, null, or`:         func(s *Schema, item *Column) { s.AddField(item, leaf("SKU", Bool)) },
		`"Null" is empty, null, or`:        func(s *Schema, item *Column) { s.AddField(item, leaf("Null", Bool)) },
		"a struct cannot have these 0":     func(s *Schema, item *Column) { s.AddField(item, named("none", StructOf())) },
		"want one above 8": func(s *Schema, item *Column) {
			s.DropField(item, 2)
			s.AddField(item, leaf("again", Bool))
			item.Fields[2].ID = 7
		},
		"at most 8 levels": func(s *Schema, item *Column) {
			deep, _ := ParseColumnType(strings.Repeat("list<", 7) + "bool" + strings.Repeat(">", 7))
			s.AddField(item, named("deep", deep))
		},
	} {
		next := nestedSchema().Next()
		change(next, next.Columns[1].Innermost())
		if err := next.Follows(nestedSchema()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzCell(f *testing.F) {
	cell, _ := hex.DecodeString(itemsCell)
	f.Add(cell)
	f.Add(cell[:9])
	c := &nestedSchema().Columns[1]
	f.Fuzz(func(t *testing.T, cell []byte) {
		c.Fits(cell)
		if text := c.AppendJSON(nil, Value{Bytes: cell}); !json.Valid(text) {
			t.Errorf("%x gives %s", cell, text)
		}
	})
}
