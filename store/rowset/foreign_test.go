//go:build external

package rowset

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/test/nested"
)

// TestForeignReaders reads files of every type with pyarrow and DuckDB, and compares each value
// with the model. It needs python3, and the network on its first run: go test -tags external -run
// ForeignReaders ./store/rowset
func TestForeignReaders(t *testing.T) {
	dir := t.TempDir()
	s := everyType()
	for name, n := range map[string]int{"one": 1, "few": 9, "some": 700, "many": 25_000} {
		rows := modelRows(t, seeded(uint64(n)), s, n)
		for i, f := range formats {
			base := filepath.Join(dir, fmt.Sprint(name, i))
			write(t, vfs.OS(), base, s, rows, Options{GroupRows: 9000, Format: f})
			model(t, base+".json", s, rows)
		}
	}
	events := eventRows(t, 60_000, 2000)
	write(t, vfs.OS(), filepath.Join(dir, "events"), eventSchema(), events, Options{})
	model(t, filepath.Join(dir, "events.json"), eventSchema(), events)
	stream(t, filepath.Join(dir, "export"), s, modelRows(t, seeded(77), s, 5000))
	ls, long := longRows(t)
	write(t, vfs.OS(), filepath.Join(dir, "long"), ls, long, Options{})
	model(t, filepath.Join(dir, "long.json"), ls, long)

	nestedFiles(t, dir)

	out, err := check(t, dir)
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}

	other := t.TempDir() // a model that differs in one row must be detected
	rows := modelRows(t, seeded(9), s, 9)
	write(t, vfs.OS(), filepath.Join(other, "few"), s, rows, Options{})
	rows.Refs[3] = rows.Refs[4]
	model(t, filepath.Join(other, "few.json"), s, rows)
	if out, err := check(t, other); err == nil || !bytes.Contains(out, []byte(" row 3: got ")) {
		t.Fatalf("a wrong row is not seen: %v\n%s", err, out)
	}
}

// nestedFiles writes random nested columns as a DiskRowSet, as an export, and as they are served
// after their fields have changed.
func nestedFiles(t *testing.T, dir string) {
	for seed, n := range []int{1, 40, 20_000} {
		r, base := seeded(uint64(seed)), filepath.Join(dir, fmt.Sprint("nested", seed))
		columns := make([]schema.Column, []int{20, 40, 4}[seed])
		for i := range columns {
			columns[i] = nested.Column(r, 1+i%6)
			columns[i].Nullable = i%3 > 0
		}
		s := tableOf(columns...)
		rows := modelRows(t, r, s, n)
		write(t, vfs.OS(), base, s, rows, Options{GroupRows: 15_000, Format: formats[seed]})
		model(t, base+".json", s, rows)
		stream(t, base+"_export", s, rows)

		next := s.Next()
		for f := range schema.Walk(next.Columns) {
			to := *f
			if f.Name == "f0" {
				to.Name = "renamed"
				next.AlterField(f, to)
			}
		}
		added := schema.ListOf(leafColumn("", schema.JSON))
		added.Name, added.Default, added.Since = "added", &schema.Value{}, next.Version
		columns, _ = schema.Numbered([]schema.Column{added}, next.LastID())
		next.Columns = append(next.Columns, columns...)
		set := open(t, vfs.OS(), base)
		served, err := new(Encoder).RowSet(set, next)
		pages := make([]byte, set.PagesEnd())
		err = errors.Join(err, set.ReadPages(pages, 0), set.Close())
		if err = errors.Join(err, os.WriteFile(base+"_served"+ParquetSuffix, append(pages, served.Tail...), 0o600)); err != nil {
			t.Fatal(err)
		}
		for i, b := range rows.Batches {
			rows.Batches[i] = Fill(b, next.Columns)
		}
		model(t, base+"_served.json", JSONAsString(next), rows)
	}
}

func check(t *testing.T, dir string) ([]byte, error) {
	return exec.Command(python(t), filepath.Join("testdata", "foreign", "check.py"), dir).CombinedOutput()
}

// stream writes an export, which has other encodings and a higher compression level.
func stream(t *testing.T, base string, s *schema.Schema, rows *Rows) {
	st, err := newFileStream(vfs.OS(), base+ParquetSuffix, s, Options{Level: Default, GroupRows: 2000, Int32Decimals: true, Portable: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range rebatch(t, s, rows, 900).Batches {
		if err := st.Append(b, nil); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := st.Finish(); err != nil {
		t.Fatal(err)
	}
	model(t, base+".json", s, rows)
}

// longRows has empty texts and texts of 1 MiB, alone and among others, and a column of nulls.
func longRows(t *testing.T) (*schema.Schema, *Rows) {
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}, Columns: []schema.Column{
		{ID: 5, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		{ID: 2, Name: "text", Type: schema.Type{Kind: schema.String}},
		{ID: 9, Name: "blob", Type: schema.Type{Kind: schema.Binary}, Nullable: true},
		{ID: 12, Name: "nothing", Type: schema.Type{Kind: schema.JSON}, Nullable: true}}}
	b := batch.NewBuilder(s.Columns, 100)
	for i := range 100 {
		b.Columns[0].AppendInt(int64(i))
		size := []int{0, 1, 1 << 20, 30}[i%4] * min(i/50, 1)
		b.Columns[1].AppendBytes(bytes.Repeat([]byte("ä"), size/2))
		b.Columns[2].AppendBytes(bytes.Repeat([]byte{0xff}, size))
		b.Columns[3].AppendNull()
	}
	v := b.View()
	rows := &Rows{Batches: []*batch.Batch{&v}, Births: [][]int64{{1}}}
	rows.Refs = sortRefs(s, rows.Batches)
	return s, rows
}

type modelColumn struct {
	ID        schema.ColumnID `json:"id"`
	Name      string          `json:"name"`
	Kind      string          `json:"kind"`
	Precision uint8           `json:"precision"`
	Scale     uint8           `json:"scale"`
	Nullable  bool            `json:"nullable"`
	Fields    []modelColumn   `json:"fields"`
}

func modelColumns(columns []schema.Column) (out []modelColumn) {
	for _, c := range columns {
		out = append(out, modelColumn{c.ID, c.Name, c.Type.Kind.String(), c.Type.Precision, c.Type.Scale, c.Nullable,
			modelColumns(c.Fields)})
	}
	return out
}

// model writes the rows as lossless text.
func model(t *testing.T, name string, s *schema.Schema, rows *Rows) {
	var out struct {
		Columns []modelColumn `json:"columns"`
		Rows    [][]any       `json:"rows"`
	}
	out.Columns = modelColumns(s.Columns)
	for _, ref := range rows.Refs {
		row := make([]any, len(s.Columns))
		for i := range s.Columns {
			row[i] = modelText(&s.Columns[i], rows.Batches[ref.Batch].Columns[i].Value(int(ref.Row)))
		}
		out.Rows = append(out.Rows, row)
	}
	data, err := json.Marshal(out)
	if err == nil {
		err = os.WriteFile(name, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// modelText returns a text, or for a nested value the list of its items.
func modelText(c *schema.Column, v schema.Value) any {
	t, text := c.Type, ""
	switch {
	case v.Null:
		return nil
	case t.Nested():
		items := []any{}
		c.EachItem(v.Bytes, func(f *schema.Column, item []byte) {
			items = append(items, modelText(f, schema.ItemValue(f.Type, item)))
		})
		return items
	case t.IsDecimal128():
		t.Scale = 0
		text = string(schema.AppendText(nil, t, v))
	case t.Integral():
		text = strconv.FormatInt(v.Int, 10)
	case v.Float != v.Float:
		text = "nan"
	case t.Kind == schema.Float32:
		text = fmt.Sprintf("%08x", math.Float32bits(float32(v.Float)))
	case t.Kind == schema.Float64:
		text = fmt.Sprintf("%016x", math.Float64bits(v.Float))
	default:
		text = hex.EncodeToString(v.Bytes)
	}
	return text
}

// python creates an environment with the readers once, and returns its interpreter.
func python(t *testing.T) string {
	requirements := filepath.Join("testdata", "foreign", "requirements.txt")
	want, err := os.ReadFile(requirements)
	if err != nil {
		t.Fatal(err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	env := filepath.Join(cache, "nyala", fmt.Sprintf("foreign-%x", sha256.Sum256(want))[:24])
	interpreter, done := filepath.Join(env, "bin", "python"), filepath.Join(env, "complete")
	if _, err := os.Stat(done); err == nil {
		return interpreter
	}
	for _, args := range [][]string{{"python3", "-m", "venv", "--clear", env}, {interpreter, "-m", "pip", "install", "--quiet",
		"-r", requirements}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	if err := os.WriteFile(done, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return interpreter
}
