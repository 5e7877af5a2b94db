package catalog

import (
	"fmt"
	"testing"

	"nyala/offsets"
)

func connectorChange() *change {
	k := &Connector{Name: "app", Versions: []SettingsVersion{{Version: 1}}}
	return &change{base: &Snapshot{Format: 7, Connectors: []*Connector{k}}, checkpoints: &offsets.Checkpoints{}}
}

func TestFirstListingDecidesWhichTopicsExisted(t *testing.T) {
	c := connectorChange()
	for _, step := range []struct {
		selector, topic string
		id              byte
		want            int32
	}{
		{"/^a", "a1", 1, 2},
		{"/^a", "a2", 2, 0},
		{"b", "b", 3, 2},
		{"a3", "a3", 4, 0}, // the pattern would have listed it
		{"b", "b", 5, 0},   // recreated
		{"/^a", "a1", 1, 2},
	} {
		id := offsets.TopicID{step.id}
		r := ListTopics{Connector: "app", Selectors: []string{step.selector},
			Topics: []KnownTopic{{ID: id, Name: step.topic, Existing: 2}}}.apply(c)
		k := c.view().Connectors[0]
		if i, ok := k.findTopic(id); r.Err() != nil || !ok || k.Known[i].Existing != step.want {
			t.Errorf("%+v: got %+v, %v", step, k.Known, r.Err())
		}
	}
	if r := (ListTopics{Connector: "app", Incarnation: 7, Selectors: []string{"c"}}).apply(c); r.Code != Stale {
		t.Errorf("a listing of another life: got %+v", r)
	}
}

func TestGapsAreRecordedOnce(t *testing.T) {
	c, id := connectorChange(), offsets.TopicID{1}
	span := func(first, next int64) Skip { return Skip{Move{Position{id, 0, next}, "a"}, first} }
	ListTopics{Connector: "app", Selectors: []string{"a"}, Topics: []KnownTopic{{ID: id, Name: "a"}}}.apply(c)
	for _, start := range []int64{5, 6} {
		StartSources{Connector: "app", At: []Position{{id, 0, start}}, Gaps: []Gap{{Skip: span(0, start), Reason: "start"}}}.apply(c)
	}
	c.checkpoints.Raise(span(0, 0).source("app"), 10)
	for _, step := range [][2]int64{{10, 0}, {13, 3}, {12, 0}, {15, 2}} {
		if r := (NoteDeleted{Connector: "app", Topic: id, Unread: []Skip{span(8, step[0])}}).apply(c); r.Values[0] != step[1] {
			t.Errorf("a log that ended at %d: got %+v, want %d more offsets lost", step[0], r, step[1])
		}
	}
	var got string
	for _, g := range c.readAgain(c.view().Connectors[0], []Position{{id, 0, 7}}).Gaps {
		got += fmt.Sprintf("%d-%d %s, ", g.First, g.Next, g.Reason)
	}
	if want := "0-5 start, 10-13 topic_deleted, 10-15 topic_deleted, 7-10 topic_deleted, "; got != want {
		t.Errorf("after a recovery: got %q, want %q", got, want)
	}
}
