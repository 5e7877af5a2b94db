package catalog

import (
	"testing"

	"nyala/offsets"
)

func TestTruncationKeepsItsTablets(t *testing.T) {
	c := &change{base: &Snapshot{Format: 6, Connectors: []*Connector{{Name: "app"}}}, checkpoints: &offsets.Checkpoints{}}
	for _, step := range []struct {
		checkpoint, next, tablets, want int64
		partition                       int32
		kept                            int
	}{
		{next: 5, tablets: 10, want: 10, kept: 1},
		{next: 8, tablets: 12, want: 12, kept: 2},
		{next: 5, tablets: 14, want: 10, kept: 2},
		{next: 5, tablets: 14, want: 14, kept: 3, partition: 1},
		{next: 9, tablets: 16, want: 16, kept: 3, checkpoint: 6},
		{next: 5, tablets: 18, want: 12, kept: 3}, // it was forgotten
	} {
		c.edit().NextTablet = TabletID(step.tablets)
		c.checkpoints.Raise(offsets.Source{Connector: "app"}, step.checkpoint)
		r := BeginTruncation{Connector: "app", At: Position{Partition: step.partition, Next: step.next}}.apply(c)
		if kept := c.view().Connectors[0].Truncations; r.Err() != nil || r.Values[0] != step.want || len(kept) != step.kept {
			t.Errorf("%+v: got %+v, and %+v are kept", step, r, kept)
		}
	}
}
