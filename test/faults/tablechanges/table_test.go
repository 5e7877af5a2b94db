//go:build external

package tablechanges

import "testing"

// TestAddColumnRetainAndReplicas applies each change while a killed node restarts.
func TestAddColumnRetainAndReplicas(t *testing.T) {
	r := begin(t, nil, "# more of the table", "replicas: 1")
	m := model{columns: "url,id,day,seq"}
	r.expect(m)

	r.kill()
	r.apply("replicas: 1", "replicas: 3")
	r.cluster.AwaitHealthy(r)

	r.kill()
	r.apply("# more columns", "- {name: campaign, type: string, nullable: true}")
	r.load.setFields(func(rec record) { rec.fields["campaign"] = "spring" })
	m.columns += ",campaign"
	r.expect(m)

	r.apply("column: day, every: 1d", "column: day, every: 1d, retain: 5d")
	m.row = func(rec record, _ map[string]any) bool { return rec.id%2 == 0 }
	r.expect(m)
}
