package rowfile

// Finds the objects in JSON text: one per line, indented, or in one array.

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"nyala/connector/api"
)

// objects splits text into JSON objects. It does not validate them; the decoder does.
type objects struct {
	*lines
	array   bool
	closed  bool   // the array has ended
	count   int64  // objects returned
	byLines bool   // the last object was a line of its own, so the next one is not scanned if it looks alike
	rest    []byte // of the current line
	joined  []byte // an object of several lines
}

// next returns the next object, without line breaks.
func (o *objects) next() (Row, error) {
	if o.array {
		return o.nextElement()
	}
	fresh := len(o.rest) == 0
	if err := o.fill(); err != nil {
		return Row{}, err
	}
	row, line := Row{Place: o.number, Object: o.rest}, o.rest
	var err error
	switch {
	case line[0] != '{':
		err = fmt.Errorf("got %.20q, want JSON objects, or one array of them; CSV over HTTP needs Content-Type: text/csv", line)
	case o.byLines && line[len(line)-1] == '}':
		o.rest = nil
	default:
		row.Object, err = o.scan()
		o.byLines = fresh && o.number == row.Place && len(o.rest) == 0
	}
	if err != nil {
		err = fmt.Errorf("line %d: %w", row.Place, err)
	}
	return row, err
}

func (o *objects) nextElement() (row Row, err error) {
	skip := func(c byte) bool {
		if err = o.fill(); err != nil || o.rest[0] != c {
			return false
		}
		o.rest = bytes.TrimSpace(o.rest[1:])
		return true
	}
	if o.count == 0 && !o.closed {
		skip('[')
	}
	o.closed = o.closed || skip(']')
	if o.closed {
		if err = o.fill(); err == nil {
			err = fmt.Errorf("line %d: got %.20q after the end of the array, want nothing", o.number, o.rest)
		}
		return row, err
	}
	separated := err == nil && (o.count == 0 || skip(','))
	o.count++
	if separated {
		err = o.fill()
	}
	switch {
	case err == io.EOF:
		err = errors.New("the array does not end with ]")
	case err != nil:
	case !separated:
		err = fmt.Errorf("got %.20q, want a comma before it", o.rest)
	case o.rest[0] != '{':
		err = fmt.Errorf("got %.20q, want an object", o.rest)
	default:
		row.Object, err = o.scan()
	}
	row.Place = o.count
	if err != nil {
		err = fmt.Errorf("row %d: %w", row.Place, err)
	}
	return row, err
}

// fill makes rest the next text that is not blank.
func (o *objects) fill() (err error) {
	if len(o.rest) == 0 {
		o.rest, err = o.nextFilled()
	}
	return err
}

// scan consumes the object at the start of rest.
func (o *objects) scan() ([]byte, error) {
	o.joined = o.joined[:0]
	for depth, quoted := 0, false; ; {
		for i := 0; i < len(o.rest); i++ {
			switch c := o.rest[i]; {
			case quoted && c == '\\':
				i++
			case c == '"':
				quoted = !quoted
			case !quoted && c == '{':
				depth++
			case !quoted && c == '}':
				depth--
				if depth == 0 {
					o.joined, o.rest = append(o.joined, o.rest[:i+1]...), bytes.TrimSpace(o.rest[i+1:])
					return o.joined, nil
				}
			}
		}
		o.joined, o.rest = append(append(o.joined, o.rest...), ' '), nil
		if quoted {
			return nil, fmt.Errorf("a string does not end on line %d", o.number)
		}
		if err := o.fill(); err == io.EOF || len(o.joined) > api.WriteBytesMax {
			return nil, errors.New("the object does not end with }")
		} else if err != nil {
			return nil, err
		}
	}
}
