package gateway

// Rows that the gateway holds before any of them is sent.

import (
	"context"
	"errors"
	"io"

	"golang.org/x/sync/semaphore"

	"nyala/connector/internal/gateway/engine"
)

// A node's response is read completely, so that DuckDB can still run the query if a late row has a
// problem. These limits bound the memory of that, for one query and for all.
const fetchedBytesMax, allFetchedBytesMax = 16 << 20, 128 << 20

// fetchedBlockBytes is the size at which a block of rows ends.
const fetchedBlockBytes = 32 << 10

// fetched is a source of rows in an engine's format.
type fetched struct {
	ctx    context.Context
	cancel context.CancelFunc

	memory *semaphore.Weighted
	bytes  int64 // acquired from memory
	blocks [][]byte
}

func (cur *cursor) newFetched() *fetched {
	f := &fetched{memory: cur.session.server.fetching}
	f.ctx, f.cancel = context.WithCancel(cur.ctx)
	return f
}

// dropFetched frees the rows that start has not taken over.
func (cur *cursor) dropFetched() {
	if cur.fetched != nil {
		cur.fetched.Release()
		cur.fetched = nil
	}
}

// grow reserves memory until Release.
func (f *fetched) grow(bytes int) error {
	if f.bytes+int64(bytes) > fetchedBytesMax {
		return errors.New("the node's response is larger than 16 MiB")
	}
	if !f.memory.TryAcquire(int64(bytes)) {
		return errors.New("the gateway's memory for the responses of nodes is full")
	}
	f.bytes += int64(bytes)
	return nil
}

func (f *fetched) add(row [][]byte) error {
	if len(f.blocks) == 0 || len(f.blocks[len(f.blocks)-1]) >= fetchedBlockBytes {
		f.blocks = append(f.blocks, nil)
	}
	last := &f.blocks[len(f.blocks)-1]
	before := cap(*last)
	*last = engine.AppendRow(*last, row)
	if cap(*last) == before {
		return nil
	}
	return f.grow(cap(*last) - before)
}

// Next implements source.
func (f *fetched) Next() ([]byte, error) {
	if len(f.blocks) == 0 {
		return nil, io.EOF
	}
	block := f.blocks[0]
	f.blocks[0], f.blocks = nil, f.blocks[1:]
	return block, nil
}

// Context implements source.
func (f *fetched) Context() context.Context { return f.ctx }

// HasExtraTurn implements source.
func (f *fetched) HasExtraTurn() bool { return false }

// Abandon implements source.
func (f *fetched) Abandon() { f.cancel() }

// Release implements source.
func (f *fetched) Release() {
	f.memory.Release(f.bytes)
	f.bytes, f.blocks = 0, nil
	f.cancel()
}
