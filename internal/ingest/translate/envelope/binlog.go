package envelope

// The updates of MySQL's binary log, as Canal and Maxwell pass them on.

import "slices"

// keepUnlogged turns an update that lacks a column into a merge. With binlog_row_image=NOBLOB or
// MINIMAL, such a column is unchanged.
func (t *translator) keepUnlogged(c *change) {
	lacks := func(column int) bool { return t.fields[column] != "" && c.row.index(t.fields[column]) < 0 }
	if !slices.ContainsFunc(t.columns, lacks) {
		return
	}
	var cleared Object // with output_nulls=false, only the former value shows that
	for _, m := range c.before {
		cleared = append(cleared, Member{m.Name, null})
	}
	c.row = c.row.or(cleared)
	if !slices.ContainsFunc(t.options.Tested, lacks) {
		c.action = merge
	}
}

// withoutSuperseded removes the changes whose row a later change of the same event updates again.
// Deletes of former keys come first, so such a row would otherwise stay under its intermediate key.
func (t *translator) withoutSuperseded(changes []change) []change {
	keyOf := func(row Object) string {
		var key []byte
		for _, column := range t.key {
			key = append(append(key, row.get(t.fields[column])...), ',')
		}
		return string(key)
	}
	written := map[string]*change{}
	for i := range changes {
		c := &changes[i]
		was := c.before.or(c.row)
		if earlier := written[keyOf(was)]; earlier != nil && earlier.row.equals(was) {
			earlier.action = skip
		}
		written[keyOf(c.row)] = c
	}
	return slices.DeleteFunc(changes, func(c change) bool { return c.action == skip })
}
