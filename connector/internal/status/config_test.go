package status

import (
	"strings"
	"testing"

	"nyala/configs"
)

func TestConfigPartsIgnoreWhatDiffersByMachine(t *testing.T) {
	const file = `
cluster: {name: c, nodes: [{id: n1, peer: 'n1:1', http: 'n1:2', data: here}]}
node: {memory: 1GiB}
kafka: {brokers: ['k:1'], sasl: {mechanism: PLAIN, username: u, password: secret}}
tables: [{name: t, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 2}}]
connectors: [{name: app, topics: [a], table: t, consumer_group: g}]
exports: [{table: t, to: /lake, every: 1h}]`
	parts := func(from, to string) map[string]string {
		c, err := configs.Parse("test.yaml", []byte(strings.Replace(file, from, to, 1)), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return configParts(c)
	}
	for _, edit := range [][3]string{
		{"here", "there", ""}, {"1GiB", "2GiB", ""}, {"secret", "other", ""}, {"k:1", "l:1", "kafka.brokers"},
		{"name: c,", "name: c, repair_after: 1h,", "cluster"}, {"buckets: 2", "buckets: 4", "table t"},
		{"[a]", "[b]", "connector app"}, {"group: g", "group: h", "connector app"}, {"every: 1h", "every: 2h", "the export to /lake/t"},
	} {
		got, before := "", parts("", "")
		for name, fingerprint := range parts(edit[0], edit[1]) {
			if before[name] != fingerprint {
				got += name
			}
		}
		if got != edit[2] {
			t.Errorf("%s instead of %s: got a difference in %q, want %q", edit[1], edit[0], got, edit[2])
		}
	}
}
