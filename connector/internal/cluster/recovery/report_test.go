package recovery

import (
	"reflect"
	"testing"

	"nyala/connector/api"
)

// A node that missed a tablet's sleep finds no running replica of it. Its report must not
// claim a loss that the recovery then avoids.
func TestReportWithdrawsOnlyDisprovedLosses(t *testing.T) {
	report := api.Recovery{Catalog: "n5",
		Tablets: []api.LostTablet{{ID: "7", Table: "asleep"}, {ID: "8", Table: "lost"}},
		Losses:  []string{"of asleep", "of lost", "of the catalog"}}
	executed := api.Recovery{
		Tablets: []api.LostTablet{{ID: "7", Table: "asleep", Node: "n5", Whole: true}, {ID: "8", Table: "lost"}},
		Losses:  []string{"of lost"}}
	correctReport(&report, executed, []string{"of asleep", "of lost"})
	want := api.Recovery{Catalog: "n5", Tablets: executed.Tablets, Losses: []string{"of the catalog", "of lost"}}
	if !reflect.DeepEqual(report, want) {
		t.Errorf("got %+v, want %+v", report, want)
	}
}
