package rowfile

// Reads text files: compression, encodings and line endings.

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"nyala/connector/api"
)

// GzipMagic starts a gzip stream.
const GzipMagic = "\x1f\x8b"

const byteOrderMark = "\ufeff"

// lines reads text line by line.
type lines struct {
	in     *bufio.Scanner
	number int64 // of the last line read
	again  bool  // next returns the last line again
}

func (r *Reader) openText(raw *io.SectionReader, head []byte) error {
	file, err := r.decompress(raw, head)
	if err != nil {
		return err
	}
	if file, err = asUTF8(bufio.NewReaderSize(file, 16), r.options.Encoding); err != nil {
		return err
	}
	l := &lines{in: bufio.NewScanner(file)}
	l.in.Buffer(make([]byte, min(raw.Size()+1, 64<<10)), api.WriteBytesMax)
	l.in.Split(splitLines)
	first, err := l.nextFilled()
	if err != nil && err != io.EOF {
		return err
	}
	l.again = err == nil
	if !l.again || r.Format == "" && (first[0] == '{' || first[0] == '[') {
		r.Format = NDJSON
	}
	r.Format = cmp.Or(r.Format, CSV)
	if r.Format == CSV {
		return r.openCSV(l)
	}
	r.openNDJSON(l, first)
	return nil
}

// decompress detects compressed text by its first bytes. It accepts zstd and bzip2 only if the
// format is auto-detected, because a node must not expand a request body.
func (r *Reader) decompress(file io.Reader, head []byte) (io.Reader, error) {
	is := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }
	zstandard, bzip := is("\x28\xb5\x2f\xfd"), is("BZh") && bytes.HasSuffix(head, []byte("1AY&"))
	switch {
	case is("PK\x03\x04"), is("\xd0\xcf\x11\xe0"):
		return nil, errors.New("got a workbook or a zip archive: save the sheet as CSV, or unpack the archive")
	case is("\xfd7zXZ\x00"), is("\x04\x22\x4d\x18"):
		return nil, errors.New("the file is compressed with xz or lz4: decompress it, or use gzip, zstd or bzip2")
	case is(GzipMagic):
		return gzip.NewReader(file)
	case (zstandard || bzip) && r.Format != "":
		return nil, errors.New("the text is compressed with zstd or bzip2: decompress it, or use nyala load")
	case zstandard:
		return zstd.NewReader(file, zstd.WithDecoderConcurrency(1)) // starts no goroutine, so needs no Close
	case bzip:
		return bzip2.NewReader(file), nil
	}
	return file, nil
}

// asUTF8 decodes text by its byte order mark, or else by the named encoding. UTF-8 is passed
// through, because a decoder would silently replace invalid bytes.
func asUTF8(in *bufio.Reader, name string) (io.Reader, error) {
	head, _ := in.Peek(3) // an error recurs when the first line is read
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

// splitLines splits after LF, CRLF and CR, and keeps the line endings.
func splitLines(data []byte, atEOF bool) (int, []byte, error) {
	end := indexLineBreak(data) + 1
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

// next returns the next line, including its line ending, or io.EOF.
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
		return nil, fmt.Errorf(
			"line %d: the text is not UTF-8: save it as UTF-8, or pass its encoding to nyala load, such as --encoding windows-1252",
			l.number)
	}
	return l.in.Bytes(), nil
}

// nextFilled returns the next non-blank line, trimmed.
func (l *lines) nextFilled() ([]byte, error) {
	for {
		line, err := l.next()
		line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte(byteOrderMark)))
		if err != nil || len(line) > 0 {
			return line, err
		}
	}
}

// indexLineBreak is bytes.IndexAny for CR and LF, but vectorized. It searches in pieces, so that a file
// with only one of them takes linear time.
func indexLineBreak(data []byte) int {
	const piece = 2 << 10
	for at := 0; at < len(data); at += piece {
		some := data[at:min(at+piece, len(data))]
		line, _, found := bytes.Cut(some, []byte("\n"))
		if i := bytes.IndexByte(line, '\r'); i >= 0 {
			return at + i
		} else if found {
			return at + len(line)
		}
	}
	return -1
}
