package status

import (
	"strings"
	"testing"

	"nyala/connector/api"
)

func TestPartialRegexMatchIsNoted(t *testing.T) {
	m := mergedConnector{Connector: api.Connector{Partitions: []api.Partition{{Topic: "app-1"}, {Topic: "old-app-1"},
		{Topic: "old-app-1", Partition: 1}, {Topic: "app-1-copy"}}}}
	for pattern, want := range map[string]string{
		"app-[0-9]":     "names of old-app-1, app-1-copy; if that is not intended, write ^(app-[0-9])$",
		"^app-[0-9]":    "names of old-app-1, app-1-copy; if",
		".*app-[0-9].*": "",
		"^(.*app.*)$":   "",
		"":              "",
	} {
		if got := strings.Join(m.matchedInPart(pattern), ""); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", pattern, got, want)
		}
	}
}
