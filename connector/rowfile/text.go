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

// byteOrderMark starts a line wherever files were concatenated.
const byteOrderMark = "\ufeff"

// lines reads text line by line.
type lines struct {
	in     *bufio.Scanner
	number int64 // of the last line read
	again  bool  // next returns the last line again
	// searched is how many bytes of the next line have no line break. The text arrives in small pieces,
	// so searching a long line from its start each time would take quadratic time.
	searched int
}

func (r *Reader) openText(raw *io.SectionReader, head []byte) error {
	file, err := r.decompress(raw, head)
	if err != nil {
		return err
	}
	if file, err = asUTF8(file, r.options.Encoding); err != nil {
		return err
	}
	l := &lines{in: bufio.NewScanner(file)}
	l.in.Buffer(make([]byte, min(raw.Size()+1, 64<<10)), api.WriteBytesMax)
	l.in.Split(l.split)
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
func asUTF8(in io.Reader, name string) (io.Reader, error) {
	var named transform.Transformer = transform.Nop
	if name != "" && fold(name) != "utf8" {
		e, err := ianaindex.IANA.Encoding(name)
		if err != nil || e == nil {
			return nil, fmt.Errorf("got the encoding %q, want one such as windows-1252, latin1, utf-16le or shift_jis", name)
		}
		named = e.NewDecoder()
	}
	return transform.NewReader(in, unicode.BOMOverride(named)), nil
}

// split splits after LF, CRLF and CR, and keeps the line endings.
func (l *lines) split(data []byte, atEOF bool) (int, []byte, error) {
	end := len(data)
	at := indexLineBreak(data[l.searched:])
	if at >= 0 {
		end = l.searched + at + 1
	}

	// A CR at the end of the data may be the first half of a line ending.
	isComplete := at >= 0 && (end < len(data) || data[end-1] == '\n')
	if len(data) == 0 || (!isComplete && !atEOF) {
		l.searched = max(0, len(data)-1)
		return 0, nil, nil
	}
	if bytes.HasPrefix(data[end-1:], []byte("\r\n")) {
		end++
	}
	l.searched = 0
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
		return nil, fmt.Errorf("line %d: the text is not UTF-8: save it as UTF-8, or pass its encoding to nyala load, such as "+
			"--encoding windows-1252; a workbook must be saved as CSV, and an archive must be unpacked", l.number)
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
