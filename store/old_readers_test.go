package store

import (
	"bytes"
	"errors"
	"path"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/policy"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// A reader of an older schema succeeds until a row no longer fits it, in memory and in files.
func TestOldReaderGetsItsRowsOrAnError(t *testing.T) {
	for name, change := range map[string]func(*schema.Schema){
		"dropped":  func(s *schema.Schema) { s.Drop(2) },
		"nullable": func(s *schema.Schema) { s.Alter(2, schema.Column{Name: "n", Type: s.Columns[2].Type, Nullable: true}) },
	} {
		s, old := newSingle(t, vfs.NewMem()), appended(pairSchema(), 1)
		next := old.Next()
		change(next)
		s.apply(SchemaEntry(old), 100)
		s.apply(triple(2, 1, 1, 1), 110)
		s.apply(SchemaEntry(next), 120)
		check := func(readable bool) {
			t.Helper()
			scan, scanned := s.Scan(ScanOptions{Columns: []schema.ColumnID{extraID(1)}, Ordered: true, Schema: old})
			if scanned == nil {
				_, scanned = scan.Next()
				scan.Close()
			}
			parts, served := s.Parts(0)
			for _, p := range parts {
				_, err := p.Serve(&rowset.Encoder{}, old)
				served = errors.Join(served, err)
				p.Close()
			}
			for _, err := range []error{scanned, served} {
				if (err == nil) != readable || err != nil && !strings.Contains(err.Error(), "retry") {
					t.Fatalf("%s: got %v and %v, want readable %v", name, scanned, served, readable)
				}
			}
		}
		check(true)
		b := batch.NewBuilder(next.Columns, 1)
		for i := range b.Columns {
			b.Columns[i].AppendValue(schema.Value{Int: 2, Null: i == 2})
		}
		s.apply(batch.AppendWrite(nil, &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 3},
			Batches: []batch.Batch{b.View()}, Refs: []batch.Ref{{}}}), 130)
		check(false)
		s.flush(0)
		check(false)
	}
}

// The log after the durable index may read a column that it drops later.
func TestCompactionKeepsAColumnUntilItsDropIsDurable(t *testing.T) {
	s, next := newSingle(t, vfs.NewMem()), pairSchema().Next()
	next.Drop(1)
	s.apply(pairs(batch.Upsert, 1, 1), 100)
	s.flush(0)
	s.apply(SchemaEntry(next), 200)
	for _, want := range []uint32{0, 2} {
		c, err := s.compact(t.Context(), s.diskRowSets(), &compactor{})
		if err != nil {
			t.Fatal(err)
		}
		s.apply(c.entry(), 300)
		if err := s.work(); err != nil || s.Purged() != want {
			t.Fatalf("got %v, purged up to version %d, want %d", err, s.Purged(), want)
		}
		s.flush(0)
	}
}

// geoSchema has the struct geo with the fields email (id 3) and zip (id 4).
func geoSchema() *schema.Schema {
	geo := schema.StructOf(schema.Column{Name: "email", Type: schema.Type{Kind: schema.String}},
		schema.Column{Name: "zip", Type: schema.Type{Kind: schema.Int16}})
	geo.Name = "geo"
	s := pairSchema()
	s.Columns, _ = schema.Numbered([]schema.Column{s.Columns[0], geo}, 0)
	return s
}

func geoRow(s *schema.Schema, key int64, email string, zip int64) []byte {
	cell := schema.AppendItem(schema.AppendFieldID(nil, 3), []byte(email))
	cell = schema.AppendItem(schema.AppendFieldID(cell, 4), schema.AppendLeaf(nil, s.ByID(4).Type, schema.Value{Int: zip}))
	b := batch.NewBuilder(s.Columns, 1)
	b.Columns[0].AppendInt(key)
	b.Columns[1].AppendBytes(cell)
	return batch.AppendWrite(nil, &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: s.Version},
		Batches: []batch.Batch{b.View()}, Refs: []batch.Ref{{}}})
}

// geoTexts prints the column geo as the reader's schema has it, or the error.
func geoTexts(t *Tablet, o ScanOptions) (text string) {
	o.Columns, o.Ordered = []schema.ColumnID{2}, true
	scan, err := t.Scan(o)
	if err != nil {
		return err.Error()
	}
	defer scan.Close()
	for {
		b, err := scan.Next()
		if err != nil {
			return text + err.Error()
		}
		for row := range b.Rows {
			text += string(scan.requested[0].AppendJSON(nil, b.Columns[0].Value(row)))
		}
	}
}

func TestOldReaderGetsItsFieldsOrAnError(t *testing.T) {
	for name, change := range map[string]func(*schema.Schema){
		"dropped": func(s *schema.Schema) { s.DropField(&s.Columns[1], 0) },
		"widened": func(s *schema.Schema) { s.EvolveField(s.ByID(4), schema.Type{Kind: schema.Int64}) },
	} {
		old := geoSchema()
		s, next := newSingleOf(t, vfs.NewMem(), old), old.Next()
		change(next)
		s.apply(geoRow(old, 1, "a@b", 7), 100)
		s.flush(0)
		s.apply(SchemaEntry(next), 120)
		check := func(want string) {
			t.Helper()
			parts, served := s.Parts(0)
			for _, p := range parts {
				_, err := p.Serve(&rowset.Encoder{}, old)
				served = errors.Join(served, err)
				p.Close()
			}
			if got := geoTexts(s.Tablet, ScanOptions{Schema: old}); !strings.HasSuffix(got, want) || (served != nil) != (want == "retry") {
				t.Fatalf("%s: got %s, and %v from its parts, want %s", name, got, served, want)
			}
		}
		check(`{"email":"a@b","zip":7}EOF`)
		s.apply(geoRow(next, 2, "", map[string]int64{"widened": 1 << 40}[name]), 130)
		check("retry")
		s.flush(0)
		check("retry")
	}
}

func TestDroppedFieldLeavesTheFiles(t *testing.T) {
	old, fsys := geoSchema(), vfs.NewMem()
	s, next := newSingleOf(t, fsys, old), old.Next()
	next.DropField(&next.Columns[1], 0)
	s.apply(geoRow(old, 1, "flushed@example.com", 7), 100)
	s.flush(0)
	if got, want := geoTexts(s.Tablet, ScanOptions{Fields: []schema.ColumnID{4}}), `{"email":null,"zip":7}EOF`; got != want {
		t.Errorf("a scan of one field: got %s, want %s", got, want)
	}
	s.apply(geoRow(old, 2, "in-memory@example.com", 8), 110)
	s.apply(SchemaEntry(next), 200)
	s.flush(0)
	withAddress := func() (n int) {
		for name := range s.durableFiles() {
			file, _ := vfs.ReadFile(fsys, path.Join(s.manager.dirOf(s.spec.ID), name))
			n += min(1, bytes.Count(file, []byte("@example.com"))) // a bound has it uncompressed
		}
		return n
	}
	picked := policy.PickDropped(s.diskRowSets(), next)
	if withAddress() != 1 || picked == nil || s.Purged() != 0 {
		t.Fatalf("got %d files with the field, purged up to version %d", withAddress(), s.Purged())
	}
	c, err := s.compact(t.Context(), picked, &compactor{})
	if err != nil {
		t.Fatal(err)
	}
	s.apply(c.entry(), 300)
	err = s.work()
	if got := geoTexts(s.Tablet, ScanOptions{}); err != nil || withAddress() != 0 || s.Purged() != 2 || got != `{"zip":7}{"zip":8}EOF` {
		t.Fatalf("got %s, %v, %d files with the field, purged up to version %d", got, err, withAddress(), s.Purged())
	}
}
