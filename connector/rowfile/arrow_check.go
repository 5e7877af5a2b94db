package rowfile

// Validates the counts in an Arrow stream's metadata.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

var le = binary.LittleEndian

const (
	metadataMax = 4 << 20 // bytes per message
	itemsMax    = 1 << 16 // in all lists of one message
	nestingMax  = 64
)

// checkArrowStream validates the messages of a stream. The library allocates lists from the counts
// that it reads, bypassing its allocator, so one corrupt byte could kill the process. Like the
// library, it panics on an invalid offset.
func checkArrowStream(file *io.SectionReader) error {
	for at := int64(0); at < file.Size(); {
		var head [8]byte
		if n, _ := file.ReadAt(head[:], at); n < len(head) || le.Uint32(head[:]) != 1<<32-1 {
			return fmt.Errorf("no message begins at byte %d", at)
		}
		size := int64(le.Uint32(head[4:]))
		at += 8
		if size == 0 && at < file.Size() {
			return errors.New("unexpected data after the end of the stream")
		} else if size == 0 {
			return nil
		}
		m := flatBuffer{b: make([]byte, min(size, metadataMax))}
		if n, _ := file.ReadAt(m.b, at); int64(n) < size {
			return fmt.Errorf("got %d bytes of metadata at byte %d, want %d", n, at, size)
		}
		body := m.message()
		at += size
		if body < 0 || body > file.Size()-at {
			return fmt.Errorf("got %d bytes of a batch, want %d", file.Size()-at, body)
		}
		at += body
	}
	return nil
}

// flatBuffer is the metadata of a message. Field numbers are those of Arrow's Message.fbs and
// Schema.fbs. Position 0 means absent.
type flatBuffer struct {
	b           []byte
	items, text int // seen so far
}

// message checks all lists, and returns the length of the body.
func (m *flatBuffer) message() (body int64) {
	const isSchema, isDictionary = 1, 2
	message := int(le.Uint32(m.b))
	header := m.follow(m.field(message, 2))
	if header == 0 || m.field(message, 1) == 0 {
		panic("a message has no header")
	}
	m.pairs(message, 4)
	switch m.b[m.field(message, 1)] {
	case isSchema:
		m.pairs(header, 2)
		m.columns(header, 1, 0)
	case isDictionary:
		header = m.follow(m.field(header, 1))
		fallthrough
	default:
		for _, at := range m.list(header, 4, 8) { // the buffer count of each view column
			m.count(le.Uint64(m.b[at:]))
		}
	}
	if at := m.field(message, 3); at != 0 {
		body = int64(le.Uint64(m.b[at:]))
	}
	return body
}

func (m *flatBuffer) columns(table, number, depth int) {
	if depth > nestingMax {
		panic("columns are nested too deeply")
	}
	for _, at := range m.list(table, number, 4) {
		column := m.follow(at)
		m.name(column, 0)
		m.pairs(column, 6)
		m.columns(column, 5, depth+1)
	}
}

func (m *flatBuffer) pairs(table, number int) {
	for _, at := range m.list(table, number, 4) {
		m.name(m.follow(at), 0)
		m.name(m.follow(at), 1)
	}
}

// name accounts for a string, which the library copies once per reference.
func (m *flatBuffer) name(table, number int) {
	if at := m.follow(m.field(table, number)); at != 0 {
		m.text += int(le.Uint32(m.b[at:]))
		if m.text > metadataMax {
			panic("its names are too long")
		}
	}
}

// list returns the positions of a list's items.
func (m *flatBuffer) list(table, number, width int) (items []int) {
	at := m.follow(m.field(table, number))
	if at == 0 {
		return nil
	}
	for i := range m.count(uint64(le.Uint32(m.b[at:]))) {
		items = append(items, at+4+i*width)
	}
	return items
}

func (m *flatBuffer) count(n uint64) int {
	if n > uint64(itemsMax-m.items) {
		panic(fmt.Sprintf("its metadata lists more than %d items", itemsMax))
	}
	m.items += int(n)
	return int(n)
}

func (m *flatBuffer) field(table, number int) int {
	index := m.b[table-int(int32(le.Uint32(m.b[table:]))):]
	if at := 4 + 2*number; at < int(le.Uint16(index)) && le.Uint16(index[at:]) != 0 {
		return table + int(le.Uint16(index[at:]))
	}
	return 0
}

func (m *flatBuffer) follow(at int) int {
	if at == 0 {
		return 0
	}
	return at + int(le.Uint32(m.b[at:]))
}
