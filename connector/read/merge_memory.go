package read

// The memory that a read in key order may hold.

import (
	"strconv"

	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

const (
	mergeShare = 16      // one read in key order may use a sixteenth of the memory for rows
	mergeLeast = 1 * mib // or this much, if that is more

	// mergeDefault applies when another node reads a tablet without passing a memory limit.
	mergeDefault = 4 * mib
)

// mergeBytes returns the memory of a read in key order, which holds rows of all files whose keys
// overlap. It includes the memory on other nodes: the read passes each of them its share.
func (r *Reader) mergeBytes() int64 {
	return min(max(r.Budget.Limit()/mergeShare, mergeLeast), store.MergeBytes)
}

// memoryOf parses the memory= parameter of another node's read: the bytes that it may hold here.
func memoryOf(text string) (int64, error) {
	if text == "" {
		return mergeDefault, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 || n > store.MergeBytes {
		return 0, web.BadRequest("memory %q: want 1 to %d bytes", text, int64(store.MergeBytes))
	}
	return n, nil
}

// releasing is a stream that releases its read's memory when it is closed.
type releasing struct {
	query.Stream
	release func() // nil once released
}

// Close implements query.Stream.
func (s *releasing) Close() error {
	err := s.Stream.Close()
	if s.release != nil {
		s.release()
		s.release = nil
	}
	return err
}
