package infer

// The suggestion of a version column.

import (
	"regexp"
	"slices"

	"nyala/configs"
	"nyala/store/schema"
)

var versionName = regexp.MustCompile(`(?i)^_*((row_?)?version|revision|lsn|seq(uence)?|(last_?)?(updated?|modified)_?(at|on|time|ts)?)$`)

// guessVersion suggests a column that every row of the sample has. It stays a comment: the sample
// cannot show that a version never starts over, and writes would then be ignored.
func (in *inference) guessVersion(d *draft) {
	for i, c := range d.columns {
		if d.history || !versionName.MatchString(c.Name) || !isInteger(c.Type.Kind) && c.Type.Kind != schema.Timestamp {
			continue
		}
		if (d.events || in.plain.Rows.Columns[i].Nulls == 0) && !slices.Contains(d.key, c) { // a delete has only its key
			d.versionWhy = "If records replace each other, this keeps an older one from replacing a newer one:\n" +
				"version_column: " + configs.Written(c.Name)
			return
		}
	}
}
