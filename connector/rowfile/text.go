package rowfile

// Text as it is saved: compression, encodings and line ends. And NDJSON.

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"nyala/connector/api"
)

// GzipMagic begins text that is compressed.
const GzipMagic = "\x1f\x8b"

const byteOrderMark = "\ufeff"

// lines reads text line by line.
type lines struct {
	in     *bufio.Scanner
	number int64 // of the last one
	again  bool  // next gives the last one once more
}

func (r *Reader) openText(file io.Reader, head []byte) (err error) {
	if bytes.HasPrefix(head, []byte("PK\x03\x04")) || bytes.HasPrefix(head, []byte("\xd0\xcf\x11\xe0")) {
		return errors.New("got a workbook or a zip archive: save the sheet as CSV, or unpack the archive")
	}
	if bytes.HasPrefix(head, []byte(GzipMagic)) {
		if file, err = gzip.NewReader(file); err != nil {
			return err
		}
	}
	if file, err = asUTF8(file, r.options.Encoding); err != nil {
		return err
	}
	l := &lines{in: bufio.NewScanner(file)}
	l.in.Buffer(make([]byte, 64<<10), api.WriteBytesMax)
	l.in.Split(splitLines)
	first, err := l.nextFilled()
	if err != nil && err != io.EOF {
		return err
	}
	if l.again = err == nil; !l.again || r.Format == "" && (first[0] == '{' || first[0] == '[') {
		r.Format = NDJSON
	}
	if r.Format = cmp.Or(r.Format, CSV); r.Format == CSV {
		return r.openCSV(l)
	}
	r.next = l.nextObject
	return nil
}

// asUTF8 decodes text by its byte order mark, or else by the name of its encoding. UTF-8 is left as
// it is: a decoder would put another character in place of a wrong byte.
func asUTF8(file io.Reader, name string) (io.Reader, error) {
	in := bufio.NewReader(file)
	head, _ := in.Peek(3) // an error comes again with the first line
	if bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff")) {
		return transform.NewReader(in, unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder()), nil
	}
	if name == "" || fold(name) == "utf8" || string(head) == byteOrderMark {
		return in, nil
	}
	e, err := ianaindex.IANA.Encoding(name)
	if err != nil || e == nil {
		return nil, fmt.Errorf("got the encoding %q, want one such as windows-1252, latin1, utf-16le or shift_jis", name)
	}
	return transform.NewReader(in, e.NewDecoder()), nil
}

// splitLines cuts behind LF, CRLF and CR, and keeps them.
func splitLines(data []byte, atEOF bool) (int, []byte, error) {
	end := bytes.IndexAny(data, "\r\n") + 1
	switch {
	case len(data) == 0, !atEOF && (end == 0 || end == len(data) && data[end-1] == '\r'):
		return 0, nil, nil
	case end == 0:
		end = len(data)
	case data[end-1] == '\r' && end < len(data) && data[end] == '\n':
		end++
	}
	return end, data[:end], nil
}

// next returns the next line with its end, or io.EOF.
func (l *lines) next() ([]byte, error) {
	if l.again {
		l.again = false
		return l.in.Bytes(), nil
	}
	l.number++
	more := l.in.Scan()
	switch err := l.in.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, fmt.Errorf("line %d: want at most %d bytes in a line", l.number, api.WriteBytesMax)
	case err != nil:
		return nil, fmt.Errorf("line %d: %w", l.number, err)
	case !more:
		return nil, io.EOF
	case !utf8.Valid(l.in.Bytes()), l.number == 1 && bytes.IndexByte(l.in.Bytes(), 0) >= 0:
		return nil, fmt.Errorf("line %d: the text is not UTF-8: save it so, or tell nyala load what it is, such as --encoding windows-1252", l.number)
	}
	return l.in.Bytes(), nil
}

// nextFilled returns the next line that is not empty, without the space around it.
func (l *lines) nextFilled() ([]byte, error) {
	for {
		line, err := l.next()
		if line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte(byteOrderMark))); err != nil || len(line) > 0 {
			return line, err
		}
	}
}

func (l *lines) nextObject() (Row, error) {
	line, err := l.nextFilled()
	switch {
	case err != nil:
	case line[0] == '[':
		err = fmt.Errorf("line %d: got an array, want one JSON object a line: jq -c '.[]' writes that", l.number)
	case line[0] != '{':
		err = fmt.Errorf("line %d: got %.20q, want one JSON object a line; CSV over HTTP needs Content-Type: text/csv", l.number, line)
	case line[len(line)-1] != '}':
		err = fmt.Errorf("line %d: it does not end with }, want one whole JSON object a line: jq -c . writes that", l.number)
	}
	return Row{Place: l.number, Object: line}, err
}
