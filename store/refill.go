package store

// Copies files to a new or damaged replica, limited by ManagerOptions.RefillRate.

import (
	"context"
	"io"
	"time"

	"nyala/internal/wait"
	"nyala/store/internal/manifest"
)

// refillsMax bounds the files that a node receives for refills at a time. Its peers send only a few at once, and
// reject the rest. The many copies of moving tablets would otherwise fail, and so would those of flushes.
const refillsMax = 4

// Refilled returns the bytes that this node's new, lagging and damaged replicas have copied from
// other nodes and reused from spare files or an interrupted copy since it started.
func (m *Manager) Refilled() (copied, reused int64) { return m.copied.Load(), m.reused.Load() }

// refill is a rate-limited download, for a replica that lacks many files. Copies of flushes and
// compactions are not limited, because ingestion waits for them.
func (m *Manager) refill(ctx context.Context, id ID, fetch Fetcher, name string, want manifest.File, temp string) error {
	if m.takeSpare(ctx, id, name, want, temp) {
		return nil
	}
	return download(ctx, m.options.FS, func(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
		select {
		case m.refills <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		in, err := fetch(ctx, name, off)
		if err != nil {
			<-m.refills
			return nil, err
		}
		return &limitedReader{in, ctx, m}, nil
	}, name, want, temp)
}

// limitedReader pauses after each read, to keep the node's total copy rate within the limit. It holds
// a place in Manager.refills until it is closed, which happens once.
type limitedReader struct {
	io.ReadCloser
	ctx     context.Context
	manager *Manager
}

func (r *limitedReader) Close() error {
	defer func() { <-r.manager.refills }()
	return r.ReadCloser.Close()
}

// refillBurst is how much unused time a copy may catch up on.
const refillBurst = 100 * time.Millisecond

func (r *limitedReader) Read(b []byte) (int, error) {
	m := r.manager
	n, err := r.ReadCloser.Read(b)
	m.copied.Add(int64(n))
	if m.options.RefillRate <= 0 {
		return n, err
	}
	m.mu.Lock()
	if earliest := time.Now().Add(-refillBurst); m.mu.refillAt.Before(earliest) {
		m.mu.refillAt = earliest
	}
	m.mu.refillAt = m.mu.refillAt.Add(time.Duration(int64(n) * int64(time.Second) / m.options.RefillRate))
	pause := time.Until(m.mu.refillAt)
	m.mu.Unlock()
	if pause > 0 {
		wait.Sleep(r.ctx, pause)
	}
	return n, err
}
