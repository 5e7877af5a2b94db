package read

import (
	"bytes"
	"errors"
	"testing"

	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Merges, filters, paths and aggregates overwrite a batch with the next one.
func TestFormatsDoNotRetainBatches(t *testing.T) {
	columns := decodetest.Table("id int64; word string null").Columns
	for format := range contentTypes {
		var files [2]bytes.Buffer
		for reuse := range files {
			out, err := (&Reader{}).newRowWriter(format, columns, &files[reuse])
			rows := batch.NewBuilder(columns, 8)
			for i, words := range [][]string{{"", "a", "bb"}, {"ccc", "", "d"}} {
				if reuse == 0 {
					rows = batch.NewBuilder(columns, 8)
				}
				rows.Reset()
				for _, word := range words {
					rows.Columns[0].AppendInt(int64(i))
					rows.Columns[1].AppendValue(schema.Value{Null: word == "", Bytes: []byte(word)})
				}
				err = errors.Join(err, out.Write(new(rows.View())))
			}
			if err = errors.Join(err, out.Close()); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(files[0].Bytes(), files[1].Bytes()) {
			t.Errorf("%s: a reused batch changed the rows before it", format)
		}
	}
}
