package dialect

// The names of PostgreSQL's system tables.

import "nyala/connector/internal/gateway/pgcatalog"

// UsesCatalog reports whether a statement needs PostgreSQL's system tables, or the functions that belong to them.
func (s Statement) UsesCatalog() bool {
	s = withoutQualifiers(s)
	for i, t := range s {
		if t.isName() && !s.At(i-1).Is(".") && s.namesCatalog(i) {
			return true
		}
	}
	return false
}

func (s Statement) namesCatalog(i int) bool {
	name, next := s[i].name(), s.At(i+1)
	switch {
	case Type(name).isReference() && (s.At(i-1).isAny("::", "as") || next.Kind == String):
		return true
	case next.Is("."):
		return name == "information_schema"
	case next.Is("(") && name == "format":
		pattern := s.At(i + 2)
		return pattern.Kind != String || isPostgresFormat(pattern.Value())
	case next.Is("("):
		return pgcatalog.HasFunction(name)
	}

	isAlone := len(s) == 2 // otherwise, user is more likely a column
	return pgcatalog.HasRelation(name) || s[i].isAny("current_user", "session_user", "current_role") || (isAlone && s[i].Is("user"))
}

// firstName returns the first part of a name. isQualifier is true if a dot follows it.
func (a *adapter) firstName(t Token, isQualifier bool) string {
	if isQualifier && t.name() == "information_schema" {
		return pgcatalog.InformationSchema
	}
	return t.Text
}
