package store

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nyala/internal/codes"
	"nyala/store/batch"
	"nyala/store/schema"
)

// unsuspecting is cold storage whose outage no earlier request has revealed.
type unsuspecting struct{ *bucket }

func (unsuspecting) Check(ID, string) error { return nil }

// keepingValue returns a partial update that keeps the value of a key.
func keepingValue(key int64) []byte {
	b := batch.NewBuilder(pairSchema().Columns, 1)
	b.Columns[0].AppendInt(key)
	b.Columns[1].AppendInt(0)
	b.Columns[1].KeepLast()
	return batch.AppendWrite(nil, &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Op: batch.Merge, Refs: []batch.Ref{{}},
		Batches: []batch.Batch{b.View()}})
}

func TestLeaderDoesNotWaitForWhatItHasPrefetched(t *testing.T) {
	for name, entry := range map[string][]byte{
		"upsert": pairs(batch.Upsert, 19_000, 1, 7, 1),
		"delete": pairs(batch.Delete, 7, 0),
		"merge":  keepingValue(7),
		"erase":  Erase{Keys: [][]byte{schema.AppendKeyInt(nil, 7, 8)}, AsOf: 100}.Entry(),
		"expiry": Erase{Keys: [][]byte{schema.AppendKeyInt(nil, 7, 8)}, AsOf: 100, Expired: Cutoff{Column: 2, Bound: 9}}.Entry(),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newManyColdRows(t).restart()
				s.manager.options.Cold = unsuspecting{s.bucket}
				s.bucket.setDown(true)
				if err := s.Prefetch(entry); codes.Of(err) != codes.ColdUnavailable {
					t.Fatalf("got %v at the start of an outage, want a rejection", err)
				}
				synctest.Wait()
				s.bucket.setDown(false)
				if err := s.Prefetch(entry); err != nil {
					t.Fatal(err)
				}
				s.bucket.setDown(true)
				defer s.bucket.setDown(false)
				applied := make(chan Result, 1)
				go func() { applied <- s.apply(entry, 0) }()
				synctest.Wait()
				if len(applied) == 0 {
					t.Error("the entry waits for cold storage")
					s.bucket.setDown(false)
				}
				if r := <-applied; r.Outcome != Applied {
					t.Errorf("got %+v", r)
				}
			})
		})
	}
}

// A late row wakes its tablet. The Open may then be in the log ahead of the row, but not applied yet.
func TestClosedTabletPrefetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newManyColdRows(t)
		_, wakes := s.Closed()
		if r := s.apply(CloseEntry(wakes), 0); r.Outcome != Applied {
			t.Fatalf("got %+v", r)
		}
		s.manager.options.Cold = unsuspecting{s.bucket}
		s.bucket.setDown(true)
		if err := s.Prefetch(pairs(batch.Upsert, 7, 1)); codes.Of(err) != codes.ColdUnavailable {
			t.Errorf("got %v at the start of an outage, want a rejection", err)
		}
	})
}

// A read proposes an Advance, and would wait for it until the outage ends.
func TestWaitingTabletRejectsAnAdvance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newManyColdRows(t)
		s.bucket.setDown(true)
		if _, err := s.Throttle(AdvanceEntry(200)); err != nil {
			t.Errorf("got %v, although nothing waits", err)
		}
		applied := make(chan Result)
		go func() { applied <- s.apply(pairs(batch.Upsert, 7, 1), 0) }()
		time.Sleep(time.Second)
		if _, err := s.Throttle(AdvanceEntry(200)); !errors.Is(err, ErrColdUnavailable) || codes.Of(err) != codes.ColdUnavailable {
			t.Errorf("got %v, want an error with the code that another node recognizes", err)
		}
		s.bucket.setDown(false)
		<-applied
	})
}
