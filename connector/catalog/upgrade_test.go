package catalog

import (
	"testing"

	"nyala/offsets"
)

// The rows of such a backup have plain offsets, so a later topic must not get generation 0.
func TestTopicsOfAnOldBackupAreInTheFirstGeneration(t *testing.T) {
	topic := offsets.TopicID{1}
	reader := SavedConnector{Connector: Connector{Name: "app", Table: "events"}, Read: []Span{{Position: Position{Topic: topic, Next: 5}}}}
	saved := SavedState{
		Tables:     []Table{{TableSpec: events("events", 1, 1)}, {TableSpec: events("others", 1, 1)}},
		Connectors: []SavedConnector{reader},
	}

	saved.Upgrade(featureGenerations.Format()-1, 1)

	if logs := saved.Tables[0].Generations; len(logs) != 1 || !logs.Has(topic) {
		t.Errorf("got the generations %+v, want that of the connector's topic", logs)
	}
	if logs := saved.Tables[1].Generations; len(logs) != 0 {
		t.Errorf("a table without a connector has the generations %+v", logs)
	}
}
