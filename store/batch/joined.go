package batch

// Joined entries, which carry several small Writes through the log as one.

import (
	"encoding/binary"
	"fmt"
)

// Join returns an entry whose body consists of sealed Writes, which have their timestamps already.
//
// The Writes stay as they are, instead of becoming one with all their rows. So each is still applied
// or rejected by itself, and its sender gets the result that it would have got alone.
func Join(writes [][]byte) []byte {
	size := HeaderSize
	for _, write := range writes {
		size += (len(write) + 7) &^ 7
	}

	entry := Begin(make([]byte, 0, size))
	for _, write := range writes {
		entry = pad(append(entry, write...))
	}
	Seal(entry, Header{Kind: KindJoined})
	return entry
}

// IsJoined reports whether an entry is of kind Joined, without validating it.
func IsJoined(entry []byte) bool { return len(entry) >= HeaderSize && Kind(entry[4]) == KindJoined }

// Split returns the Writes in the body of a joined entry. They alias it, and are not validated.
func Split(body []byte) (writes [][]byte, err error) {
	c := &cursor{b: body}
	for c.at < len(body) || len(writes) == 0 {
		rest := body[c.at:]
		if !IsWrite(rest) {
			return nil, fmt.Errorf("batch: joined entry at %d: want a write: %w", HeaderSize+c.at, ErrCorrupt)
		}

		write, err := c.take(HeaderSize + int(binary.LittleEndian.Uint32(rest[24:])))
		if err != nil {
			return nil, fmt.Errorf("batch: joined entry at %d: %w: %w", HeaderSize+c.at, err, ErrCorrupt)
		}
		writes = append(writes, write)
	}
	return writes, nil
}
