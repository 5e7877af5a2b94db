package spool

// The memory and the file that all spools share.

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

const (
	pageBytes = 16 << 10

	memoryBytesMax = 64 << 20 // of all spools

	// Readers hold blocks of more than largeBytes in turns, because each may have a row of many
	// megabytes.
	largeBytes    = 256 << 10
	largeBytesMax = 128 << 20
)

var errFileFull = errors.New("the file has reached its limit")

// Store bounds what all spools hold together. It is safe for concurrent use.
type Store struct {
	dir      string
	pagesMax int64
	logger   *slog.Logger
	large    *semaphore.Weighted

	stalls    atomic.Int64
	isFailing atomic.Bool // the last attempt to write the file has failed

	mu struct {
		sync.Mutex
		memoryBytes int64
		file        *os.File // nil while no page is in use
		pages       int64    // that the file has
		free        []int64  // those that are not in use
	}
}

// Stats describes a Store.
type Stats struct {
	Bytes  int64 // in memory and in the file
	Stalls int64 // how many spools have made their writer wait
}

// NewStore returns a store whose file is in a directory, and has at most some bytes.
func NewStore(dir string, fileBytesMax int64, logger *slog.Logger) *Store {
	return &Store{dir: dir, pagesMax: fileBytesMax / pageBytes, logger: logger, large: semaphore.NewWeighted(largeBytesMax)}
}

// Check logs a warning if the file cannot be written, so that an operator learns it before the
// first large result.
func (s *Store) Check() {
	if pages, err := s.write([]byte{0}); err == nil {
		s.release(0, pages)
	}
}

// Stats returns the current numbers.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{s.mu.memoryBytes + (s.mu.pages-int64(len(s.mu.free)))*pageBytes, s.stalls.Load()}
}

// reserveMemory keeps half of the memory for the first block of each spool, so that small results
// still fit when large ones have filled the store.
func (s *Store) reserveMemory(size int, isFirst bool) bool {
	limit := int64(memoryBytesMax / 2)
	if isFirst {
		limit = memoryBytesMax
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.memoryBytes+int64(size) > limit {
		return false
	}
	s.mu.memoryBytes += int64(size)
	return true
}

// write returns the pages that now hold some data.
func (s *Store) write(data []byte) ([]int64, error) {
	file, pages, err := s.reservePages((len(data) + pageBytes - 1) / pageBytes)
	if err == nil {
		err = transfer(file.WriteAt, data, pages)
	}

	if err != errFileFull {
		wasFailing := s.isFailing.Swap(err != nil)
		if err != nil && !wasFailing {
			s.logger.Warn("the spool cannot be written, so slow clients keep their engines: set TMPDIR to a directory with free space",
				"error", err)
		}
	}
	if err != nil {
		s.release(0, pages)
		return nil, err
	}
	return pages, nil
}

// read fills data from the pages that write has returned.
func (s *Store) read(data []byte, pages []int64) error {
	s.mu.Lock()
	file := s.mu.file
	s.mu.Unlock()
	return transfer(file.ReadAt, data, pages)
}

func transfer(at func([]byte, int64) (int, error), data []byte, pages []int64) error {
	for i, page := range pages {
		if _, err := at(data[i*pageBytes:min(len(data), (i+1)*pageBytes)], page*pageBytes); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) reservePages(count int) (_ *os.File, pages []int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reused := min(count, len(s.mu.free))
	if s.mu.pages+int64(count-reused) > s.pagesMax {
		return nil, nil, errFileFull
	}
	if s.mu.file == nil {
		if s.mu.file, err = createUnnamed(s.dir); err != nil {
			return nil, nil, err
		}
	}

	kept := len(s.mu.free) - reused
	pages = append(make([]int64, 0, count), s.mu.free[kept:]...)
	s.mu.free = s.mu.free[:kept]
	for ; len(pages) < count; s.mu.pages++ {
		pages = append(pages, s.mu.pages)
	}
	return s.mu.file, pages, nil
}

func createUnnamed(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, "nyala-spool-")
	if err != nil {
		return nil, fmt.Errorf("spool: %w", err)
	}
	if err := os.Remove(file.Name()); err != nil {
		file.Close()
		return nil, fmt.Errorf("spool: %w", err)
	}
	return file, nil
}

// release undoes reserveMemory and write. With the last page, it returns the file's space to the disk.
func (s *Store) release(memoryBytes int, pages []int64) {
	var unused *os.File
	s.mu.Lock()
	s.mu.memoryBytes -= int64(memoryBytes)
	s.mu.free = append(s.mu.free, pages...)
	if int64(len(s.mu.free)) == s.mu.pages {
		unused = s.mu.file
		s.mu.file, s.mu.pages, s.mu.free = nil, 0, nil
	}
	s.mu.Unlock()

	if unused != nil {
		unused.Close()
	}
}
