//go:build external

package postgres

// Runs one statement on both servers, and compares the answers.

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"nyala/test/internal/rig"
)

// answer is what a server returns for a statement.
type answer struct {
	parameters, columns []uint32 // the types
	rows                [][]string
	err                 *pgconn.PgError
}

// answer describes a statement before it binds the parameters, as pgx and asyncpg do.
func (c *client) answer(s statement) (a answer) {
	var err error
	if s.values != nil {
		var description *pgconn.StatementDescription
		description, err = c.PgConn().Prepare(c.t.Context(), "", s.sql, s.types)
		if err == nil {
			a.parameters = description.ParamOIDs
		}
	}
	if err == nil {
		err = c.readAnswer(s, &a)
	}
	if err != nil && !errors.As(err, &a.err) {
		c.t.Fatalf("%s: %v", s, err)
	}
	return a
}

func (c *client) readAnswer(s statement, a *answer) error {
	var values [][]byte
	for _, value := range s.values {
		values = append(values, []byte(value))
	}
	reader := c.PgConn().ExecParams(c.t.Context(), s.sql, values, s.types, nil, nil)
	for _, field := range reader.FieldDescriptions() {
		a.columns = append(a.columns, field.DataTypeOID)
	}
	for reader.NextRow() {
		var row []string
		for _, value := range reader.Values() {
			if value == nil {
				value = []byte(nullValue)
			}
			row = append(row, string(value))
		}
		a.rows = append(a.rows, row)
	}
	_, err := reader.Close()
	return err
}

// outcome is how two answers relate. Those from otherRows on are silent differences.
type outcome int

const (
	equal outcome = iota
	bothFail
	gatewayFails
	otherRows
	postgresFails
	otherType
	otherParameter
)

var outcomeNames = []string{"equal", "both fail", "only the gateway fails", "other rows", "only PostgreSQL fails", "other type",
	"other type of a parameter"}

func (o outcome) String() string { return outcomeNames[o] }

func (o outcome) isSilent() bool { return o >= otherRows }

// likeness is how close two values or results are.
type likeness int

const (
	identical    likeness = iota
	sameButZeros          // numerics with more or fewer trailing zeros
	sameButRounding
	unlike
)

// verdict is the result of a comparison.
type verdict struct {
	outcome           outcome
	likeness          likeness // of the rows, if both servers returned some
	postgres, gateway string   // what differs
	code              string   // the SQLSTATE, if only one server fails
}

func judge(sql string, theirs, ours answer) verdict {
	switch {
	case theirs.err != nil && ours.err != nil:
		return verdict{outcome: bothFail, postgres: theirs.err.Message}
	case ours.err != nil:
		return verdict{outcome: gatewayFails, postgres: describeRows(theirs.rows), gateway: ours.err.Message, code: ours.err.Code}
	case theirs.err != nil:
		return verdict{outcome: postgresFails, postgres: theirs.err.Message, gateway: describeRows(ours.rows), code: theirs.err.Code}
	case len(theirs.columns) != len(ours.columns):
		return verdict{outcome: otherRows, postgres: describeRows(theirs.rows), gateway: describeRows(ours.rows)}
	}

	v := compareRows(sql, theirs, ours)
	if v.likeness == unlike {
		v.outcome = otherRows
	} else if want, got := firstOtherType(theirs.columns, ours.columns); want != got {
		v.outcome, v.postgres, v.gateway = otherType, want, got
	} else if want, got := firstOtherType(theirs.parameters, ours.parameters); want != got {
		v.outcome, v.postgres, v.gateway = otherParameter, want, got
	}
	return v
}

// scalarTypes has the types that are compared. Every driver reads varchar as it reads text.
var scalarTypes = map[uint32]string{
	pgtype.BoolOID: "boolean", pgtype.Int2OID: "smallint", pgtype.Int4OID: "integer", pgtype.Int8OID: "bigint",
	pgtype.Float4OID: "real", pgtype.Float8OID: "double precision", pgtype.NumericOID: "numeric",
	pgtype.TextOID: "text", pgtype.VarcharOID: "text", pgtype.ByteaOID: "bytea", pgtype.UUIDOID: "uuid",
	pgtype.DateOID: "date", pgtype.TimeOID: "time", pgtype.TimestampOID: "timestamp", pgtype.TimestamptzOID: "timestamptz",
	pgtype.IntervalOID: "interval",
}

func firstOtherType(theirs, ours []uint32) (want, got string) {
	if len(theirs) != len(ours) {
		return fmt.Sprint(theirs), fmt.Sprint(ours)
	}
	for i := range theirs {
		want, got = scalarTypes[theirs[i]], scalarTypes[ours[i]]
		if got == "" {
			got = fmt.Sprint("the type ", ours[i])
		}
		if want != "" && want != got {
			return want, got
		}
	}
	return "", ""
}

// rounding matches the operations whose last digits may differ: sums of floats, whose order is not
// defined, and numerics that do not end, of which the gateway keeps fewer digits.
var rounding = regexp.MustCompile(`/|\^|numeric|decimal|\b(sum|avg|stddev\w*|var\w*|corr|percentile_cont|sqrt|ln|log|exp|power)\(`)

// compareRows ignores the order of the rows, unless the statement defines it.
func compareRows(sql string, theirs, ours answer) (v verdict) {
	isSorted := slices.Contains(outerTokens(sql), "order")
	mayRound := rounding.MatchString(sql)
	compare := func(want, got []string) (worst likeness) {
		for i := 0; i < len(want) && worst != unlike; i++ {
			worst = max(worst, compareValues(theirs.columns[i], want[i], got[i]))
		}
		if worst == sameButRounding && !mayRound {
			return unlike
		}
		return worst
	}

	var missing [][]string
	extra := slices.Clone(ours.rows)
	for _, want := range theirs.rows {
		candidates := extra
		if isSorted {
			candidates = extra[:min(1, len(extra))]
		}
		found := slices.IndexFunc(candidates, func(got []string) bool { return compare(want, got) != unlike })
		if found < 0 {
			missing = append(missing, want)
			if isSorted {
				break
			}
			continue
		}
		v.likeness = max(v.likeness, compare(want, extra[found]))
		extra = slices.Delete(extra, found, found+1)
	}
	if len(missing)+len(extra) == 0 {
		return v
	}

	// The first column is usually a key, so show the gateway's row for the same key first.
	if missing != nil && !isSorted {
		if i := slices.IndexFunc(extra, func(got []string) bool { return got[0] == missing[0][0] }); i > 0 {
			extra[0], extra[i] = extra[i], extra[0]
		}
	}
	return verdict{likeness: unlike, postgres: describeRows(missing), gateway: describeRows(extra)}
}

var trailingZeros = regexp.MustCompile(`(\.\d*[1-9])0+$|\.0+$`)

func compareValues(postgresType uint32, want, got string) likeness {
	if want == got {
		return identical
	}
	tolerance := 1e-11
	switch postgresType {
	case pgtype.Float8OID:
	case pgtype.Float4OID:
		// Several shortest texts can stand for one real.
		if isSameReal(want, got) {
			return identical
		}
		tolerance = 1e-6
	case pgtype.NumericOID:
		if withoutZeros(want) == withoutZeros(got) {
			return sameButZeros
		}
		if !isRounded(want, got) {
			return unlike
		}
	default:
		return unlike
	}

	x, errX := strconv.ParseFloat(want, 64)
	y, errY := strconv.ParseFloat(got, 64)
	switch {
	case errX != nil || errY != nil:
		return unlike
	case x == 0 && y == 0:
		return sameButZeros // one of them is negative
	case math.Abs(x-y) <= tolerance*max(1, math.Abs(x)):
		return sameButRounding
	}
	return unlike
}

func isSameReal(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 32)
	y, errY := strconv.ParseFloat(b, 32)
	return errX == nil && errY == nil && x == y && x != 0
}

func withoutZeros(number string) string { return trailingZeros.ReplaceAllString(number, "$1") }

// isRounded reports whether one of the servers had a reason to round a numeric: PostgreSQL's is too
// long for the gateway, or it ends before the gateway's, as a large quotient does.
func isRounded(want, got string) bool {
	decimals := func(number string) int {
		_, fraction, _ := strings.Cut(number, ".")
		return len(fraction)
	}
	digits := len(strings.TrimLeft(strings.Replace(withoutZeros(want), ".", "", 1), "-0"))
	return decimals(withoutZeros(want)) >= 12 || digits >= 14 || decimals(want) < decimals(withoutZeros(got))
}

func describeRows(rows [][]string) string {
	switch len(rows) {
	case 0:
		return "no row"
	case 1:
		return strings.Join(rows[0], " | ")
	}
	return fmt.Sprintf("%s, and %d more rows", strings.Join(rows[0], " | "), len(rows)-1)
}

// pair is a session of each server, in one time zone.
type pair struct {
	zone         string
	theirs, ours *client
	verdicts     map[string]verdict // by statement, because shrinking arrives at the same ones again and again
}

func (p *pair) compare(tree *phrase) verdict {
	s := tree.statement()
	v, ok := p.verdicts[s.String()]
	if !ok {
		v = judge(s.sql, p.theirs.answer(s), p.ours.answer(s))
		p.verdicts[s.String()] = v
	}
	return v
}

// inputs returns the columns that a statement names, from the row with which an answer starts.
func (p *pair) inputs(sql, answer string) string {
	id, _, _ := strings.Cut(strings.ReplaceAll(answer, ",", " "), " ")
	if _, err := strconv.Atoi(id); err != nil || !strings.HasPrefix(sql, "select id") {
		return ""
	}
	inputs := "'id=' || id"
	for _, c := range sampleColumns {
		if slices.Contains(sqlToken.FindAllString(sql, -1), c.name) {
			inputs += fmt.Sprintf(", '%s=' || quote_nullable(%[1]s)", c.name)
		}
	}
	return rig.Must(p.theirs.text("select concat_ws(' ', " + inputs + ") from samples where id = " + id))
}
