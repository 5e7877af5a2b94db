package write

// Rejects rows whose time in the expiry column is implausible.

import "nyala/store/schema"

// checkExpiry rejects the times that are further from now than the table's expire allows. An unset time, or
// a number in the wrong unit, would otherwise delete its row, or keep it forever.
func (s *Server) checkExpiry(table string, columns *schema.Schema, b *body) error {
	t := s.defined(table)
	if t == nil || t.Expire.After == 0 {
		return nil
	}
	position := columns.Position(t.Expire.Column)
	if position < 0 {
		return nil
	}
	c := &columns.Columns[position]
	values := b.column(c.ID)
	past, future := t.ExpiryBounds()
	bounds := newTimeBounds(c, s.Now().UnixMicro(), past, future, "expire")
	for row, more := 0, true; values != nil && more && row < values.Rows; row++ {
		if values.IsNull(row) || values.IsKept(row) {
			continue
		}
		if why := bounds.check(values.Int(row)); why != "" {
			more = b.reject(b.places[row], "%s", why)
		}
	}
	return b.rejection()
}
