//go:build external

package acceptance

// The connector of edition 1 whose results an upgrade must keep.

import (
	"strings"

	"nyala/test/internal/rig"
)

// Some events have null as their url, and others lack it. Edition 1 stores the default for both.
const (
	defaultsTable = `
  - name: defaults
    columns: [{name: event_id, type: int64}, {name: url, type: string, nullable: true, default: unknown}]
    primary_key: [event_id]`
	defaultsConnector = "  - {name: defaults, topics: [app-events], table: defaults}\n"

	lineToAdd = "nulls: default"
)

// printsLineToAdd reports whether nyala status has the line that keeps the connector's results.
func (r *trial) printsLineToAdd() bool {
	out, err := r.cluster.Any().Run(r.ctx, "status")
	if status := rig.ExitStatus(err); status != 0 && status != 3 {
		r.Fatal(err)
	}
	return strings.Contains(string(out), lineToAdd)
}

func (r *trial) awaitTranslation() {
	r.cluster.Await(r, "the status to print "+lineToAdd, func() error {
		return rig.Expect(r.printsLineToAdd(), "it does not")
	})
	r.awaitAllIngest()
}

// addPrintedLine does what the status says, after which it must say no more.
func (r *trial) addPrintedLine() {
	if !r.printsLineToAdd() {
		r.Fatalf("the status has stopped printing %s, although the definition lacks it", lineToAdd)
	}
	rig.Check(r, r.cluster.Replace("table: defaults}", "table: defaults, "+lineToAdd+"}"))
	r.cluster.Nyala(r, "apply", r.cluster.Config, "--yes")
	r.cluster.Await(r, "the status to accept the line", func() error {
		return rig.Expect(!r.printsLineToAdd(), "it still prints %s", lineToAdd)
	})
}

// compareDefaults checks that each event without a url has got the default. The table events, which
// has no default, must have been compared with the topic.
func (r *trial) compareDefaults() {
	want := r.cluster.Nyala(r, "scan", "events", "--count", "--where", "url is null")
	got := r.cluster.Nyala(r, "scan", "defaults", "--count", "--where", "url = 'unknown'")
	if got != want || got == "0" {
		r.Errorf("%s rows have the default, want %s", got, want)
	}
	if got, want := r.count("defaults"), r.count("events"); got != want {
		r.Errorf("the table defaults has %d rows, want %d", got, want)
	}

	v, err := r.verification("defaults")
	rig.Check(r, err)
	if !v.Exact || v.Differences > 0 {
		r.Errorf("nyala verify defaults: %d differences, %v", v.Differences, v.Kinds)
	}
}
