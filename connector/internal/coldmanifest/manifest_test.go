package coldmanifest

import (
	"bytes"
	"testing"

	"nyala/store"
	"nyala/store/schema"
)

func TestParseRejectsAChangedManifest(t *testing.T) {
	m := Manifest{Table: "events", Schema: schema.Gaps().Text()}
	m.RowSets = []store.StoredRowSet{{Rows: 70, Dead: []byte{1, 2, 62, 1}}}
	content, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	got, _, err := parse(content)
	if err != nil {
		t.Fatal(err)
	}

	// The rows 1, 2 and 65 are dead.
	mask, err := got.RowSets[0].Mask()
	if err != nil {
		t.Fatal(err)
	}
	selection := []uint64{1<<64 - 1}
	mask(2, selection)
	if want := uint64(1<<63 - 2); selection[0] != want {
		t.Errorf("got %b, want %b", selection[0], want)
	}

	for old, changed := range map[string]string{`"rows":70`: `"rows":71`, `{"version":1,"sha`: `{"version":2,"sha`} {
		if _, _, err := parse(bytes.Replace(content, []byte(old), []byte(changed), 1)); err == nil {
			t.Errorf("it accepts %s", changed)
		}
	}
	if _, err := new(store.StoredRowSet{Rows: 3, Dead: []byte{2, 2}}).Mask(); err == nil {
		t.Error("it accepts dead rows after the last row")
	}
}
