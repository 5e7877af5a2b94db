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
	mergeShare = 16      // one read in key order may hold this part of the memory for rows: a sixteenth
	mergeLeast = 1 * mib // or this much, if that is more

	// mergeUnsaid is for a tablet that another node reads without saying how much memory it may take.
	mergeUnsaid = 4 * mib
)

// mergeBytes is the memory of a read in key order, which holds rows of all files whose keys overlap.
// It includes the memory on other nodes: the read tells each of them its part.
func (r *Reader) mergeBytes() int64 {
	return min(max(r.Budget.Limit()/mergeShare, mergeLeast), store.MergeBytes)
}

// memoryOf reads the parameter memory= of another node's read: the bytes that it may hold here.
func memoryOf(text string) (int64, error) {
	if text == "" {
		return mergeUnsaid, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 || n > store.MergeBytes {
		return 0, web.BadRequest("memory %q: want 1 to %d bytes", text, int64(store.MergeBytes))
	}
	return n, nil
}

// releasing is a stream that gives back the memory of its read when it is closed.
type releasing struct {
	query.Stream
	release func() // nil: it is given back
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
