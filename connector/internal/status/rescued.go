package status

// The lines of the status about rescued values.

import (
	"fmt"
	"strings"

	"nyala/connector/api"
)

// DescribeRescued returns one line for each column with rescued values: a warning if some are recent or still stored, and
// a remark otherwise.
//
// A column's values can be rescued for several reasons, whose remedies name different types. A column has
// only one type, so its line has only the remedy of the main reason.
func DescribeRescued(all []api.Rescued) (warnings, remarks []string) {
	var columns []string
	reasons := map[string][]api.Rescued{}
	for _, r := range all {
		if reasons[r.Column] == nil {
			columns = append(columns, r.Column)
		}
		reasons[r.Column] = append(reasons[r.Column], r)
	}
	for _, column := range columns {
		if r := combineRescued(reasons[column]); r.IsWarning() {
			warnings = append(warnings, r.String())
		} else {
			remarks = append(remarks, r.String())
		}
	}
	return warnings, remarks
}

// combineRescued adds up the values of one column. The main reason is the most frequent of the recent ones,
// because the others may have been fixed.
func combineRescued(reasons []api.Rescued) api.Rescued {
	main := reasons[0]
	for _, r := range reasons[1:] {
		if r.Recent && !main.Recent || r.Recent == main.Recent && r.Values > main.Values {
			main = r
		}
	}
	sum := main
	var others []string
	for _, r := range reasons {
		sum.Stored = sum.Stored || r.Stored
		if r.Reason != main.Reason {
			sum.Values += r.Values
			others = append(others, r.Reason)
		}
	}
	if len(others) > 0 {
		sum.Remedy = fmt.Sprintf("for %d of them (%s), %s; the rest (%s) may still not fit then, so look at them in the rescue column",
			main.Values, main.Reason, main.Remedy, strings.Join(others, ", "))
	}
	return sum
}
