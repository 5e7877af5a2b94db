package budget

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/internal/cache"
)

func TestBudgetIsFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(100)
		if err := b.Acquire(t.Context(), 90); err != nil {
			t.Fatal(err)
		}
		var order []string
		get := func(ctx context.Context, name string, n int64) {
			go func() {
				if b.Acquire(ctx, n) == nil {
					order = append(order, name)
				}
			}()
			synctest.Wait()
		}
		ctx, cancel := context.WithCancel(t.Context())
		get(ctx, "gives up", 20)
		get(t.Context(), "large", 500) // never fits, so it is granted on its own
		get(t.Context(), "small", 5)
		if len(order) != 0 {
			t.Fatal(order)
		}
		cancel()
		synctest.Wait()
		b.Add(Share{Rows: 13})
		b.Release(90)
		synctest.Wait()
		if len(order) != 0 || !b.UnderPressure() {
			t.Fatal(order, "with rows that can be flushed")
		}
		b.Add(Share{Rows: -1})
		synctest.Wait()
		if got := strings.Join(order, ","); got != "large" {
			t.Fatal(got)
		}
		b.Release(500)
		synctest.Wait()
		if got := strings.Join(order, ","); got != "large,small" || b.Used() != 17 {
			t.Fatal(got, b.Used())
		}
	})
}

// The memory of DiskRowSets is counted, but a quarter of the limit always remains for work.
func TestBudgetBesideDiskRowSets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(100)
		b.Add(Share{Resident: 70})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Acquire(ctx, 31); !errors.Is(err, context.DeadlineExceeded) {
			// The request exceeds a quarter, but flushing rows can free no more than what is left.
			if err != nil || b.Used() != 101 {
				t.Fatal(err, b.Used())
			}
			b.Release(31)
		}
		b.Add(Share{Rows: 19})
		if !b.UnderPressure() {
			t.Fatal("rows have more than their share of what is left")
		}
		b.Add(Share{Rows: -19, Resident: 130})
		if u := b.Usage(); !u.Crowded || u.Resident != 200 {
			t.Fatalf("%+v", u)
		}
		if err := b.Acquire(t.Context(), 25); err != nil {
			t.Fatal(err)
		}
		b.Release(25)
	})
}

// Rows that are too few for a flush must not block a request.
func TestBudgetBesideFewRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(100)
		b.Add(Share{Resident: 75, Rows: 10})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Acquire(ctx, 20); err != nil {
			t.Error(err)
		}
	})
}

// Await blocks until memory is available again.
func TestBudgetAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(100)
		if err := b.Await(t.Context()); err != nil {
			t.Fatal(err)
		}
		b.Add(Share{Rows: 120})
		through := false
		go func() {
			if b.Await(t.Context()) == nil {
				through = true
			}
		}()
		synctest.Wait()
		b.Add(Share{Rows: -10})
		synctest.Wait()
		if through {
			t.Fatal("110 of 100 bytes are in use")
		}
		b.Add(Share{Rows: -10})
		synctest.Wait()
		if !through {
			t.Fatal("memory is available")
		}
	})
}

func TestLargeCompactionLeavesSomeOfTheCache(t *testing.T) {
	b := New(8 << 20)
	b.SetAside(3<<20, 1<<20)
	b.AddCompaction(8 << 20)
	if !b.cache.Shared().Admits(512<<10, cache.Index) {
		t.Error("the cache has no space for footers")
	}
}
