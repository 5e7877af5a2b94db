package csv

// The decoder, which finds a record's line, or the lines of a batch, and maps the values to
// columns.

import (
	"bytes"
	"cmp"
	"fmt"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/internal/csvline"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Decoder decodes CSV records.
type Decoder struct {
	decode.Row
	separator  byte
	plain      *layout // for records without a header
	header     *layout // for the latest header; nil before the first one
	headerText string
	last       *layout // for the last decoded value; nil if it had none
	key        *layout // for a tombstone's key
	textKeys   *json.Decoder
	scratch    []byte // a value with its doubled quotes unescaped
}

// scratchMax bounds the memory that a decoder keeps between records.
const scratchMax = 256 << 10

const byteOrderMark = "\xef\xbb\xbf"

// New creates a decoder. The error lists everything that is wrong with the options.
func New(o decode.Options) (d *Decoder, err error) {
	d = &Decoder{separator: cmp.Or(o.CSV.Separator, ",")[0], key: &layout{}}
	if err := d.Init(o); err != nil {
		return nil, err
	}
	d.Wants = map[decode.Reason]string{decode.NoValue: "a line of CSV"}
	d.plain = settingsLayout(&o)
	for _, column := range d.KeyColumns() {
		d.key.columns = append(d.key.columns, []int{column})
		d.key.least++
	}
	d.KeyColumn = func(column int, key []byte) decode.Reason { return d.KeyColumnBy(d.textKeys, column, key) }
	d.textKeys, err = json.New(o)
	return d, err
}

// Value implements decode.Format.
func (d *Decoder) Value(data []byte) (batch.Op, decode.Reason) {
	row, reason := d.firstRow(data)
	if reason != "" {
		return 0, reason
	}
	return d.Options.Op, d.fill(d.last, row)
}

// firstRow finds the first line with values, and sets d.last to its layout.
func (d *Decoder) firstRow(data []byte) (csvline.Line, decode.Reason) {
	l, row, reason := d.findRow(data)
	d.last = l
	switch {
	case reason != "":
	case !l.known && len(d.plain.names) > 0:
		return row, d.reject(decode.BadSyntax, 0, "names that match no column",
			"the names of columns, or those in fields"+d.otherSeparator(data))
	case len(l.unknown) > 0 && d.Options.RefuseUnknownFields:
		return row, d.reject(decode.UnknownField, 0, fmt.Sprintf("an unknown field with a name of %d bytes", len(l.unknown[0].Name)),
			"only fields that a column takes")
	}
	return row, reason
}

// line finds the first line at or after a position that is not blank.
func (d *Decoder) line(data []byte, at int) (l csvline.Line, found bool) {
	l, found = csvline.From(data, at, d.separator)
	l.NoQuotes = d.Options.CSV.NoQuotes
	return l, found
}

// Key implements decode.Format. A key is read as in the JSON format, or as a line with the values
// of a composite primary key.
func (d *Decoder) Key(key []byte) decode.Reason {
	if d.key.least == 0 {
		return "" // add fills the primary key
	}
	row, found := d.line(key, 0)
	if !found || d.key.least < 2 || bytes.HasPrefix(bytes.TrimSpace(key), []byte("{")) {
		return d.KeyBy(d.textKeys, key)
	}
	if d.fill(d.key, row) != "" {
		return decode.BadKey
	}
	return ""
}

// Describe implements decode.Format.
func (d *Decoder) Describe(text []byte, at int) string {
	l := csvline.Line{Data: text, Separator: d.separator, Rest: min(at, len(text)), NoQuotes: d.Options.CSV.NoQuotes}
	l.Next()
	return fmt.Sprintf("a value of %d bytes", len(l.Text))
}

// Fields implements decode.FieldLister.
func (d *Decoder) Fields() []decode.Field {
	if d.last == nil {
		return nil
	}
	return d.last.unknown
}

func (d *Decoder) reject(reason decode.Reason, at int, got, want string) decode.Reason {
	d.Fault.Got = got
	return d.Stop(reason, -1, at, want)
}

// findRow finds the line with a record's values, and their names.
func (d *Decoder) findRow(data []byte) (*layout, csvline.Line, decode.Reason) {
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		return nil, csvline.Line{}, d.reject(decode.BadUTF8, 0, "text in UTF-16", "UTF-8: change the encoding")
	}

	first, found := d.line(data, len(data)-len(bytes.TrimPrefix(data, []byte(byteOrderMark))))
	if !found {
		return nil, first, decode.NoRow
	}
	isHeader, inOrder := d.plain.isHeader(first)
	if !isHeader && !d.Options.CSV.Header {
		return d.plain, first, ""
	}

	// The first line is or may be a header. That holds only for this record, so the row must follow
	// in it.
	end := first.End()
	second, found := d.line(data, end.Rest)
	switch {
	case end.Fault != "":
		return nil, first, d.checkShape(d.plain, end)
	case found:
		named, reason := d.headerLayout(first, end)
		return named, second, reason
	case isHeader && inOrder:
		return nil, first, decode.NoRow
	case isHeader:
		return nil, first, d.reject(decode.BadSyntax, 0, "a header without a row, whose order differs from the configured one",
			"this order in csv.names: a header does not apply to later records")
	case len(d.Options.CSV.Names) == 0:
		return nil, first, d.reject(decode.BadSyntax, 0, "one line",
			"a header and a row in each record; if each line of a file is a record, list its names in csv.names")
	}
	return d.plain, first, ""
}

// fill assigns the values of the record's last line to their columns.
func (d *Decoder) fill(l *layout, row csvline.Line) (reason decode.Reason) {
	start := row
	for row.Next() {
		if reason != "" || row.Values > len(l.columns) {
			continue
		}
		if l.columns[row.Values-1] == nil && !l.dropped[row.Values-1] {
			d.Unmapped()
		}
		for _, column := range l.columns[row.Values-1] {
			if reason = d.Took(column, row.At, d.cell(column, &row.Cell)); reason == "" {
				continue
			} else if !d.Misfit(reason, column) {
				break
			}
			reason = ""
		}
	}
	if reason == "" && l != d.key && d.Rescuing() {
		reason = d.rescue(l, start)
	}
	if cap(d.scratch) > scratchMax {
		d.scratch = nil
	}
	return cmp.Or(d.checkShape(l, row), reason) // a wrong shape explains wrong values, so it takes precedence
}

// checkShape rejects a fully read line that does not fit the layout or is not the last one.
func (d *Decoder) checkShape(l *layout, end csvline.Line) decode.Reason {
	if end.Fault != "" {
		return d.reject(decode.BadSyntax, end.At, end.Fault, `quotes around an entire value, and "" for a quote within, or csv.quotes: false`+
			d.otherSeparator(end.Data))
	}
	if more, found := csvline.From(end.Data, end.Rest, d.separator); found {
		return d.reject(decode.BadSyntax, more.Rest, "a second row",
			`one row per record: send each line separately, or set csv.header if the first has names, or rows: "." to read all`)
	}
	if end.Values < l.least || end.Filled > len(l.columns) {
		return d.reject(decode.BadSyntax, 0, fmt.Sprintf("a line whose number of values is %d", end.Values),
			fmt.Sprintf("%d%s",
				len(l.columns), cmp.Or(d.otherSeparator(end.Data), "; csv.names lists the values of records without a header")))
	}
	return ""
}

// otherSeparator suggests a common separator that occurs in the record more often than the
// configured one.
func (d *Decoder) otherSeparator(data []byte) string {
	for _, other := range []string{",", ";", "\t", "|"} {
		if bytes.Count(data, []byte(other)) > bytes.Count(data, []byte{d.separator}) {
			return fmt.Sprintf("; set csv.separator to %q if that separates the values", other)
		}
	}
	return ""
}

// cell appends a value. It appends nothing for null.
func (d *Decoder) cell(column int, c *csvline.Cell) decode.Reason {
	text := c.Content(&d.scratch)
	to := &d.Options.Schema.Columns[column]
	kind := to.Type.Kind
	if kind != schema.String {
		text = bytes.Trim(text, " \t")
	}
	switch {
	case !c.Quoted && len(text) > 0 && string(text) == d.Options.CSV.NullText,
		len(text) == 0 && kind != schema.String && kind != schema.Binary,
		len(text) == 0 && !c.Quoted && d.Options.CSV.NullText == "" && (to.Nullable || to.Default != nil):
		d.Null(column)
		return ""
	case kind == schema.JSON:
		return d.BareText(column, text)
	}
	return d.String(column, text)
}

// SplitArrays implements decode.ArraySplitter.
func (d *Decoder) SplitArrays(data []byte, to *decode.Batches) decode.Reason {
	row, reason := d.firstRow(data)
	for found := true; found && reason == ""; {
		end := row.End()
		if end.Fault != "" {
			return d.checkShape(d.last, end)
		}
		reason = to.Add(1, decode.Element{Bytes: data[row.Rest:end.Rest], At: row.Rest})
		row, found = d.line(data, end.Rest)
	}
	return reason
}

// ReadElement implements decode.ArraySplitter.
func (d *Decoder) ReadElement(e *decode.Element) (batch.Op, decode.Reason) {
	row, _ := d.line(e.Bytes, 0)
	return d.Options.Op, d.fill(d.last, row)
}
