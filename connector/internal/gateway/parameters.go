package gateway

// The parameters of a prepared statement. Some drivers, such as pgx and Node's pg, name no types, because PostgreSQL infers
// them. DuckDB converts a string to the type that its context needs, except for bytes and arrays.

import (
	"slices"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/pgvalue"
	"nyala/connector/internal/gateway/sqlstate"
)

type parameter struct {
	oid   uint32 // 0 if neither the client nor a cast has named a type
	isSet bool   // an array without a type, which follows IN
}

// parametersOf returns a statement's parameters, of which the client has named some types.
func parametersOf(s dialect.Statement, types []uint32) []parameter {
	parameters := make([]parameter, max(len(types), s.Parameters()))
	for i, oid := range types {
		parameters[i].oid = oid
	}
	for i, t := range s {
		n := t.ParameterNumber()
		isCast := s.At(i+1).Is("::") || s.At(i+1).Is("as") && s.At(i-2).Is("cast")
		if n > 0 && parameters[n-1].oid == 0 && isCast {
			parameters[n-1].oid = typeAt(s, i+2)
		}
	}
	return parameters
}

// typeAt returns the type whose name starts at a token, or 0.
func typeAt(s dialect.Statement, i int) uint32 {
	name := s.At(i).Value()
	for i++; slices.ContainsFunc([]string{"precision", "varying", "with", "without", "time", "zone"}, s.At(i).Is) && len(name) < 40; i++ {
		name += " " + s[i].Value()
	}
	if s.At(i).Is("(") { // timestamp(3) may still be one with a time zone
		return 0
	}
	return pgvalue.OIDOf(name, s.At(i).Is("["))
}

// withSets turns = ANY($1) into IN $1, and <> ALL($1) into NOT IN $1, if the parameter has no type. It marks those
// parameters. Unlike the elements of a list, the strings after IN take the type of the other operand.
func withSets(s dialect.Statement, parameters []parameter) (out dialect.Statement) {
	for i := 0; i < len(s); i++ {
		isIn := s[i].Is("=") && s.At(i+1).Is("any")
		isNotIn := (s[i].Is("<>") || s[i].Is("!=")) && s.At(i+1).Is("all")
		n := s.At(i + 3).ParameterNumber()
		isAlone := n > 0 && s[i+2].Is("(") && s.At(i+4).Is(")")
		if !isIn && !isNotIn || !isAlone || parameters[n-1].oid != 0 {
			out = append(out, s[i])
			continue
		}
		text := "IN " + s[i+3].Text + " "
		if isNotIn {
			text = "NOT " + text
		}
		out = append(out, dialect.Token{Text: text, Space: " "})
		parameters[n-1].isSet = true
		i += 4
	}
	return out
}

// literals returns the arguments for the values of a statement's parameters.
func (c *session) literals(s *statement, f formats, values [][]byte) (literals []string, err error) {
	literals = make([]string, len(values))
	for i, p := range s.parameters {
		if p.isSet {
			literals[i], err = c.codec.SetLiteral(f.of(i), values[i])
		} else {
			literals[i], err = c.codec.Literal(p.oid, f.of(i), values[i])
		}
		if err != nil {
			return nil, sqlstate.Errorf(sqlstate.InvalidParameterValue, "parameter $%d: %v", i+1, err)
		}
	}
	return literals, nil
}
