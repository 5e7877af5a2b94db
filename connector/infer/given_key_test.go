package infer

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"nyala/ingest"
	"nyala/store/batch"
)

// rowsByKey returns the values of a column that remain after a sample has passed through a proposal.
func rowsByKey(t *testing.T, sections string, s *ingest.Sample, column string) map[string]string {
	t.Helper()
	v, err := settingsOf(sections)
	if err != nil {
		t.Fatal(err)
	}
	trial, err := ingest.Try(t.Context(), v, nil, s.Records, nil)
	if err != nil || trial.Refused != nil {
		t.Fatalf("got %v, %v for\n%s", trial, err, sections)
	}
	text := func(i, row int) string {
		return string(v.Schema.Columns[i].AppendText(nil, trial.Rows.Columns[i].Value(row)))
	}
	rows := map[string]string{}
	for row, op := range trial.Ops {
		key := ""
		for _, i := range v.Schema.Key {
			key += text(i, row)
		}
		if op == batch.Delete {
			delete(rows, key)
		} else {
			rows[key] = text(v.Schema.Position(column), row)
		}
	}
	return rows
}

func TestFollowingTheHintsGivesOneRowForEachKey(t *testing.T) {
	const first, second = `{"order_id":1,"version":1,"status":"new"}`, `{"order_id":1,"version":2,"status":"paid"}`
	const other = `{"order_id":2,"version":1,"status":"new"}`
	for _, s := range []*ingest.Sample{sampleOf(first, other, second), sampleOf("1 => "+first, "3 => "+other, "1 => "+second, "3 => ")} {
		plain, _, err := Propose(t.Context(), s, nil, nil)
		hint := regexp.MustCompile(`--key (\w+)`).FindStringSubmatch(plain)
		if err != nil || hint == nil || strings.Contains(plain, "version_column") {
			t.Fatalf("got %v\n%s\nwant a key, and no version that the offset would make idle", err, plain)
		}
		keyed, _, err := Propose(t.Context(), s, nil, hint[1:])
		if err != nil || !strings.Contains(keyed, "# version_column: version") {
			t.Fatalf("got %v\n%s", err, keyed)
		}
		for _, sections := range []string{keyed, strings.Replace(keyed, "# version_column:", "version_column:", 1)} {
			if rows := rowsByKey(t, sections, s, "status"); rows["1"] != "paid" || len(rows) != 5-len(s.Records) {
				t.Errorf("got %v from\n%s", rows, sections)
			}
		}
	}
}

func TestGivenKeyMustFitTheTopic(t *testing.T) {
	s := sampleOf(`{"meter":7,"site":{"name":"a"},"kw":0.5}`, `{"meter":7,"site":{"name":"a"},"kw":1}`)
	s.Records[1].Partition = 1
	got, _, err := Propose(t.Context(), s, nil, []string{"site.name", "meter"})
	for _, want := range []string{"primary_key: [site_name, meter]", "{name: meter, type: int64}", "are in several partitions"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %v\n%s\nwant %s", err, got, want)
		}
	}
	for key, want := range map[string]string{"metre": "want one of meter, site_name, kw", "kw": "of type float64", "meter,meter": "twice"} {
		_, _, err := Propose(t.Context(), s, nil, strings.Split(key, ","))
		if !errors.Is(err, ErrKey) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", key, err, want)
		}
	}
	if _, _, err := Propose(t.Context(), sampleOf(maxwellRow("")), nil, []string{"id"}); !errors.Is(err, ErrKey) {
		t.Errorf("got %v for change events", err)
	}
}
