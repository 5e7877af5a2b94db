package gateway

// COPY TO STDOUT, which sends a portal's rows in other messages.

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/sqlstate"
)

// The binary format starts with a signature, no flags and no extension, and ends with a row of -1 values.
const binaryHeader, binaryTrailer = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00", "\xff\xff"

// In the text format, a backslash and one of these letters stand for a control character.
const controlLetters, controlBytes = "bfnrtv", "\b\f\n\r\t\v"

// copyFormat is the options of a COPY. With neither isBinary nor isCSV, it is PostgreSQL's text format.
type copyFormat struct {
	isBinary, isCSV bool
	hasHeader       bool

	delimiter, quote, escape byte
	null                     string
	forcedNames              []string // the columns whose values always get quotes, or allColumns
}

// copier encodes the rows of one COPY.
type copier struct {
	copyFormat
	isForced  []bool    // by column
	isSpecial [256]bool // the bytes that need a backslash, or in CSV, quotes

	// message has what has been encoded and not sent. Drivers expect one row in each message, and the binary header in the
	// message of the first row.
	message pgproto3.CopyData
}

func newCopier(f *copyFormat, columns []column) (*copier, error) {
	w := &copier{copyFormat: *f, isForced: make([]bool, len(columns))}
	special := []byte(`\` + controlBytes)
	if f.isCSV {
		special = []byte{'\r', '\n', f.quote}
	}
	for _, b := range append(special, f.delimiter) {
		w.isSpecial[b] = true
	}
	if f.isBinary {
		w.message.Data = []byte(binaryHeader)
	}

	positions := map[string]int{}
	for i, column := range slices.Backward(columns) {
		positions[column.name] = i
	}
	for _, name := range f.forcedNames {
		if name == allColumns {
			w.isForced = slices.Repeat([]bool{true}, len(columns))
			continue
		}
		i, ok := positions[name]
		if !ok {
			return nil, sqlstate.Errorf(sqlstate.UndefinedColumn, "FORCE_QUOTE: column %.100q does not exist", name)
		}
		w.isForced[i] = true
	}
	return w, nil
}

// copyOut runs the portal of a COPY to its end. As in PostgreSQL, the client's limit of rows and its formats do not apply.
func (c *session) copyOut(p *portal) error {
	if p.outcome != nil {
		return sqlstate.Errorf(sqlstate.NotInPrerequisiteState, "the portal has already run its COPY")
	}
	p.formats = formatsOf(p.wrapping.copy.isBinary)
	if err := c.open(p); err != nil {
		return err
	}
	w, err := newCopier(p.wrapping.copy, p.columns)
	if err != nil {
		p.finish(err)
		return err
	}

	code := p.formats.of(0)
	c.send(&pgproto3.CopyOutResponse{OverallFormat: byte(code), ColumnFormatCodes: slices.Repeat([]uint16{uint16(code)}, len(p.columns))})
	if w.hasHeader {
		w.appendHeader(p.columns)
		w.sendTo(c)
	}

	// After an error, the client gets neither the trailer nor CopyDone, so it cannot take the rows for complete.
	p.copier = w
	sent, err := c.advance(p, allRows)
	p.copier = nil
	if err != nil {
		return err
	}

	if w.isBinary {
		w.message.Data = append(w.message.Data, binaryTrailer...)
		w.sendTo(c)
	}
	c.send(&pgproto3.CopyDone{})
	c.complete(fmt.Sprint("COPY ", sent))
	return nil
}

func formatsOf(isBinary bool) formats {
	if isBinary {
		return formats{pgtype.BinaryFormatCode}
	}
	return nil
}

// frameRow sends the encoded values of a row in the way that the portal's statement requires.
func (c *session) frameRow(p *portal, row [][]byte) {
	for _, i := range p.isoColumns {
		row[i] = isoInterval(row[i])
	}
	switch {
	case p.copier != nil:
		p.copier.appendRow(row)
		p.copier.sendTo(c)
	case !p.isMoving:
		c.dataRow.Values = row
		c.send(&c.dataRow)
		c.dataRow.Values = nil
	}
}

func (w *copier) sendTo(c *session) {
	c.send(&w.message)
	w.message.Data = w.message.Data[:0]
	if cap(w.message.Data) > 4*flushBytes { // the spool accounts for a large row only while it is sent
		w.message.Data = nil
	}
}

func (w *copier) appendHeader(columns []column) {
	names := make([][]byte, len(columns))
	for i, column := range columns {
		names[i] = []byte(column.name)
	}
	w.message.Data = w.appendLine(w.message.Data, names, make([]bool, len(columns)))
}

func (w *copier) appendRow(row [][]byte) {
	if !w.isBinary {
		w.message.Data = w.appendLine(w.message.Data, row, w.isForced)
		return
	}
	out := binary.BigEndian.AppendUint16(w.message.Data, uint16(len(row)))
	for _, value := range row {
		length := int32(len(value))
		if value == nil {
			length = -1
		}
		out = append(binary.BigEndian.AppendUint32(out, uint32(length)), value...)
	}
	w.message.Data = out
}

func (w *copier) appendLine(out []byte, row [][]byte, isForced []bool) []byte {
	for i, value := range row {
		if i > 0 {
			out = append(out, w.delimiter)
		}
		switch {
		case value == nil:
			out = append(out, w.null...)
		case !w.isCSV:
			out = w.appendEscaped(out, value)
		case isForced[i] || w.needsQuotes(value, len(row)):
			out = w.appendQuoted(out, value)
		default:
			out = append(out, value...)
		}
	}
	return append(out, '\n')
}

func (w *copier) appendEscaped(out, value []byte) []byte {
	start := 0
	for i, b := range value {
		if !w.isSpecial[b] {
			continue
		}
		if control := strings.IndexByte(controlBytes, b); control >= 0 {
			b = controlLetters[control]
		}
		out = append(append(out, value[start:i]...), '\\', b)
		start = i + 1
	}
	return append(out, value[start:]...)
}

// needsQuotes also reports true for a value that would be read as null, or as the line that ends the rows.
func (w *copier) needsQuotes(value []byte, columns int) bool {
	for _, b := range value {
		if w.isSpecial[b] {
			return true
		}
	}
	return string(value) == w.null || (columns == 1 && string(value) == `\.`)
}

func (w *copier) appendQuoted(out, value []byte) []byte {
	out = append(out, w.quote)
	for _, b := range value {
		if b == w.quote || b == w.escape {
			out = append(out, w.escape)
		}
		out = append(out, b)
	}
	return append(out, w.quote)
}
