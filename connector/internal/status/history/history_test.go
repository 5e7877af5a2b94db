package history

import (
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/ingest"
)

func TestSamplesLastAnHour(t *testing.T) {
	var r Recorder
	for at := int64(5); at <= 7200; at += 5 {
		r.keep(api.Sample{Time: at})
	}
	if got := r.own(0).Samples; len(got) != 720 || got[0].Time != 3605 {
		t.Errorf("got %d samples from %d on", len(got), got[0].Time)
	}
	r.keep(api.Sample{Time: 3610}) // the clock was set back
	if got := r.own(0).Samples; len(got) != 2 || got[1].Time != 3610 {
		t.Errorf("got %v", got)
	}
}

func TestRatesSurviveRestartsAndRebalances(t *testing.T) {
	now := time.Unix(1000, 0)
	var m meter
	for i, c := range []struct {
		records            int64
		ends               []int64 // by partition; -1 is unknown
		consumed, produced float64
		sampled            int
	}{
		{records: 0, ends: []int64{1000}},
		{50, []int64{1100}, 10, 20, 1},
		{100, []int64{1100, 9000}, 10, 0, 1}, // a partition arrives with its entire log
		{25, []int64{-1, 9005}, 5, 1, 1},     // the connector has restarted
		{25, []int64{1200, 9005}, 0, 0, 1},
	} {
		now = now.Add(step)
		s := ingest.ConnectorStatus{Counters: ingest.Counters{Records: c.records}}
		for p, end := range c.ends {
			s.Partitions = append(s.Partitions, ingest.PartitionStatus{Partition: int32(p), HighWatermark: end})
		}
		var got api.ConnectorSample
		got, m = m.next(&s, now)
		if got.Consumed != c.consumed || got.Produced != c.produced || got.Sampled != c.sampled {
			t.Errorf("step %d: got %+v, want %+v", i, got, c)
		}
	}
}

func TestFrequentEventsDisplaceOnlyTheirKind(t *testing.T) {
	var l eventLog
	down := newEvent(time.Unix(0, 0), api.EventNode, "node n1 was marked as down")
	for i := range 3 * eventsMax {
		l.add(down, newEvent(time.Unix(int64(i+1), 0), api.EventExport, "exported"))
	}
	if got := l.list(); len(got) != eventsMax+1 || got[0].Time.Unix() != 3*eventsMax || got[eventsMax] != down {
		t.Errorf("got %d events, from %v to %v", len(got), got[0], got[len(got)-1])
	}
}
