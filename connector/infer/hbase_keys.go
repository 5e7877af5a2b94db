package infer

// The key columns of an HBase table: the parts of its row keys, and qualifiers that are data.

import (
	"fmt"
	"maps"
	"slices"

	"nyala/configs"
	"nyala/connector/infer/internal/keyguess"
	"nyala/internal/ingest/translate/hbase"
	"nyala/store/schema"
)

// hbaseBuckets is for a table without ranges. The proxy's topic says nothing about the table's size.
const hbaseBuckets = 8

// distinctKeys returns the different row keys or qualifiers.
func distinctKeys(records []hbase.Record, key func(hbase.Record) []byte) (s keyguess.Sample) {
	seen := map[string]bool{}
	for _, r := range records {
		if k := key(r); !seen[string(k)] {
			seen[string(k)] = true
			s.Keys, s.Timestamps = append(s.Keys, k), append(s.Timestamps, r.Timestamp)
		}
	}
	return s
}

func rowKeyOf(r hbase.Record) []byte    { return r.Row }
func qualifierOf(r hbase.Record) []byte { return r.Qualifier }

// entireKey is the layout that keeps each key in one column.
func entireKey(s keyguess.Sample) []keyguess.Part {
	if slices.ContainsFunc(s.Keys, func(k []byte) bool { return hbase.KindOf(k) != schema.String }) {
		return []keyguess.Part{{Kind: schema.Binary}}
	}
	return []keyguess.Part{{Kind: schema.String}}
}

// addRowKey sets the key and the partitioning.
func (in *inference) addRowKey(d *draft, records []hbase.Record) {
	keys := distinctKeys(records, rowKeyOf)
	keys.Phoenix = d.hbase.Encoding == hbase.Phoenix
	if parts := keys.Parts(); parts != nil && in.given == nil {
		d.hbase.RowKey, d.keyWhy = d.addParts("row_key", parts), "the parts of HBase's row key"
		d.warnf("hbase.row_key is a guess from %d keys, and a key of another form becomes a dead letter: "+
			"check it against the writer's code", len(keys.Keys))
	} else {
		d.addParts("row_key", entireKey(keys))
		d.keyWhy = "HBase's row key; if it contains a time, split it with hbase.row_key, so that the table can have ranges"
	}
	d.hashed, d.buckets = slices.Clone(d.key), hbaseBuckets
	at := slices.IndexFunc(d.key, func(c *column) bool { return c.Type.Kind == schema.Timestamp })
	if at < 0 {
		return
	}
	d.rangeBy, d.everyWhy = d.key[at], "the row key has a time close to the cells' timestamps"
	in.chooseRangeWidth(d)
	d.buckets, d.bucketsWhy = bucketsMax, "for each range; the hash spreads the writes, as a salt does"
	if at > 0 {
		d.hashed = d.hashed[:at] // so that a scan of a prefix reads one bucket
	}
}

// addParts adds a key column for each part that needs one. setting is row_key or qualifier.
func (d *draft) addParts(setting string, parts []keyguess.Part) (named []configs.KeyPart) {
	var columns, salts []*column
	for _, p := range parts {
		name, list := fmt.Sprint(setting, "_", len(columns)+1), &columns
		switch {
		case p.MayBeSalt:
			name, list = "salt", &salts
		case p.Kind == schema.Timestamp:
			name = setting + "_time"
		case len(parts) == 1:
			name = setting
		}
		if p.Kind != 0 {
			c := d.newColumn(schema.Type{Kind: p.Kind}, name)
			p.Column, *list = c.Name, append(*list, c)
		}
		d.warnOfPart(setting, p)
		named = append(named, p.KeyPart)
	}
	d.key, d.columns = slices.Concat(d.key, columns, salts), slices.Concat(d.columns, columns, salts)
	return named
}

func (d *draft) warnOfPart(setting string, p keyguess.Part) {
	switch {
	case p.MayBeSalt:
		d.warnf("column %s keeps what looks like a salt, because a random one distinguishes rows: "+
			"if the writer computes it from the other parts, remove the column, and use salt: computed in its part", p.Column)
	case p.Salt == "computed":
		d.warnf("hbase.%s skips a salt, which in the sample is Java's hashCode of what follows it", setting)
	case p.Kind == schema.Binary:
		d.warnf("column %s keeps bytes whose meaning the sample does not show: describe their parts in hbase.%s", p.Column, setting)
	case p.Pattern != "":
		d.warnf("column %s is read as UTC, because the key has no time zone", p.Column)
	}
}

// qualifiersAreData reports whether a family's puts have many qualifiers that are times, or that
// rows rarely share.
func qualifiersAreData(puts []hbase.Record) bool {
	const qualifiersMin, rowsMin = 20, 3
	qualifiers := distinctKeys(puts, qualifierOf)
	if len(qualifiers.Keys) < qualifiersMin {
		return false
	}
	cells := distinctKeys(puts, func(r hbase.Record) []byte { return fmt.Appendf(nil, "%q%s", r.Row, r.Qualifier) })
	return qualifiers.Parts() != nil || len(distinctKeys(puts, rowKeyOf).Keys) >= rowsMin && 3*len(qualifiers.Keys) > 2*len(cells.Keys)
}

// chooseFamilies returns the puts that the table takes: those of one family whose qualifiers are
// data, or those of all ordinary families, whichever are more.
func (d *draft) chooseFamilies(puts []hbase.Record) (taken []hbase.Record, areData bool) {
	byFamily := map[string][]hbase.Record{}
	for _, r := range puts {
		byFamily[string(r.Family)] = append(byFamily[string(r.Family)], r)
	}
	var largest []hbase.Record
	for _, family := range slices.Sorted(maps.Keys(byFamily)) {
		if own := byFamily[family]; d.hbase.Encoding == hbase.Phoenix || !qualifiersAreData(own) {
			taken = append(taken, own...)
		} else if len(own) > len(largest) {
			largest = own
		}
	}
	if largest == nil {
		return taken, false
	}
	d.fixedColumns, d.keyCertain, areData = true, false, len(largest) > len(taken)
	if areData {
		taken = largest
	}
	for _, r := range taken {
		delete(byFamily, string(r.Family))
	}
	if len(byFamily) > 0 {
		d.warnf("the families %q are skipped: the qualifiers of %q look like data, and such a family needs a table of its own, "+
			"with hbase.qualifier; add a table and a connector for the same topic", slices.Sorted(maps.Keys(byFamily)), largest[0].Family)
	}
	return taken, areData
}

// addQualifier makes each cell of one family a row.
func (d *draft) addQualifier(puts []hbase.Record) {
	qualifiers, first := distinctKeys(puts, qualifierOf), len(d.key)
	parts := qualifiers.Parts()
	if parts == nil {
		parts = entireKey(qualifiers)
	}
	d.hbase.Qualifier = d.addParts("qualifier", parts)
	d.qualifiers = d.key[first:]
	d.warnf("the %d qualifiers of family %q look like data, so each cell becomes a row", len(qualifiers.Keys), puts[0].Family)
}
