package yamldoc

import "testing"

func TestNearest(t *testing.T) {
	columns := []string{"tenant", "event_time", "event_id", "url"}
	types := []string{"bool", "int8", "int16", "int32", "int64", "float64", "string", "timestamp", "date"}
	cluster := []string{"name", "replicas", "repair_after", "repair_rate", "nodes"}
	for _, c := range []struct {
		written string
		known   []string
		want    string
	}{
		{"event_tim", columns, "event_time"},
		{"eventTime", columns, "event_time"},
		{"EVENT-ID", columns, "event_id"},
		{"evnet_id", columns, "event_id"},
		{"tenent", columns, "tenant"},
		{"uri", columns, "url"},
		{"colour", columns, ""},
		{"", columns, ""},
		{"x", columns, ""},
		{"varchar", types, "string"},
		{"int23", types, "int32"},
		{"Timestmap", types, "timestamp"},
		{"geometry", types, ""},
		{"bootstrap.servers", []string{"brokers", "tls", "sasl"}, "brokers"},
		{"replication-factor", cluster, ""},
		{"replication_factor", cluster, "replicas"},
		{"a", nil, ""},
	} {
		if got := Nearest(c.written, c.known); got != c.want {
			t.Errorf("%q among %v: got %q, want %q", c.written, c.known, got, c.want)
		}
	}
}

func TestDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{{"", "", 0}, {"abc", "abc", 0}, {"abc", "acb", 1}, {"abc", "ab", 1}, {"abc", "abcd", 1}, {"abc", "axc", 1}, {"ab", "ba", 1},
		{"abcd", "badc", 2}, {"kitten", "sitting", 3}, {"", "abcdefghijkl", 10}} {
		if got := distance([]rune(c.a), []rune(c.b), 10); got != c.want {
			t.Errorf("%q to %q: got %d, want %d", c.a, c.b, got, c.want)
		}
		if got := distance([]rune(c.b), []rune(c.a), 10); got != c.want {
			t.Errorf("%q to %q: got %d, want %d", c.b, c.a, got, c.want)
		}
	}
}

func TestSuggestOrList(t *testing.T) {
	many := make([]string, maxListed+3)
	for i := range many {
		many[i] = string(rune('a' + i))
	}
	for _, c := range []struct {
		written string
		known   []string
		want    string
	}{
		{"event", []string{"events"}, `did you mean "events"?`},
		{"other", []string{"events"}, `the only one is "events"`},
		{"other", []string{"a1", "b2", "c3"}, "the tables are a1, b2 and c3"},
		{"other", nil, ""},
		{"other", many, "the tables are a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p and 3 more"},
	} {
		if got := SuggestOrList(c.written, "the tables", c.known); got != c.want {
			t.Errorf("%q: got %q, want %q", c.written, got, c.want)
		}
	}
}
