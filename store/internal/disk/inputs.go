package disk

// The inputs of a compaction.

import (
	"fmt"

	"nyala/store/rowset"
	"nyala/store/schema"
)

// Inputs are the inputs of a compaction, without the rows that were dead at its horizon.
type Inputs struct {
	Files   []rowset.Input
	cursors []*DeadCursor
	Newest  *schema.Schema // of the inputs; the tablet's current one may differ between replicas
}

// OpenInputs loads the footers of the inputs. The caller must check Err after it has read them.
func OpenInputs(disks []*RowSet, horizon Timestamp) (*Inputs, error) {
	in := &Inputs{}
	for _, d := range disks {
		file, err := d.Load()
		if err != nil {
			return nil, fmt.Errorf("store: compaction: %w", err)
		}
		input := rowset.Input{RowSet: file}
		if d.AnyDeadBy(horizon) {
			dead := d.DeadAt(horizon)
			input.LeftOut = dead.Has
			in.cursors = append(in.cursors, dead)
		}
		in.Files = append(in.Files, input)
		if s := file.Schema(); in.Newest == nil || s.Version > in.Newest.Version {
			in.Newest = s
		}
	}
	return in, nil
}

// Err returns the first error of reading deletions, after which the rows are wrong.
func (in *Inputs) Err() error {
	for _, c := range in.cursors {
		if c.Err != nil {
			return c.Err
		}
	}
	return nil
}
