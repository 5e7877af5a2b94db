package store

import (
	"fmt"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func cellSchema() *schema.Schema {
	s, long := pairSchema(), schema.Type{Kind: schema.Int64}
	s.Columns[1].Nullable, s.Columns[1].Cell = true, "a:x"
	s.Columns = append(s.Columns, schema.Column{ID: 3, Name: "version", Type: long, IsVersion: true},
		schema.Column{ID: 4, Name: "cells", Type: schema.Type{Kind: schema.JSON}, Nullable: true, IsCellVersions: true})
	return s
}

// cellEntry has a merge of key 1 for each of the cell versions. It puts the value 7 if they list a cell.
func cellEntry(versions ...string) []byte {
	b := batch.NewBuilder(cellSchema().Columns, len(versions))
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1}, Op: batch.Merge}
	for i, text := range versions {
		for column, v := range []schema.Value{{Int: 1}, {Int: 7}, {}, {Bytes: []byte(text)}} {
			b.Columns[column].AppendValue(v)
		}
		if given, _ := batch.ParseCellVersions(schema.Value{Bytes: []byte(text)}); len(given.Cells) == 0 {
			b.Columns[1].KeepLast()
		}
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(i)})
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

// The newest marker has all deletes. Each bit of flushes puts one of the markers into a file.
func TestMarkersKeepTheirCellVersions(t *testing.T) {
	const put = `{"cells":{"a:x":5}}`
	for flushes := range 8 {
		s := newSingleOf(t, vfs.NewMem(), cellSchema())
		for i, deleted := range []string{`"b:*":9`, `"a:*":5`, `"c:*":1`} {
			s.apply(cellEntry(`{"deleted":{`+deleted+`}}`), Timestamp(100*(i+1)))
			if flushes>>i&1 != 0 {
				s.flush(0)
			}
		}
		if r := s.apply(cellEntry(put), 400); r.Outdated != 1 {
			t.Errorf("flushes %03b: got %+v, want the put to be outdated", flushes, r)
		}
		s.want(400, "")
		s.flush(350) // the markers expire
		s.apply(cellEntry(`{"deleted":{"b:*":9}}`, put), 500)
		s.want(500, "1=7 ")
		s.apply(cellEntry(put, `{"deleted":{"a:x":5}}`, put), 600)
		s.want(600, "")
		s.want(500, "1=7 ")
	}
}

func TestCellVersionsAreBounded(t *testing.T) {
	s, text := newSingleOf(t, vfs.NewMem(), cellSchema()), `{"deleted":{"a:*":5`
	for i := range cellVersionsMax {
		text += fmt.Sprintf(`,"b:%d":1`, i)
	}
	s.apply(cellEntry(text+"}}", `{"cells":{"a:x":6}}`), 100)
	if got := string(s.mu.batches[0].Rows.Columns[3].Value(1).Bytes); got != `{"cells":{"a:x":6},"deleted":{"a:*":5}}` {
		t.Errorf("got the cell versions %.100s", got)
	}
}

// A family's name among the cells interacts with its cells, so the order of the two decides.
func TestCellsAreAppliedInOneOrder(t *testing.T) {
	results := map[string]bool{}
	for range 100 {
		stored := batch.CellVersions{Cells: map[string]int64{}, Deleted: map[string]int64{"a:*": 10}}
		stored.Apply(batch.CellVersions{Cells: map[string]int64{"a:*": 20, "a:x": 5}}, func(string) bool { return true })
		results[string(stored.Value().Bytes)] = true
	}
	if len(results) != 1 {
		t.Errorf("got the results %v, want one", results)
	}
}

// The version of a cell without a column keeps its row alive only in a log from before data format 8.
func TestLeaderStampsTheNewestSemantics(t *testing.T) {
	for isStamped, want := range map[bool]int{false: 1, true: 0} {
		s := newSingleOf(t, vfs.NewMem(), cellSchema())
		s.apply(cellEntry(`{"cells":{"a:x":5,"a:dropped":5}}`), 100)
		entry := cellEntry(`{"deleted":{"a:x":5}}`)
		if isStamped {
			s.Stamp(entry)
		}
		s.apply(entry, 200)
		if got := int(s.mu.mem.Rows) - int(s.mu.mem.Deletions.Count()); got != want {
			t.Errorf("stamped %t: got %d rows, want %d", isStamped, got, want)
		}
	}
}

func TestFlushReportsDifferentMergedValues(t *testing.T) {
	for _, differs := range []bool{false, true} {
		s, entry := newSingleOf(t, vfs.NewMem(), cellSchema()), cellEntry(`{"cells":{"a:x":5}}`)
		s.Stamp(entry)
		s.apply(entry, 100)
		s.apply(freezeCommand{}.entry(), 0)
		if err := s.work(); err != nil {
			t.Fatal(err)
		}
		f := s.mu.frozen[0]
		commit := s.commitOf(f)
		if differs {
			f.Batches[0].Rows.Columns[1].Values[0]++
		}
		s.apply(commit.entry(), 0)
		if err := s.work(); err != nil || (s.Status().Differs != nil) != differs {
			t.Errorf("differs %t: got %v, and the status %v", differs, err, s.Status().Differs)
		}
	}
}
