package spool

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func never() bool  { return false }
func always() bool { return true }

func newStore(dir string, fileBytes int64) *Store {
	return NewStore(dir, fileBytes, slog.New(slog.DiscardHandler))
}

// fill writes blocks of 64 KiB.
func fill(ctx context.Context, s *Spool, blocks int, isCrowded func() bool) error {
	for range blocks {
		if err := s.Write(ctx, bytes.Repeat([]byte("secret, "), 8<<10), isCrowded); err != nil {
			return err
		}
	}
	return nil
}

func wantEmpty(t *testing.T, s *Store) {
	t.Helper()
	if got := s.Stats().Bytes; got != 0 || s.mu.file != nil || !s.large.TryAcquire(largeBytesMax) {
		t.Errorf("the store is still in use: it has %d bytes, and the file %v", got, s.mu.file)
	}
}

func TestSpoolsReturnTheirBlocksInOrder(t *testing.T) {
	dir := t.TempDir()
	stores := map[string]*Store{"large": newStore(dir, 1<<30), "small": newStore(dir, 300<<10), "no file": newStore(dir+"/missing", 1<<30)}
	for name, store := range stores {
		var working sync.WaitGroup
		for seed := range byte(3) {
			s, want := store.NewSpool(), make([]byte, 4<<20)
			rand.NewChaCha8([32]byte{seed}).Read(want)
			working.Go(func() {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				for rest := want; len(rest) > 0; {
					size := min(len(rest), 1+random.IntN(1<<random.IntN(21)))
					if err := s.Write(t.Context(), rest[:size], never); err != nil {
						t.Error(err)
					}
					rest = rest[size:]
				}
				s.End(io.EOF)
			})
			working.Go(func() {
				if got := readWithPauses(t, s, seed); !bytes.Equal(got, want) {
					t.Errorf("%s store: got wrong bytes, %d of %d", name, len(got), len(want))
				}
			})
		}
		working.Wait()
		wantEmpty(t, store)
	}
}

func readWithPauses(t *testing.T, s *Spool, seed byte) (got []byte) {
	defer s.Close()
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	for {
		block, err := s.Read(t.Context())
		if err != nil {
			return got
		}
		unread := random.IntN(2) * random.IntN(len(block))
		got = append(got, block[:len(block)-unread]...)
		s.Pause(unread)
	}
}

func TestFileRevealsNoRows(t *testing.T) {
	dir := t.TempDir()
	store := newStore(dir, 1<<30)
	s := store.NewSpool()
	if err := fill(t.Context(), s, 40, always); err != nil {
		t.Fatal(err)
	}
	content, err := io.ReadAll(store.mu.file)
	if len(content) < 1<<20 || bytes.Contains(content, []byte("secret")) {
		t.Errorf("got %d bytes, %v, want a megabyte without a row", len(content), err)
	}
	if names, _ := os.ReadDir(dir); len(names) > 0 {
		t.Errorf("the file has a name: %v", names)
	}

	// A damaged page is an error, and not a wrong row.
	if _, err := store.mu.file.WriteAt(make([]byte, 8), 100); err != nil {
		t.Fatal(err)
	}
	s.End(io.EOF)
	for err == nil {
		_, err = s.Read(t.Context())
	}
	if !strings.Contains(err.Error(), "temporary file") {
		t.Errorf("a damaged file: got %v", err)
	}
	s.Close()
	wantEmpty(t, store)
}

func TestWriterOfAFullStoreGivesUpOnlyIfOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t.TempDir(), 1<<20)
		s := store.NewSpool()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := fill(ctx, s, 100, never); err != context.DeadlineExceeded {
			t.Errorf("alone: got %v", err)
		}
		if got := store.Stats(); got.Bytes > 2<<20 || got.Stalls != 1 {
			t.Errorf("got %+v, want a stall at 2 MiB", got)
		}
		if err := fill(t.Context(), s, 1, always); err != ErrFull {
			t.Errorf("with others: got %v", err)
		}

		// A slow reader is enough to continue.
		go func() { s.End(fill(t.Context(), s, 1000, always)) }()
		for range 100 {
			time.Sleep(StallMax / 3)
			if _, err := s.Read(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		s.Close()
		synctest.Wait()
		wantEmpty(t, store)
	})
}

func TestSmallResultsFitBesideLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore("", 0)
		for range 100 {
			if err := fill(t.Context(), store.NewSpool(), 100, always); err != ErrFull {
				t.Fatal(err)
			}
		}
		if err := fill(t.Context(), store.NewSpool(), 1, always); err != nil || store.Stats().Bytes > memoryBytesMax {
			t.Errorf("got %v, and %+v", err, store.Stats())
		}
	})
}

func TestFailedWriteIsLoggedOnceAndLosesNoBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		store := NewStore(t.TempDir(), 1<<30, slog.New(slog.NewTextHandler(&log, nil)))
		first, second := store.NewSpool(), store.NewSpool()
		if err := fill(t.Context(), first, 20, always); err != nil {
			t.Fatal(err)
		}
		store.mu.file.Close() // each write now fails, as on a full disk

		go func() {
			if err := fill(t.Context(), second, 50, always); err != nil {
				t.Error(err)
			}
			second.End(io.EOF)
		}()
		synctest.Wait()
		if got := len(readWithPauses(t, second, 0)); got != 50<<16 || strings.Count(log.String(), "set TMPDIR") != 1 {
			t.Errorf("got %d bytes, and the log %s", got, &log)
		}
		first.Close()
		wantEmpty(t, store)
	})
}

func TestReadersOfLargeRowsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore("", 0)
		store.large.TryAcquire(largeBytesMax - 1<<20)
		first, second := store.NewSpool(), store.NewSpool()
		for _, s := range []*Spool{first, second} {
			if err := s.Write(t.Context(), make([]byte, 1<<20), always); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := first.Read(t.Context()); err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		time.AfterFunc(time.Minute, func() { first.Pause(0) })
		if _, err := second.Read(t.Context()); err != nil || time.Since(began) != time.Minute {
			t.Errorf("got %v after %s, want a block once the first reader has paused", err, time.Since(began))
		}
	})
}
