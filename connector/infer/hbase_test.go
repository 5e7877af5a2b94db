package infer

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/internal/ingest/translate/hbase"
)

func hbasePut(table, row, qualifier, value string) string {
	text := func(b []byte, s string) []byte { return append(binary.AppendVarint(b, int64(len(s))), s...) }
	return string(text(text(text(text(append(binary.AppendVarint(text(nil, row), noon), 0), value), qualifier), "cf"), table))
}

func TestHBaseCellsBecomeColumns(t *testing.T) {
	const zero = "\x00\x00\x00\x00\x00\x00\x00\x00"
	var records []string
	for qualifier, values := range map[string][]string{
		"url": {"/a", ""}, "hits": {zero, zero[1:] + "\x07", "looks ok"}, "price": {zero, zero, "\x40\x29" + zero[2:]},
		"flag": {"\xff"}, "blob": {"\x00\x01", "text"}, "a.b": {"12"},
	} {
		for _, value := range values {
			records = append(records, hbasePut("ns:visits", "r1", qualifier, value))
		}
	}
	for other, wants := range map[string][]string{
		hbasePut("ns:visits", "r2", "url", "/b"): {
			"It accepts 13 of the last 13", "{name: row_key, type: string}", "format: hbase", "ns:visits", "cell_versions: cell_versions",
			"cf_url, type: string", "cf_hits, type: int64", "cf_price, type: float64", "cf_flag, type: bool", "cf_blob, type: binary",
			"cf_a_b, type: string"},
		hbasePut("ns:visits", "\x01salted", "url", "/b"): {"{name: row_key, type: binary}"},
		hbasePut("users", "r1", "name", "Ann"):           {"has the HBase tables ns:visits, users, and all but ns:visits"},
	} {
		got, _, err := Propose(t.Context(), sampleOf(append(records, other)...), nil, nil)
		for _, want := range wants {
			if err != nil || !strings.Contains(got, want) || strings.Contains(got, "cf_name") {
				t.Errorf("got %v and\n%s\nwant %s", err, got, want)
			}
		}
	}
}

func long(n int64) string { return string(binary.BigEndian.AppendUint64(nil, uint64(n))) }

// wantProposal infers from the records of 40 events, a minute apart. All must be accepted.
func wantProposal(t *testing.T, event func(n, millis int64) []string, wants ...string) {
	t.Helper()
	var records []string
	for n := range int64(40) {
		records = append(records, event(n, noon-n*60_001)...)
	}
	got, _, err := Propose(t.Context(), sampleOf(records...), nil, nil)
	for _, want := range append(wants, fmt.Sprintf("accepts %d of", len(records))) {
		if text, absent := strings.CutPrefix(want, "not "); err != nil || strings.Contains(got, text) == absent {
			t.Errorf("got %v and\n%s\nwant %s", err, got, want)
			return
		}
	}
}

func TestRowKeysAreSplitWhereTheSampleShowsIt(t *testing.T) {
	for wants, key := range map[string]func(n, at int64) string{
		"[row_key_1, row_key_time, salt]; row_key_1, type: int64; reversed: true; warning: column salt; " +
			"range: {column: row_key_time; [row_key_1], buckets: 4": func(n, at int64) string {
			return string(rune(n%4)) + long(n) + long(math.MaxInt64-at)
		},
		`{salt: computed, until: "-"}; {column: row_key_1, until: "|"}; length: 19; [row_key_1, row_key_time]`: func(n, at int64) string {
			user := fmt.Sprint("u", n*n)
			return fmt.Sprint(hbase.HashCode(0, []byte(user))%12, "-", user, "|", math.MaxInt64-at)
		},
		"row_key_1, type: string; {column: row_key_1}": func(n, at int64) string { return fmt.Sprint("user", n) + long(at) },
		"row_key_1, length: 8; warning: column row_key_1 keeps bytes; " +
			"length: 4, unit: s; row_key_3, type: string": func(n, at int64) string {
			return long(-n) + long(at / 1000)[4:] + fmt.Sprint("e", n)
		},
		"pattern: yyyyMMdd}; read as UTC; [row_key_time, row_key_2]": func(n, at int64) string {
			return fmt.Sprint(time.UnixMilli(at).UTC().Format("20060102"), "_", n)
		},
		"[row_key], buckets: 8; not range:; not warning": func(n, _ int64) string { return fmt.Sprint(n%4, "-key-", 1_700_000_000+n) },
		"warning: column row_key keeps bytes":            func(n, _ int64) string { return long(n) },
	} {
		event := func(n, at int64) []string { return []string{hbasePut("t", key(n, at), "url", "/")} }
		wantProposal(t, event, strings.Split(wants, "; ")...)
	}
}

func TestCellsWithoutAClearTypeKeepTheirBytes(t *testing.T) {
	wantProposal(t, func(n, at int64) (records []string) {
		for qualifier, v := range map[string]string{"zero": long(0), "empty": "", "seenAt": long(at), "id": long(at), "doc": `{"a":1}`} {
			records = append(records, hbasePut("t", fmt.Sprint(n), qualifier, v))
		}
		return records
	}, "warning: the columns [cf_empty, cf_zero] keep their bytes", "At, type: timestamp", "cf_id, type: int64", "cf_doc, type: json")
}

func TestPhoenixIsRecognized(t *testing.T) {
	event := func(n, at int64) []string {
		key := fmt.Sprint("host", n, "\x00") + long(math.MaxInt64-at)
		key = string(rune(hbase.PhoenixSalt([]byte(key), 6))) + key
		return []string{hbasePut("t", key, "\x00\x00\x00\x00", "x"), hbasePut("t", key, "\x80\x0b", long(math.MinInt64+n)),
			hbasePut("t", key, "PRICE", "\xc1\x0d\x33")}
	}
	wantProposal(t, event, "encoding: phoenix", "{salt: phoenix, buckets: 6}", "{column: row_key_1}", "descending: true",
		"row_exists, type: bool", "0B, type: int64", "PRICE, type: binary")
	_, err := firstTable(t, sampleOf(event(0, noon)...), nil, configs.Connector{Format: configs.FormatHBase})
	if err == nil || !strings.Contains(err.Error(), "needs hbase.encoding") {
		t.Errorf("got %v for a connector without the encoding", err)
	}
}

func TestQualifiersThatAreDataBecomeKeyColumns(t *testing.T) {
	profile := strings.Replace(hbasePut("t", "u1", "name", "Ann"), "cf", "pr", 1)
	wantProposal(t, func(n, at int64) []string {
		return []string{hbasePut("t", fmt.Sprint("u", n%2), long(math.MaxInt64-at), "click")}
	}, "qualifier_columns: [qualifier_time]", "{column: qualifier_time, unit: ms, reversed: true}", "value, type: string", "not evolve")
	follows := func(n int64) string { return hbasePut("t", fmt.Sprint("u", n%5), fmt.Sprint("friend", n), "y") }
	wantProposal(t, func(n, _ int64) []string { return []string{follows(n), follows(n + 40), profile} },
		"primary_key: [row_key, qualifier]", `the families ["pr"] are skipped`)
	wantProposal(t, func(n, _ int64) []string { return []string{follows(n), profile, profile} },
		"pr_name", `the families ["cf"] are skipped`, "not evolve")
}

func FuzzAnyRowKeysAreAccepted(f *testing.F) {
	f.Add("\x01a|", "|b", true)
	f.Add("7-", "\x00", false)
	f.Fuzz(func(t *testing.T, head, tail string, phoenix bool) {
		if len(head+tail) > 40 {
			return
		}
		wantProposal(t, func(n, at int64) []string {
			key := head[min(int(n%2), len(head)):] + long(math.MaxInt64-at) + tail
			return []string{hbasePut("t", key, map[bool]string{true: "_0"}[phoenix], "x")}
		})
	})
}
