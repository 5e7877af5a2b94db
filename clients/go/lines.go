package nyala

// Encoded rows and keys, from which requests take their parts.

import (
	"fmt"
	"iter"
	"slices"
)

// lines is a queue of rows that each end with a line break, or of keys that each end with a comma.
// Its bytes are never overwritten, so a request can share them.
type lines struct {
	text  []byte
	sizes []int
}

func (l *lines) count() int { return len(l.sizes) }

func (l *lines) add(line []byte) {
	l.text, l.sizes = append(l.text, line...), append(l.sizes, len(line))
}

// addRow encodes the row that has a position in its call.
func (l *lines) addRow(row any, position int, s *schema) error {
	if err := l.encode(encoder{}, row, s.row, '\n'); err != nil {
		return invalid("bad_row", fmt.Sprint("row ", position), err)
	} else if size := l.sizes[l.count()-1]; size > bytesMax {
		return tooLarge("row %d: got %d bytes, want at most %d", position, size, bytesMax)
	}
	return nil
}

func (l *lines) addKey(key map[string]any, s *schema) error {
	return l.encode(encoder{key: true}, key, s.key, ',')
}

func (l *lines) encode(e encoder, value any, c *column, separator byte) error {
	e.out = l.text
	if cap(e.out)-len(e.out) <= len(e.out)/8 { // append grows by only a quarter, and would copy each row four times
		e.out = slices.Grow(e.out, len(e.out)+256)
	}
	if err := e.row(value, c); err != nil {
		return err
	}
	l.text, l.sizes = append(e.out, separator), append(l.sizes, len(e.out)+1-len(l.text))
	return nil
}

// fitting returns how many lines a request can take. That includes the first one, whatever its size.
func (l *lines) fitting(count, size int) (n int) {
	for n < min(count, l.count()) && (n == 0 || l.sizes[n] <= size) {
		size -= l.sizes[n]
		n++
	}
	return n
}

func (l *lines) first(n int) []byte {
	end := 0
	for _, size := range l.sizes[:n] {
		end += size
	}
	return l.text[:end]
}

func (l *lines) drop(n int) { l.text, l.sizes = l.text[len(l.first(n)):], l.sizes[n:] }

func (l *lines) all() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		rest := l.text
		for i, size := range l.sizes {
			if !yield(i, rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}
