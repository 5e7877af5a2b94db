package json

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// TestRunAgrees decodes reference events with and without run, varying corruption, spaces, order
// and values. Rows, errors and the state after a bad record must be the same.
func TestRunAgrees(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	rng := rand.New(rand.NewPCG(7, 8))
	for _, kind := range []schema.Kind{schema.String, schema.UUID} {
		s := eventSchema(kind)
		s.Columns[3].Nullable, s.Columns[8].Nullable, s.Columns[10].Nullable = true, true, true
		quick, err := New(decode.Options{Schema: s, TimestampUnit: decode.Microseconds})
		if err != nil {
			t.Fatal(err)
		}
		careful, err := New(quick.Options)
		if err != nil {
			t.Fatal(err)
		}
		careful.noFastPath = true
		a, b := batch.NewBuilder(s.Columns, 64), batch.NewBuilder(s.Columns, 64)
		good := 0
		for i, event := range eventRecords(20_000) {
			event = vary(rng, event)
			if i%64 == 0 {
				a.Reset()
				b.Reset()
			}
			_, errA := decode.Decode(quick, &decode.Record{Value: event}, a)
			_, errB := decode.Decode(careful, &decode.Record{Value: event}, b)
			if fmt.Sprint(errA) != fmt.Sprint(errB) {
				t.Fatalf("%s: got %v, with care %v", event, errA, errB)
			}
			if errA == nil {
				good++
			}
			if i%64 == 63 && !reflect.DeepEqual(a.View(), b.View()) {
				t.Fatalf("%s: rows differ", event)
			}
		}
		if good < 5000 || good > 18_000 {
			t.Errorf("%d of 20,000 are good", good)
		}
	}
}

// vary changes a record in one of several ways, or leaves it unchanged.
func vary(rng *rand.Rand, event []byte) []byte {
	text := string(event)
	if rng.IntN(2) == 0 { // the time as text
		times := []string{"2026-02-28T23:59:59", "0001-01-01t00:00:00", "9999-12-31 23:59:59", "2026-02-29T00:00:00"}
		zones := []string{"Z", "+01:00", "-01:00", "", `\u005a`, "Z "}
		at := times[rng.IntN(2)*rng.IntN(4)] + ".123456000789"[:rng.IntN(2)*rng.IntN(14)] + zones[rng.IntN(2)*rng.IntN(6)]
		text = strings.Replace(text, `"event_time":`, `"event_time":"`+at+`","x":`, 1)
		event = []byte(text)
	}
	switch rng.IntN(8) {
	case 0: // a byte becomes another
		event[rng.IntN(len(event))] = []byte("\"\\,:{}0 9.eE-xtn\x00\x1f\x80\xc3\xff")[rng.IntN(21)]
		return event
	case 1: // the end is missing
		return event[:rng.IntN(len(event))]
	case 2: // as Python writes it
		return []byte(strings.NewReplacer(`":`, `": `, `,"`, `, "`).Replace(text))
	case 3: // another order
		pairs := strings.Split(strings.Trim(text, "{}"), `,"`)
		for i := range pairs {
			pairs[i] = `"` + strings.TrimPrefix(pairs[i], `"`)
		}
		rng.Shuffle(len(pairs), func(i, j int) { pairs[i], pairs[j] = pairs[j], pairs[i] })
		return []byte("{" + strings.Join(pairs, ",") + "}")
	case 4: // fields that are null, repeated or unknown
		return []byte(text[:len(text)-1] + []string{`,"ok":null}`, `,"user_id":null}`, `,"tenant":5}`, `,"x":[{"ok":1}]}`, `,"value":1e3 }`,
			"\n}", `,}`}[rng.IntN(7)])
	case 5: // text that is not plain
		return []byte(strings.Replace(text, "https://", []string{"\u00e4\u20ac\U0001F600", `\u00e4\n`, `\"`, "\xc3", `\ud800`, "\x7f",
			"\x01", ""}[rng.IntN(8)], 1))
	case 6: // numbers of every length
		digits := "1234567890123456789012"[:1+rng.IntN(22)]
		name := []string{`"event_id":`, `"value":`, `"tenant":`, `"event_time":`}[rng.IntN(4)]
		return []byte(strings.Replace(text, name, name+[]string{"-", "", "0", "0.", "-0.00"}[rng.IntN(5)]+digits+[]string{"", ".5", "e2",
			".", "E", "."}[rng.IntN(6)]+`,"y":`, 1))
	}
	return event
}
