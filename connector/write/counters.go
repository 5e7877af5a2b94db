package write

// Upserts that overwrite the columns with a merge rule.

import (
	"fmt"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
)

// noteLacking records whether the current row has no value for a column with a merge rule. It must run
// before the absent columns get their defaults.
func (f *format) noteLacking() {
	for _, i := range f.merged {
		f.lacksMerged = f.lacksMerged || f.Columns[i].Rows() == f.Above || f.Last(i).Null
	}
}

// overwrittenColumns returns the positions of the columns with a merge rule that an operation does not apply.
func overwrittenColumns(s *schema.Schema, op batch.Op) (positions []int) {
	for i := 0; op == batch.Upsert && i < len(s.Columns); i++ {
		if s.Columns[i].Merge != "" {
			positions = append(positions, i)
		}
	}
	return positions
}

// overwriteWarning returns "" unless the request is an upsert to a table with merge rules. Setting such a
// column is legitimate, so a real write gets the warning only if a row has no value for one.
func (q *request) overwriteWarning(s *schema.Schema) string {
	if !q.dry && !q.lacksMerged {
		return ""
	}
	var columns []string
	for _, i := range overwrittenColumns(s, q.op) {
		columns = append(columns, fmt.Sprintf("%s (merge: %s)", s.Columns[i].Name, s.Columns[i].Merge))
	}
	if columns == nil {
		return ""
	}
	return "an upsert overwrites " + strings.Join(columns, ", ") + ", even in a row that has no value for it: use op=merge to combine " +
		"the values, or op=update to change only some columns"
}
