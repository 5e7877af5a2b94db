package spill

import (
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func TestFileReturnsItsValuesAndRemembersDamage(t *testing.T) {
	fsys := vfs.NewMem()
	owner := disk.NewDirectory()
	f, err := Create(fsys, ".", owner, 7)
	if err != nil {
		t.Fatal(err)
	}
	rows := batch.NewBuilder([]schema.Column{{ID: 1, Type: schema.Type{Kind: schema.String}}}, 2)
	rows.Columns[0].AppendBytes([]byte("first"))
	rows.Columns[0].AppendBytes([]byte("second"))
	spilled, err := f.Add(new(rows.Columns[0].View()))
	if err != nil {
		t.Fatal(err)
	}
	if got := string(spilled.Value(1).Bytes); got != "second" || f.Err() != nil {
		t.Fatalf("got %q and %v, want the second value", got, f.Err())
	}

	if _, err := f.file.WriteAt([]byte("x"), 0); err != nil {
		t.Fatal(err)
	}
	spilled.Value(0)
	if f.Err() == nil {
		t.Error("a damaged value was read without an error")
	}

	f.Release()
	if used := owner.UsedNames(); len(used) > 0 || f.TryHold() {
		t.Errorf("after its last user, the file can be held, or is still in use: %v", used)
	}
}
