package rebuild

// Columns with a merge rule. A pass copies their values with upserts, which do not combine.

import "nyala/store/schema"

// checkMerges rejects the conversions after which a copied value is not the result of its rule, and
// describes the rules that change.
func (p *Plan) checkMerges() {
	for i, c := range p.Command.Spec.Schema.Columns {
		was := p.Table.Newest().ByID(p.Command.Sources[i].Column)
		switch {
		case was == nil:
		case c.By != "" && !p.keepsBy(was, &c):
			p.reject([]string{"columns", c.Name}, "add a new column, or a table that reads the topic again",
				"the stored values of column %s were not chosen by the times of column %s", c.Name, c.By)
		case was.Merge != c.Merge && c.Merge == "":
			p.note("column %s loses merge: %s, so the next merge replaces its value", c.Name, was.Merge)
		case was.Merge != c.Merge:
			p.note("column %s gets merge: %s, which starts from the stored values, not from the earlier records", c.Name, c.Merge)
			if p.Pending[was.ID] {
				p.reject([]string{"columns", c.Name}, "first move them with a rebuild that lacks the rule, or add a new column",
					"column %s may have rescued values, which a column with a merge rule cannot take", c.Name)
			}
		case (c.Merge == schema.MergeMin || c.Merge == schema.MergeMax) && !keepsOrder(was.Type, c.Type):
			p.reject([]string{"columns", c.Name}, newTable, "column %s has merge: %s, and %s is ordered differently from %s",
				c.Name, c.Merge, c.Type, was.Type)
		}
	}
}

// keepsBy reports whether a column has chosen its values by the same times so far.
func (p *Plan) keepsBy(was, c *schema.Column) bool {
	before := p.Table.Newest().ByID(p.Command.Sources[p.Command.Spec.Schema.Position(c.By)].Column)
	return was.Merge == c.Merge && before != nil && before.Name == was.By
}

// keepsOrder reports whether a conversion keeps the order of all values.
func keepsOrder(from, to schema.Type) bool {
	numeric := func(t schema.Type) bool { return isNumber(t) || t.Kind == schema.Timestamp || t.Kind == schema.Date }
	return from == to || numeric(from) && numeric(to)
}
