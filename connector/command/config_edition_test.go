package command

import (
	"fmt"
	"strings"
	"testing"
)

func TestConfigCheckRecommendsTheEditionAndNamesIdleSettings(t *testing.T) {
	const file = `cluster: {name: c, nodes: [{id: n1, peer: localhost:1, http: localhost:2, data: d}]}
kafka: {brokers: [localhost:9092]}
tables: [{name: t, columns: [{name: id, type: int64}], primary_key: [id], history: %s}]
connectors: [{name: orders, topics: [t], table: t, %s}]
`
	check := func(history, edition string) result {
		return nyala(nil, "config", "check", writeConfig(t, fmt.Sprintf(file, history, edition)))
	}
	check("1h", "").want(t, exitDone, "", "edition: 2 is recommended for 1 connector (orders)")
	check("5s", "").want(t, exitDone, "", "warning: table t: history: has no effect")
	check("5s", "edition: 2").want(t, exitUsage, "", "table t: history: has no effect")
	for _, edition := range []string{"edition: 1", "edition: 2"} {
		if r := check("1h", edition); strings.Contains(r.stderr, "recommended") || !strings.Contains(r.stderr, "is valid") {
			t.Errorf("%s: got %q", edition, r.stderr)
		}
	}
}
