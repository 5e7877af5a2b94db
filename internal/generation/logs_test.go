package generation

import (
	"math"
	"strconv"
	"testing"
)

func TestAGenerationEndsWhereALaterOneBegins(t *testing.T) {
	topic := TopicID{1}
	logs := Logs{}.WithTopic(topic, "events").Renewed(topic, 0, 40, nil).Renewed(topic, 0, 60, nil).Renewed(topic, 0, 50, nil)
	for _, want := range []struct{ offset, generation, until int64 }{
		{0, 0, 40}, {45, 1, 50}, {50, 3, math.MaxInt64}, {70, 3, math.MaxInt64},
	} {
		if got, until, _ := logs.At(topic, 0, want.offset); got.InTable != want.generation || until != want.until {
			t.Errorf("got generation %d until %d, want %+v", got.InTable, until, want)
		}
	}
}

func TestForgottenGenerationsAreNotUsedAgain(t *testing.T) {
	id := func(n int) TopicID { return TopicID{1, byte(n >> 8), byte(n)} }
	deleted := func(topic TopicID) bool { return topic != id(0) }
	logs := Logs{}.WithTopic(id(0), "kept").WithTopic(id(1), "twice").WithTopic(id(2), "twice")
	const topics = logsKept + 10
	for n := 3; n < topics; n++ {
		logs = logs.Trimmed(deleted).WithTopic(id(n), strconv.Itoa(n))
	}
	if len(logs) > logsKept+2 || !logs.Has(id(0)) || logs.Has(id(2)) {
		t.Fatalf("got %d entries, the existing topic %t, a deleted one %t", len(logs), logs.Has(id(0)), logs.Has(id(2)))
	}
	if got, _, _ := logs.WithTopic(id(topics), "twice").At(id(topics), 0, 0); got != (Numbers{InTable: topics, InName: 2}) {
		t.Errorf("the third topic of a forgotten name got %+v", got)
	}
}
