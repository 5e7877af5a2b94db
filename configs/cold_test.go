package configs

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

const coldNode = smallest + "\nnode: {destinations: [s3://lake, {to: s3://lake/cold, region: r}, /mnt/cold]}\n"

// coldTable returns a table whose range has these further keys.
func coldTable(kind, keys string) string {
	every := "1d"
	if kind == "int64" {
		every = "10"
	}
	return "tables: [{name: t, columns: [{name: c, type: " + kind + "}], primary_key: [c], " +
		"range: {column: c, every: " + every + keys + "}}]\n"
}

func TestColdIsReadPrintedAndStored(t *testing.T) {
	const day = 24 * time.Hour
	for keys, want := range map[string]Cold{
		"":             {},
		", cold: none": {None: true},
		", cold: {after: 7d, to: /mnt/cold//./a}":                      {After: 7 * day, To: "/mnt/cold/a", Grace: day},
		", cold: {after: 7d, to: S3a://lake//cold/}":                   {After: 7 * day, To: "s3://lake/cold", Grace: day},
		", retain: 2d, cold: {after: 1m, to: /mnt/cold/a/, grace: 1m}": {After: time.Minute, To: "/mnt/cold/a", Grace: time.Minute},
	} {
		for _, kind := range []string{"timestamp", "date"} {
			c, faults := testEnv{}.parse(t, "nyala.yaml", coldNode+coldTable(kind, keys))
			if faults != nil {
				t.Fatal(faults)
			}
			if got := c.Tables[0].Range.Cold; got != want {
				t.Errorf("%s: got %+v, want %+v", keys, got, want)
			}
			checkPrintsAgain(t, testEnv{}, "nyala.yaml", c)
			text := c.StoredDefinition()
			if stored, err := ParseStoredDefinition(text); err != nil || !reflect.DeepEqual(stored.Tables, c.Tables) {
				t.Errorf("%s: the stored definition is read differently: %v\n%s", keys, err, text)
			}
			if strings.Contains(text, "cold") != (keys != "") {
				t.Errorf("%s: got the stored definition\n%s", keys, text)
			}
		}
	}
}

func TestInvalidCold(t *testing.T) {
	for _, c := range []struct{ kind, keys, want string }{
		{"timestamp", "cold: 7d", "want a mapping such as {after: 7d, to: s3://lake/cold}, or none"},
		{"timestamp", "cold: [none]", "want a mapping such as"},
		{"timestamp", "cold: {to: s3://lake}", "such as after: 7d"},
		{"timestamp", "cold: {after: 7d}", "specify s3://BUCKET/PREFIX"},
		{"timestamp", "cold: {after: 59s, to: s3://lake}", "want at least 1m"},
		{"timestamp", "cold: {after: 1m, to: s3://lake, grace: 59s}", "want at least 1m"},
		{"timestamp", "cold: {after: 7d, to: cold}", "an absolute path"},
		{"timestamp", "cold: {after: 7d, to: ~/cold}", "an absolute path"},
		{"timestamp", "cold: {after: 7d, to: $HOME/cold}", "an absolute path"},
		{"timestamp", "cold: {after: 7d, to: /mnt/cold/../etc}", "a path without .."},
		{"timestamp", "cold: {after: 7d, to: gs://lake}", "the scheme gs"},
		{"timestamp", "cold: {after: 7d, to: s3://lakes}", "add s3://lakes to that list"},
		{"timestamp", "retain: 7d, cold: {after: 7d, to: s3://lake}", "has no effect: retain drops a range 7d after its end"},
		{"date", "retain: 7d, cold: {after: 7d, to: s3://lake}", "has no effect"},
		{"int64", "cold: none", "want a timestamp or a date"},
	} {
		_, faults := testEnv{}.parse(t, "nyala.yaml", coldNode+coldTable(c.kind, ", "+c.keys))
		if len(faults) != 1 || !strings.Contains(faults.Error(), c.want) || faults[0].Line != 3 {
			t.Errorf("%s: got %v, want one error with %q", c.keys, faults, c.want)
		}
	}
}

// A new node.destinations replaces its default, so the hint must keep the exports and backups working.
func TestHintAddsTheColdDestination(t *testing.T) {
	file := smallest + "\n" + coldTable("date", ", cold: {after: 7d, to: s3://lake/cold}") +
		"exports: [{table: t, to: s3://lake, region: r}]\nbackups: [{to: /mnt/backups}]\n"
	const node = "node: {destinations: [{to: s3://lake/cold}, {to: s3://lake, region: r}, {to: /mnt/backups}]}"
	if _, faults := (testEnv{}).parse(t, "nyala.yaml", file); len(faults) != 1 || !strings.Contains(faults[0].Hint, node) {
		t.Errorf("got %v, want a hint with %s", faults, node)
	}
	if _, faults := (testEnv{}).parse(t, "nyala.yaml", file+node); faults != nil {
		t.Error(faults)
	}
}

func TestColdDestination(t *testing.T) {
	c, faults := testEnv{}.parse(t, "nyala.yaml", coldNode+"backups: [{to: s3://vault}]")
	if faults != nil {
		t.Fatal(faults)
	}
	for location, want := range map[string]string{
		"s3://lake/cold": "s3://lake/cold", "s3://lake/cold/a": "s3://lake/cold", "s3://lake/colder": "s3://lake",
		"/mnt/cold/a": "/mnt/cold", "/mnt/cold/../a": "", "s3://lakes": "", "s3://vault": "",
	} {
		if d, ok := c.ColdDestination(location); d.To != want || ok != (want != "") {
			t.Errorf("%s: got %q, %v, want %q", location, d.To, ok, want)
		}
	}
}

func TestChangesShowCold(t *testing.T) {
	stored := func(text string) string {
		c, faults := testEnv{}.parse(t, "nyala.yaml", coldNode+text)
		if faults != nil {
			t.Fatal(faults)
		}
		return c.StoredDefinition()
	}
	cold := coldTable("date", ", cold: {after: 7d, to: s3://lake/cold}")
	for _, c := range []struct{ from, to, want string }{
		{"tables: []", cold, "+ range.cold.to s3://lake/cold"},
		{coldTable("date", ""), cold, "+ range.cold.after 7d"},
		{cold, strings.Replace(cold, "7d", "9d", 1), "~ range.cold.after 7d -> 9d"},
		{cold, coldTable("date", ", cold: none"), "+ range.cold none"},
	} {
		if got := Changes(stored(c.from), stored(c.to)); len(got) != 1 || !slices.Contains(got[0].Details, c.want) {
			t.Errorf("got %v, want %q", got, c.want)
		}
	}
}
