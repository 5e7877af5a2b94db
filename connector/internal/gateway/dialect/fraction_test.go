package dialect

import (
	"strings"
	"testing"
)

func TestComparedFractionsAreFound(t *testing.T) {
	for text, want := range map[string]string{
		"where price > '10.005'":              "10.005",
		"where (('1e-3')) <= price":           "1e-3",
		"where price between '.5' and $1":     ".5 2.5",
		"where price is distinct from '-0.5'": "-0.5",
		"where price > '10'":                  "",
		"where price > '1.5'::float":          "",
		"where round('1.5') > price":          "",
		"select '1.5', $1":                    "",
	} {
		tokens, err := tokenize(text)
		if err != nil {
			t.Fatal(err)
		}
		var numbers []string
		for _, f := range Statement(tokens).ComparedFractions([]string{"'2.5'"}) {
			numbers = append(numbers, f.Number)
		}
		if got := strings.Join(numbers, " "); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
