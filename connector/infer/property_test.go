package infer

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// stream draws JSON records. Each field has a usual kind of value, from which it drifts.
type stream struct {
	*rand.Rand
	drift  float64        // the chance that a value has any kind
	usual  map[string]int // by path
	serial int            // makes each leaf unique
	leaves []string       // of the current record, as a table prints them
}

var fieldNames = []string{"id", "created_at", "x", "X", "null", "a.b", "a_b", "温度", "", "/p", "a[0]", "a[]", "$", "1234", "rescued",
	"kafka_offset", "events", "data", "batch", "seconds", "a b\n"}

const (
	scalarKinds = 9
	kinds       = scalarKinds + 4
)

func (s *stream) value(path string, depth int) string {
	if _, ok := s.usual[path]; !ok {
		s.usual[path] = s.IntN(kinds)
	}
	kind := s.usual[path]
	if s.Float64() < s.drift {
		kind = s.IntN(kinds)
	}
	if kind < scalarKinds || depth > 3 {
		return s.scalar(kind % scalarKinds)
	}
	switch kind - scalarKinds {
	case 0:
		return s.object(path, depth)
	case 1:
		text, _ := json.Marshal(s.object(path, depth))
		return string(text)
	case 2:
		return s.array(func() string { return s.object(path+"[]", depth) })
	}
	return s.array(func() string { return s.value(path+"[]", depth+1) })
}

func (s *stream) scalar(kind int) string {
	s.serial++
	at := time.UnixMilli(noon).Add(time.Duration(s.serial) * time.Second).UTC()
	leaf := [scalarKinds]string{fmt.Sprint(700_000 + s.serial), fmt.Sprint(s.serial, ".25"), fmt.Sprint("text-", s.serial, "-"),
		at.Format(time.RFC3339), at.AddDate(-50, 0, 0).Format(time.RFC3339), fmt.Sprintf("6f1c2d3e-0000-4000-8000-%012d", s.serial),
		"true", "", "null"}[kind]
	if leaf != "null" {
		s.leaves = append(s.leaves, leaf)
	}
	if json.Valid([]byte(leaf)) {
		return leaf
	}
	return `"` + leaf + `"`
}

func (s *stream) array(element func() string) string {
	elements := make([]string, s.IntN(3))
	for i := range elements {
		elements[i] = element()
	}
	return "[" + strings.Join(elements, ",") + "]"
}

func (s *stream) object(path string, depth int) string {
	var members []string
	for _, name := range fieldNames {
		presence := path + "?" + name
		if _, ok := s.usual[presence]; !ok {
			s.usual[presence] = s.IntN(4 + 3*depth)
		}
		if present := s.usual[presence] == 0; present && s.Float64() > s.drift || s.Float64() < s.drift/10 {
			members = append(members, fmt.Sprintf("%q:%s", name, s.value(path+"."+name, depth+1)))
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

// record returns an event inside a number of envelopes.
func (s *stream) record(envelopes int) string {
	if envelopes == 0 {
		return s.object("", 0)
	}
	drifting := func(usual func() string) string {
		if s.Float64() < s.drift/4 {
			return s.value("stray", 2)
		}
		return usual()
	}
	text := `{"records":` + drifting(func() string {
		return s.array(func() string { return drifting(func() string { return s.record(envelopes - 1) }) })
	})
	if s.Float64() < s.drift/2 {
		text = strings.Replace(text, "records", "other", 1)
	}
	if s.IntN(2) == 0 {
		text += `,"resource":` + s.value(fmt.Sprint("level", envelopes), 1)
	}
	return text + "}"
}

// key returns distinct keys, some of which are equal as JSON or as numbers.
func key(n int) string {
	return fmt.Sprintf([]string{"%d", `"%d"`, "0%d", `{"id":%d}`, `{"id":"%d"}`}[n%5], n/5)
}

var streams = flag.Uint64("streams", 50, "how many streams TestNoLeafIsLost draws")

// TestNoLeafIsLost infers from a prefix of a stream, and converts all its records as a connector
// does, with schema evolution.
func TestNoLeafIsLost(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const records = 12
	for seed := range *streams {
		s := &stream{Rand: rand.New(rand.NewPCG(seed, 0)), drift: []float64{0.03, 0.3}[seed%2], usual: map[string]int{}}
		sample, envelopes, leaves := sampleOf(), max(s.IntN(5)-2, 0), [][]string{}
		sample.Compacted = s.IntN(3) == 0
		for n := range records {
			r := sampleOf(key(n) + " => " + s.record(envelopes)).Records[0]
			r.Offset, leaves, s.leaves = int64(n), append(leaves, s.leaves), nil
			sample.Records = append(sample.Records, r)
		}
		all := sample.Records
		sample.Records = all[:1+s.IntN(records)]
		sections, _, err := Propose(t.Context(), sample, nil, nil)
		if err != nil && strings.Contains(err.Error(), "no field with a value") {
			continue
		} else if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		v, err := settingsOf(sections)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		keys := map[string]bool{}
		for n := range all {
			trial := &ingest.Trial{Needs: v.Schema}
			for err == nil && trial.Needs != nil {
				v.Schema = trial.Needs
				trial, err = ingest.Try(t.Context(), v, nil, all[n:n+1], nil)
			}
			if err == nil {
				err = checkRows(v.Schema, trial, leaves[n], keys)
			}
			if err != nil {
				t.Fatalf("seed %d: record %d: %v\n%s\n%s", seed, n, err, all[n].Value, sections)
			}
		}
	}
}

// checkRows checks that a record's rows have its leaves, and replace no row of the earlier keys.
func checkRows(table *schema.Schema, t *ingest.Trial, leaves []string, keys map[string]bool) error {
	var stored []byte
	for row := range t.Rows.Rows {
		var key []byte
		for _, i := range table.Key {
			key = schema.AppendKeyValue(key, table.Columns[i].Type, t.Rows.Columns[i].Value(row))
		}
		if keys[string(key)] || t.Ops[row] == batch.Delete {
			return fmt.Errorf("row %d replaces or deletes another", row)
		}
		keys[string(key)] = true
		for i := range table.Columns {
			stored = append(table.Columns[i].AppendJSON(stored, t.Rows.Columns[i].Value(row)), ' ')
		}
	}
	for _, leaf := range leaves {
		millis, _ := strconv.ParseFloat(leaf, 64) // a timestamp column takes them
		asTime := time.UnixMicro(int64(millis * 1000)).UTC().Format(time.RFC3339Nano)
		if !strings.Contains(string(stored), leaf) && !strings.Contains(string(stored), asTime) {
			return fmt.Errorf("%s is not in the rows %s; dead letters: %q", leaf, stored, t.Refused)
		}
	}
	return nil
}
