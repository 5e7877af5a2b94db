package fastpath

import (
	"strings"
	"testing"

	"nyala/connector/internal/gateway/dialect"
)

func TestSlidingWindowKeepsItsShape(t *testing.T) {
	const panel = "SELECT date_trunc('hour', ts), 1e2 FROM t WHERE ts BETWEEN 'FROM' AND 'b' AND n > CAST('2.5' AS DECIMAL(2,1)) " +
		"AND ts > now() - INTERVAL 1 DAY GROUP BY 1 LIMIT 5"
	const want = "SELECT date_trunc('hour', ts), $1 FROM t WHERE ts BETWEEN $2 AND $3 AND n > CAST($4 AS DECIMAL(2,1)) " +
		"AND ts > now() - INTERVAL 1 DAY GROUP BY 1 LIMIT 5"

	for _, from := range []string{"'a'", "'it''s $1'"} {
		if s, err := shapeOf(strings.Replace(panel, "'FROM'", from, 1)); err != nil || withoutSpaces(s.text) != withoutSpaces(want) {
			t.Errorf("got %s, %v, want %s", s.text, err, want)
		}
	}
}

func withoutSpaces(text string) string { return strings.ReplaceAll(text, " ", "") }

func FuzzShapeGetsItsLiteralsBack(f *testing.F) {
	f.Add("select 1.5, 'a' from t where x in (1,'$2', -3)and'b'=y group by 1")
	f.Add("from t where $$a$$ like 'x' or 1.e3<2")
	f.Fuzz(func(t *testing.T, sql string) {
		tokens, err := dialect.Tokenize(sql)
		s, errShape := shapeOf(sql)
		if err != nil || errShape != nil {
			return
		}

		if again, err := s.withLiterals(s.text); err != nil || !haveSameTexts(again, tokens) {
			t.Errorf("got %s, %v from the shape %s", again, err, s.text)
		}
	})
}

func haveSameTexts(a, b dialect.Statement) bool {
	for i := range max(len(a), len(b)) {
		if a.At(i).Text != b.At(i).Text {
			return false
		}
	}
	return true
}
