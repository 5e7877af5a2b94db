package engine

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"testing"

	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/sqlstate"
)

func fakePool(t *testing.T, cases string) *Pool {
	p := NewPool(Options{
		Program: Program{Path: fakeDuckDB(t, cases)}, Cluster: relay.NewCluster(nil, slog.Default()),
		Concurrency: 1, MemoryBytes: 1 << 30,
	})
	t.Cleanup(p.Close)
	return p
}

func borrow(t *testing.T, p *Pool, key Key, isBrief bool) *Lease {
	t.Helper()
	lease, err := p.Borrow(t.Context(), key, isBrief)
	if err != nil {
		t.Fatal(err)
	}
	return lease
}

func TestIdleEnginesAreBoundedByTheirMemory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the size of an engine")
	}
	p := fakePool(t, "")
	for i := range 8 {
		borrow(t, p, Key{Token: fmt.Sprint(i)}, false).Release()
	}
	if got := p.Stats().Engines; got != 8 {
		t.Errorf("got %d small engines, want 8", got)
	}

	for _, e := range p.mu.idle {
		e.idleBytes = p.engineBytesMax()
	}
	borrow(t, p, Key{Token: "0"}, false).Release()
	if got := p.Stats(); got.Engines != enginesPerTurn || got.Starts != 8 || p.mu.idle[0].key.Token != "6" {
		t.Errorf("got %+v, want the three large engines that were used last", got)
	}
}

func TestOnlyOneBriefStatementGetsTheExtraTurn(t *testing.T) {
	p := fakePool(t, "")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, wantsExtra := range []bool{false, true} {
		lease := borrow(t, p, Key{}, true)
		defer lease.Release()
		if lease.HasExtraTurn() != wantsExtra {
			t.Errorf("got the extra turn: %v", !wantsExtra)
		}
		if _, err := p.awaitTurn(ended, wantsExtra); err == nil {
			t.Error("another statement got a turn")
		}
	}
}

func TestDescribeLeavesAUsableTransaction(t *testing.T) {
	aborts := fmt.Sprintf("*%x*) aborted=1; ", "wrong") + failsWith("Conversion")
	lease := borrow(t, fakePool(t, aborts+`BEGIN*) aborted= ;; COPY*) [ -z "$aborted" ] || `+failsWith("Invalid Input")), Key{}, false)
	defer lease.Release()
	if _, err := lease.Describe("wrong"); sqlstate.Of(err) != sqlstate.InvalidText {
		t.Errorf("got %v", err)
	}
	if _, err := lease.Describe("right"); err != nil {
		t.Errorf("after an error: got %v", err)
	}
}
