package spool

// The queue of one result.

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	spoolMemoryBytesMax = 1 << 20 // of one spool

	// StallMax is how long a reader may take no block while its writer waits for space, and keeps
	// others waiting.
	StallMax = 5 * time.Second
)

var (
	// ErrClosed means that the reader wants no more blocks.
	ErrClosed = errors.New("spool: closed")
	// ErrFull means that a writer has stopped waiting for space.
	ErrFull = errors.New("spool: full")
)

// Spool is a queue of blocks with one writer and one reader. Any goroutine may close it.
//
// If the store is full, the writer waits, and passes one block at a time to the reader. So a result
// of any size can be read even without a file.
type Spool struct {
	store             *Store
	written, consumed chan struct{} // wake the reader and the writer

	// The writer owns these fields. It sets cipher before it adds the first block with pages.
	cipher     cipher.AEAD
	sealed     []byte
	sequence   uint64
	hasStalled bool

	mu struct {
		sync.Mutex
		blocks      []*block
		memoryBytes int
		end         error // what follows the blocks; nil until End
		isClosed    bool

		reading    *block // what Read has last returned; Pause resets it
		largeBytes int64  // what the reader holds of Store.large
	}
}

type block struct {
	size   int
	offset int // of the first byte that has not been read

	data        []byte // nil if the block is in the file
	memoryBytes int    // reserved for data; 0 if the writer waits for the block instead

	pages    []int64
	sequence uint64 // the nonce
}

// NewSpool returns an empty spool, which the caller closes.
func (s *Store) NewSpool() *Spool {
	return &Spool{store: s, written: make(chan struct{}, 1), consumed: make(chan struct{}, 1)}
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Write adds a copy of a block. If the store is full, it waits for the reader. It returns ErrFull
// if the reader takes nothing for StallMax, and isCrowded then reports that others are waiting.
func (s *Spool) Write(ctx context.Context, data []byte, isCrowded func() bool) error {
	for {
		queued, memoryBytes, isClosed := s.state()
		if isClosed {
			return ErrClosed
		}
		if b := s.keep(data, queued == 0, memoryBytes); b != nil {
			s.add(b)
			return nil
		}

		if !s.hasStalled {
			s.hasStalled = true
			s.store.stalls.Add(1)
		}
		if queued == 0 {
			return s.handOver(ctx, data, isCrowded)
		}
		if err := s.awaitReader(ctx, isCrowded); err != nil {
			return err
		}
	}
}

func (s *Spool) state() (queued, memoryBytes int, isClosed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.blocks), s.mu.memoryBytes, s.mu.isClosed
}

// keep copies data to the store. It returns nil if there is no space.
func (s *Spool) keep(data []byte, isFirst bool, memoryBytes int) *block {
	if memoryBytes+len(data) <= spoolMemoryBytesMax {
		if s.store.reserveMemory(len(data), isFirst) {
			return &block{size: len(data), data: bytes.Clone(data), memoryBytes: len(data)}
		}
	}

	if s.cipher == nil {
		s.cipher = newCipher()
	}
	s.sequence++
	s.sealed = s.cipher.Seal(s.sealed[:0], nonce(s.sequence), data, nil)
	pages, err := s.store.write(s.sealed)
	if err != nil { // the store has reported it
		return nil
	}
	return &block{size: len(data), pages: pages, sequence: s.sequence}
}

func newCipher() cipher.AEAD {
	key := make([]byte, 16)
	rand.Read(key)
	blocks, _ := aes.NewCipher(key) // both fail only for other sizes
	aead, _ := cipher.NewGCM(blocks)
	return aead
}

func nonce(sequence uint64) []byte {
	return binary.BigEndian.AppendUint64(make([]byte, 4, 12), sequence)
}

func (s *Spool) add(b *block) {
	s.mu.Lock()
	isClosed := s.mu.isClosed
	if !isClosed {
		s.mu.blocks = append(s.mu.blocks, b)
		s.mu.memoryBytes += b.memoryBytes
	}
	s.mu.Unlock()

	if isClosed {
		s.store.release(b.memoryBytes, b.pages)
	}
	wake(s.written)
}

// handOver adds a block to an empty spool without reserving space. The block stays only while the
// writer waits, so the number of writers bounds such blocks.
func (s *Spool) handOver(ctx context.Context, data []byte, isCrowded func() bool) error {
	s.add(&block{size: len(data), data: bytes.Clone(data)})
	for {
		if queued, _, _ := s.state(); queued == 0 {
			return nil
		}
		if err := s.awaitReader(ctx, isCrowded); err != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.mu.blocks = nil
			return err
		}
	}
}

// awaitReader returns nil if the writer should look at the spool again.
func (s *Spool) awaitReader(ctx context.Context, isCrowded func() bool) error {
	select {
	case <-s.consumed:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(StallMax):
		if isCrowded() {
			return ErrFull
		}
	}
	return nil
}

// End is the writer's last call. Read returns err, which must not be nil, after the last block.
func (s *Spool) End(err error) {
	s.sealed = nil
	s.mu.Lock()
	s.mu.end = err
	s.mu.Unlock()
	wake(s.written)
}

// Read waits for the next block. The reader must not change it, and drops it before it calls Read
// or Pause.
func (s *Spool) Read(ctx context.Context) ([]byte, error) {
	s.Pause(0)
	for {
		b, err := s.first()
		if err != nil {
			return nil, err
		}
		if b != nil {
			return s.load(ctx, b)
		}

		select {
		case <-s.written:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// first returns neither a block nor an error if the reader must wait.
func (s *Spool) first() (*block, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.isClosed {
		return nil, ErrClosed
	}
	if len(s.mu.blocks) == 0 {
		return nil, s.mu.end
	}
	s.mu.reading = s.mu.blocks[0]
	return s.mu.reading, nil
}

func (s *Spool) load(ctx context.Context, b *block) ([]byte, error) {
	if b.size > largeBytes {
		size := min(int64(b.size), largeBytesMax)
		if s.store.large.Acquire(ctx, size) != nil {
			return nil, context.Cause(ctx)
		}
		s.mu.Lock()
		s.mu.largeBytes = size
		s.mu.Unlock()
	}
	if b.data != nil {
		return b.data[b.offset:], nil
	}

	// If the spool is closed meanwhile, the pages may have other content, which fails the check.
	data := make([]byte, b.size+s.cipher.Overhead())
	err := s.store.read(data, b.pages)
	if err == nil {
		data, err = s.cipher.Open(data[:0], nonce(b.sequence), data, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("spool: read the temporary file in %s: %w", s.store.dir, err)
	}
	return data[b.offset:], nil
}

// Pause returns the last unread bytes of the block from Read, with which the next Read begins. A
// reader that has paused holds no memory outside the store. Pause must also follow the last Read.
func (s *Spool) Pause(unread int) {
	s.mu.Lock()
	b, largeBytes := s.mu.reading, s.mu.largeBytes
	s.mu.reading, s.mu.largeBytes = nil, 0
	isQueued := len(s.mu.blocks) > 0 && s.mu.blocks[0] == b
	if isQueued {
		b.offset = b.size - unread
	}
	isConsumed := isQueued && unread == 0
	if isConsumed {
		s.mu.blocks[0] = nil
		s.mu.blocks = s.mu.blocks[1:]
		s.mu.memoryBytes -= b.memoryBytes
	}
	s.mu.Unlock()

	if largeBytes > 0 {
		s.store.large.Release(largeBytes)
	}
	if isConsumed {
		s.store.release(b.memoryBytes, b.pages)
	}
	if isQueued {
		wake(s.consumed)
	}
}

// Close discards the blocks, and those that are written later.
func (s *Spool) Close() {
	s.mu.Lock()
	blocks := s.mu.blocks
	s.mu.blocks, s.mu.isClosed = nil, true
	s.mu.Unlock()

	for _, b := range blocks {
		s.store.release(b.memoryBytes, b.pages)
	}
	wake(s.written)
	wake(s.consumed)
}
