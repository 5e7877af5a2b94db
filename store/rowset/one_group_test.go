package rowset

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// checkOneGroup writes rows with a spill, and checks the file with both readers.
func checkOneGroup(t *testing.T, s *schema.Schema, rows *Rows, o Options) []byte {
	t.Helper()
	fsys := vfs.NewMem()
	o.Spill = must(fsys.Create("spill"))
	file := writePortable(t, fsys, s, rows, o)

	checkPortable(t, file)
	checkFile(t, fsys, s, rows)
	if !o.Int96 {
		checkWithParquetGo(t, fsys, "x", s, rows)
	}

	// Spark takes this for the midpoint, which must be in the first split of even an empty file.
	groups := footerOf(file).RowGroups
	if midpoint := groups[0].FileOffset + groups[0].TotalCompressedSize/2; len(groups) != 1 || midpoint != int64(len(parquetMagic)) {
		t.Errorf("got %d row groups, and the midpoint %d", len(groups), midpoint)
	}
	return file
}

func TestFileWithASpillHasOneRowGroup(t *testing.T) {
	for i, o := range []Options{{}, {GroupRows: 100}, {GroupRows: 7, Snappy: true}, {GroupRows: 170, Int96: true, FixedDecimals: true}} {
		s := everyType()
		checkOneGroup(t, s, modelRows(t, seeded(uint64(i)), s, 300), o)
	}
}

func TestDictionaryServesAllPartsOfARowGroup(t *testing.T) {
	for name, c := range map[string]struct {
		value     func(row int) string
		encodings int // with that of the levels
	}{
		"it gets new values": {func(row int) string { return fmt.Sprintf("%020d", row/100) }, 2},
		"it becomes full":    {func(row int) string { return fmt.Sprintf("%01000d", row/4) }, 3},
		"a part starts with a value that is too long": {func(row int) string {
			return strings.Repeat("x", 10+dictValueMax*int(oneIf(row == 1000)))
		}, 3},
	} {
		s, rows := valueRows(schema.Type{Kind: schema.String}, 6000, func(row int) schema.Value {
			return schema.Value{Bytes: []byte(c.value(row))}
		})
		chunks := footerOf(checkOneGroup(t, s, rows, Options{GroupRows: 1000})).RowGroups[0].Columns
		if got := chunks[len(chunks)-1].MetaData.Encoding; len(got) != c.encodings {
			t.Errorf("%s: got the encodings %v", name, got)
		}
	}
}

func TestFailedSpillFailsTheFile(t *testing.T) {
	broken := errors.New("the disk is broken")
	for _, op := range []vfs.Op{vfs.OpWrite, vfs.OpRead} {
		fsys, s := vfs.NewFaulty(vfs.NewMem(), vfs.Rule{Op: op, Path: "spill", Err: broken}), everyType()
		st := must(newFileStream(fsys, "x", s, Options{Portable: true, GroupRows: 10, Spill: must(fsys.Create("spill"))}))
		err := st.Append(rebatch(t, s, modelRows(t, seeded(1), s, 30), 1000).Batches[0], nil)
		if err == nil {
			_, err = st.Finish()
		}
		if !errors.Is(err, broken) {
			t.Errorf("%s: got %v", op, err)
		}
	}
}
