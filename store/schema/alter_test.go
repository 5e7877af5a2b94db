package schema

import (
	"slices"
	"strings"
	"testing"
)

func alterable() *Schema {
	return &Schema{Version: 1, Key: []int{1}, Hash: []int{1}, Buckets: 2, Range: &Range{Column: 1, Every: 10}, Columns: []Column{
		{ID: 1, Name: "a", Type: Type{Kind: Int32}, Nullable: true}, {ID: 2, Name: "k", Type: Type{Kind: Int32}},
		{ID: 3, Name: "b", Type: Type{Kind: Int8}},
	}}
}

func TestAtReconstructsAlteredVersions(t *testing.T) {
	all := []*Schema{alterable()}
	for _, change := range []func(*Schema){
		func(s *Schema) { s.Evolve(0, Type{Kind: Int64}) },
		func(s *Schema) { s.Evolve(2, Type{Kind: Int16}); s.Evolve(2, Type{Kind: Int32}) },
		func(s *Schema) { s.Alter(0, Column{Name: "c", Type: Type{Kind: Int64}, Nullable: true}) },
		func(s *Schema) { s.Drop(0); s.Drop(1) },
		func(s *Schema) {
			s.Columns = append(s.Columns, Column{ID: 4, Name: "b", Type: Type{Kind: Int8}, Default: &Value{Int: 7}, Since: s.Version})
		},
		func(s *Schema) { s.Alter(1, Column{Name: "b", Type: Type{Kind: Int16}}) },
	} {
		last := all[len(all)-1]
		next := last.Next()
		change(next)
		if err := next.Follows(last); err != nil {
			t.Fatal(err)
		}
		all = append(all, next)
	}
	s, err := ParseSchema(all[len(all)-1].Text())
	if err != nil || s.Key[0] != 0 || s.Hash[0] != 0 || s.Range.Column != 0 || s.Columns[1].Initial().Int != 7 {
		t.Fatalf("got %+v, %v", s, err)
	}
	for _, want := range all {
		v := want.Version
		if got := s.At(v); !got.Equal(want) || s.Evolved(v) != (v == 2 || v == 3) || got.AlteredSince(0) != (v > 2) ||
			s.ReusesNameSince(v) != (v < 6) {
			t.Errorf("got %s, evolved %v, want %s", got.Text(), s.Evolved(v), want.Text())
		}
	}
}

func TestFollowsRejectsLossyChanges(t *testing.T) {
	for want, change := range map[string]func(*Schema){
		"from int32 to int16":  func(s *Schema) { s.Alter(0, Column{Name: "a", Type: Type{Kind: Int16}, Nullable: true}) },
		"k cannot change":      func(s *Schema) { s.Alter(1, Column{Name: "k", Type: Type{Kind: Int64}}) },
		"must stay nullable":   func(s *Schema) { s.Alter(0, Column{Name: "a", Type: Type{Kind: Int32}}) },
		"primary key position": func(s *Schema) { s.Drop(1) },
		"does not match":       func(s *Schema) { s.Alter(0, s.Columns[0]); s.Columns[0].ID = 8 },
		"want one above 3": func(s *Schema) {
			s.Drop(2)
			s.Columns = append(s.Columns, Column{ID: 3, Name: "n", Type: Type{Kind: Int8}, Nullable: true, Since: 2})
		},
	} {
		next := alterable().Next()
		change(next)
		if err := next.Follows(alterable()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestPromotions(t *testing.T) {
	names := slices.Concat(KindNames()[:7], KindNames()[8:],
		[]string{"decimal(6,2)", "decimal(9,2)", "decimal(9,3)", "decimal(18,0)", "decimal(38,0)"})
	var got []string
	for _, from := range names {
		for _, to := range names {
			narrow, _ := ParseType(from)
			if wide, _ := ParseType(to); from != to && wide.Holds(narrow) {
				got = append(got, from+">"+to)
			}
		}
	}
	const want = "int8>int16 int8>int32 int8>int64 int16>int32 int16>int64 int32>int64 float32>float64 decimal(6,2)>decimal(9,2) " +
		"decimal(18,0)>decimal(38,0)"
	if strings.Join(got, " ") != want {
		t.Errorf("got %v", got)
	}
}
