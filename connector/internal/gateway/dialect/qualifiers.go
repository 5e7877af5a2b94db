package dialect

// The removal of qualifiers that change nothing here, and that DuckDB would misread.

import "cmp"

// withoutQualifiers returns a copy of a statement without pg_catalog, OPERATOR() and the like.
func withoutQualifiers(s Statement) Statement {
	kept := make(Statement, 0, len(s))
	space := "" // for a token that follows removed ones
	for i := 0; i < len(s); i++ {
		t := s[i]
		t.Space = cmp.Or(space, t.Space)
		last := len(kept) - 1
		switch {
		case isNeedlessPrefix(s, i):
			i++
		case kept.At(last).Is("collate") && t.name() == "default":
			kept = kept[:last]
		case t.Is(")") && kept.At(last-2).Is("operator") && kept[last-1].Is("(") && lengthOfOperator(kept[last].Text) > 0:
			kept = append(kept[:last-2], Token{Kind: Symbol, Text: kept[last].Text, Space: " "})
		default:
			kept, space = append(kept, t), ""
			continue
		}
		space = " "
	}
	return kept
}

// isNeedlessPrefix reports whether a name and the dot after it should be removed.
func isNeedlessPrefix(s Statement, i int) bool {
	if !s.At(i + 1).Is(".") {
		return false
	}
	switch s[i].name() {
	case "pg_catalog":
		return true
	case "nyala":
		return s.At(i+2).name() == "pg_catalog" || s.At(i+2).name() == "information_schema"
	case "main", "system":
		return s.At(i+3).Is(".") && s.At(i+4).Is("*") // DuckDB allows only one name before a star
	}
	return false
}
