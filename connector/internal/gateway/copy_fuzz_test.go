package gateway

import (
	"reflect"
	"strings"
	"testing"
)

// readLine parses a row as COPY FROM does.
func readLine(f *copyFormat, line string) (row [][]byte) {
	value, start, isQuoted := []byte{}, 0, false
	for i := 0; i < len(line); i++ {
		switch b := line[i]; {
		case isQuoted && b == f.escape && (line[i+1] == f.quote || line[i+1] == f.escape):
			i++
			value = append(value, line[i])
		case f.isCSV && b == f.quote:
			isQuoted = !isQuoted
		case !f.isCSV && b == '\\':
			i++
			value = append(value, line[i])
			if control := strings.IndexByte(controlLetters, line[i]); control >= 0 {
				value[len(value)-1] = controlBytes[control]
			}
		case !isQuoted && (b == f.delimiter || b == '\n'):
			if line[start:i] == f.null {
				value = nil
			}
			row = append(row, value)
			value, start = []byte{}, i+1
		default:
			value = append(value, b)
		}
	}
	return row
}

// With any options that are accepted, a row can be read back.
func FuzzCopy(f *testing.F) {
	for _, options := range []string{"", "csv header", `(format csv, quote '''', escape '#', null 'x', force_quote (a))`,
		"using delimiters '|' with null as '-'", "csv force quote * delimiter E'\\t'"} {
		f.Add("t to stdout "+options, []byte("a\\N\t\n,\"'#|"), []byte("x"))
		f.Add("(select (1)) to stdout "+options, []byte(`\N`), []byte{})
	}
	f.Fuzz(func(t *testing.T, text string, first, second []byte) {
		tokens, _ := tokensOf(text)
		r := &reader{rest: tokens}
		_, format := r.copy()
		if r.err != nil || format.isBinary {
			return
		}
		// As in PostgreSQL, the text format cannot tell such a null from a value, and CSV cannot quote a line with a line's end.
		isAmbiguous := !format.isCSV && format.null != `\N` && (strings.Contains(format.null, `\`) ||
			string(first) == format.null || string(second) == format.null)
		if isAmbiguous || format.delimiter == 'N' || format.quote == '\n' || format.escape == '\n' || format.escape == format.delimiter {
			return
		}
		w, err := newCopier(format, textColumns("a", "b", "c"))
		if err != nil {
			return
		}
		row := [][]byte{append([]byte{}, first...), nil, append([]byte{}, second...)}
		w.appendRow(row)
		if got := readLine(format, string(w.message.Data)); !reflect.DeepEqual(got, row) {
			t.Errorf("%q is read as %q, want %q", w.message.Data, got, row)
		}
	})
}
