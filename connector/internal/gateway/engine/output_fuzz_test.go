package engine

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// scan returns the rows in some output, and the errors and other lines.
func scan(output io.Reader) (rows [][][]byte, others []string) {
	tokens := bufio.NewScanner(output)
	tokens.Buffer(nil, rowBytesMax)
	tokens.Split(splitOutput)
	for tokens.Scan() {
		token := bytes.Clone(tokens.Bytes())
		if !isBlock(token) {
			others = append(others, string(token))
			continue
		}
		for len(token) > 0 {
			var row [][]byte
			row, token = CutRow(nil, token)
			rows = append(rows, row)
		}
	}
	return rows, others
}

func FuzzOutput(f *testing.F) {
	const failure = `{"exception_type":"IO","exception_message":"a \" b"}`
	for _, text := range []string{"", ",a,,\"\"\n", ",\"a\n\"\"\",b\n,", `,"a"b` + "\n", ",a\"\n", "\n\n", ",a" + failure + "\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, others := scan(strings.NewReader(text))
		for _, line := range others {
			parseError([]byte(line))
		}

		// No value can end its row or look like an error, and an error is found wherever it interrupts a row.
		line := `,"` + strings.ReplaceAll(text, `"`, `""`) + `",,a`
		want := [][]byte{[]byte(text), nil, []byte("a")}
		isEqual := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
		for _, last := range []string{"", line, line[:len(line)/2], ","} {
			output := line + "\n" + line + "\n" + last + failure + "\n"
			for _, reader := range []io.Reader{strings.NewReader(output), iotest.OneByteReader(strings.NewReader(output))} {
				rows, others := scan(reader)
				if len(rows) != 2 || !slices.EqualFunc(rows[1], want, isEqual) || len(others) != 1 || parseError([]byte(others[0])) == nil {
					t.Fatalf("%q: got %q and %q", output, rows, others)
				}
			}
		}
	})
}
