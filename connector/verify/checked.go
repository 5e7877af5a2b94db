package verify

// Whether a verification has checked anything at all.

import (
	"slices"

	"nyala/connector/api"
)

// conclude sets NothingChecked. Finding no difference proves nothing if all was left out, for example
// because Kafka has deleted the records, the window is empty, or the connector has not started. An empty
// table whose topics have nothing for it has been checked.
func (r *Run) conclude() {
	v := &r.result
	matched, totals := r.matched, r.checkedTotals
	if c := v.TotalChanges; c != nil {
		matched, totals = matched+c.Rows, totals+c.Rows
	}
	recordsGone := slices.ContainsFunc(v.Sources, func(s api.VerifiedSource) bool { return s.Gone+s.NotCompared > 0 })
	emptyWindow := v.Window != nil && v.Records == 0
	leftOut := v.NotCheckable+v.Open+v.Unread > 0 || v.Window == nil && recordsGone || emptyWindow
	noTotal := r.combines && totals == 0 && v.NotCheckable > 0
	noneDiffers := v.Differences+v.ByHand+v.OlderRelease == 0
	v.NothingChecked = noneDiffers && (matched == 0 && leftOut || noTotal)
	v.Complete = v.Complete && !v.NothingChecked
}
