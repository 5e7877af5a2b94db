package rebuild

// Columns with round, from or the write time. The converter applies round and from to each copied row, and
// the tablets keep the write times of copies.

// checkColumnRules rejects the changes that the stored values cannot follow, and describes the others.
func (p *Plan) checkColumnRules() {
	for i := range p.Command.Spec.Schema.Columns {
		c, was := &p.Command.Spec.Schema.Columns[i], p.Table.Newest().ByID(p.Command.Sources[i].Column)
		path := []string{"columns", c.Name}
		switch {
		case was == nil && c.IsWriteTime:
			p.note("column %s gets the time at which each row is copied", c.Name)
		case was != nil && was.IsWriteTime != c.IsWriteTime:
			p.reject(path, "keep it as it is, and add another column", "column %s cannot get or lose the write time", c.Name)
		case c.From != "" && was != nil && !p.keepsOrigin(i):
			p.note("column %s loses its values, and is filled from %s in every row", c.Name, c.From)
		case c.From != "" && (was == nil || was.IsUnfilled()):
			p.note("column %s is filled from %s in every row", c.Name, c.From)
		case c.From != "", was == nil:
		case was.Round.IsSet() && (was.Round != c.Round || was.Type != c.Type):
			p.reject(path, newTable, "column %s has only rounded times, from which the copy cannot tell the original ones", c.Name)
		case was.Round != c.Round:
			p.note("the stored times of column %s are rounded down to %s", c.Name, c.Round)
		}
	}
}

// keepsOrigin reports whether a column that the old table has is filled from the same path as before. A
// rename on that path counts as a change.
func (p *Plan) keepsOrigin(column int) bool {
	return p.Table.Newest().ByID(p.Command.Sources[column].Column).From == p.Command.Spec.Schema.Columns[column].From
}

// changesRules reports whether a column that the old table has gets another round or from.
func (p *Plan) changesRules(column int) bool {
	was := p.Table.Newest().ByID(p.Command.Sources[column].Column)
	return !p.keepsOrigin(column) || was.Round != p.Command.Spec.Schema.Columns[column].Round
}
