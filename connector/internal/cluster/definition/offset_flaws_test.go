package definition_test

import (
	"strings"
	"testing"

	"nyala/connector/internal/clustertest"
)

// offsetRegions returns a definition in which both regions write their topic's name and offsets to one table.
func offsetRegions(key string, readers ...string) string {
	const add = ", add: {source: topic, part: partition, position: offset}}"
	for i := range readers {
		readers[i] = strings.TrimSuffix(readers[i], "}") + add
	}
	return "tables: [{name: events, " + key + ", columns: [{name: source, type: string}, {name: part, type: int32}, " +
		"{name: position, type: int64}, {name: id, type: int64}]}]\nconnectors: [" + strings.Join(readers, ", ") + "]\n"
}

func TestOneTopicNameInTwoRegionsGetsTwoGenerations(t *testing.T) {
	const key = "primary_key: [source, part, position]"
	inRegions(t, 1, twoKafkas+offsetRegions(key, eastReader, westReader), func(t *testing.T, r regions) {
		r.StartAll()
		r.Send(0, idRecords(0, 1)...)
		r.west.Send("app", 0, idRecords(1, 2)...)
		r.AwaitRowCount("n1", "events", 2)
		r.WantColumn("events", "position", "0", "1000000000000000")
		r.WantExact("n1", "events", 2)
	})
}

func TestVersionOfOffsetsRejectsASecondRegion(t *testing.T) {
	const key = "primary_key: [source, id], version_column: position"
	inRegions(t, 1, twoKafkas+offsetRegions(key, eastReader), func(t *testing.T, r regions) {
		r.StartAll()
		r.AwaitRevision(1)
		r.WantRejection(clustertest.Replacing(offsetRegions(key, eastReader, westReader)), "compares the offsets of two topics named app")
	})
}

func TestFirstDefinitionMayHaveAFlaw(t *testing.T) {
	inRegions(t, 1, twoKafkas, func(t *testing.T, r regions) {
		const flaw = "compares the offsets of two topics named app"
		r.StartAll()
		r.AwaitHealthy("n1")
		plan := r.Apply(clustertest.Replacing(offsetRegions("primary_key: [id], version_column: position", eastReader, westReader)))
		if !strings.Contains(strings.Join(plan.Warnings, "\n"), flaw) {
			t.Errorf("got the warnings %q, want %q", plan.Warnings, flaw)
		}
		r.WantWarning("n1", flaw)
	})
}
