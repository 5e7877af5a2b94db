package lake

// The files that only earlier snapshots need.

import (
	"context"
	"maps"
	"slices"
)

// retiredMax is the number of retired files that a state lists itself. Each export writes that list again.
const retiredMax = 64

// retiredList is a file with retired names that have moved out of the state.
type retiredList struct {
	Name string `json:"name"`
	Last int64  `json:"last"` // the highest number in it
}

// retire records that no snapshot after the one with that number uses some files.
func (s *state) retire(number int64, names ...string) {
	for _, name := range names {
		s.Retired[name] = number
	}
}

// carryRetired passes on the retired files of before that the remaining snapshots need.
func (a *attempt) carryRetired(before *state) {
	oldest := a.table.Snapshots[0].Sequence
	for name, number := range before.Retired {
		if number >= oldest {
			a.next.Retired[name] = number
		}
	}
	for _, list := range before.RetiredLists {
		if list.Last >= oldest {
			a.next.RetiredLists = append(a.next.RetiredLists, list)
		}
	}
}

// prolongRetired keeps all retired files of before for as long as the snapshot that is being written,
// because a query may be reading the snapshots that it ends early.
func (a *attempt) prolongRetired(ctx context.Context, before *state) error {
	earlier, err := a.readRetired(ctx, before)
	for _, retired := range []map[string]int64{earlier, a.next.Retired} {
		a.next.retire(a.next.Number, slices.Collect(maps.Keys(retired))...)
	}
	return err
}

// spillRetired moves a long list of retired files out of the state.
func (a *attempt) spillRetired(ctx context.Context) error {
	retired := a.next.Retired
	if len(retired) <= retiredMax {
		return nil
	}

	list := retiredList{Name: a.newName(metadataDir) + "-retired.json.gz", Last: slices.Max(slices.Collect(maps.Values(retired)))}
	a.next.RetiredLists = append(a.next.RetiredLists, list)
	a.next.Retired = map[string]int64{}
	return a.putCompressed(ctx, list.Name, retired)
}

// readRetired returns all retired files of a state. If one of its lists is lost, the files in that list
// are removed early. That harms only time travel, whereas an error would stop the removal of all others.
func (a *attempt) readRetired(ctx context.Context, s *state) (map[string]int64, error) {
	all := map[string]int64{}
	maps.Copy(all, s.Retired)
	for _, list := range s.RetiredLists {
		a.progress()
		if _, err := readCompressed(ctx, a.Place, list.Name, &all); err != nil {
			return nil, err
		}
	}
	return all, nil
}
