package remedytest

// Remedy: a printed text that a test follows.

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"nyala/connector/internal/clustertest"
)

// Remedy is a printed text that a test follows. The test fails unless it ends with WantRows.
type Remedy struct {
	Text string // the remedy, and then the messages of the commands that have followed it

	c        *clustertest.Cluster
	start    int  // of the first quote in Text
	compared bool // set by WantRows, and reset by each command
}

// Follow begins to follow the remedy in a plan, an error or another output, which must have the quotes.
// A remedy that is assembled from several strings needs a quote of each.
func Follow(c *clustertest.Cluster, printed string, quotes ...string) *Remedy {
	c.T.Helper()
	r := &Remedy{Text: printed, c: c}
	for i, quote := range quotes {
		at := findQuote(r.Text, quote)
		if at < 0 {
			c.T.Fatalf("want the remedy %q in:\n%s", quote, printed)
		}
		if i == 0 {
			r.start = at
		}
	}

	t := c.T
	t.Cleanup(func() {
		if !r.compared && !t.Failed() {
			t.Errorf("the test does not compare the rows after it has followed %q", quotes)
		}
	})
	return r
}

// FollowStatus is Follow for the output of nyala status. It waits up to five minutes for the quotes.
func FollowStatus(c *clustertest.Cluster, quotes ...string) *Remedy {
	c.T.Helper()
	for began := time.Now(); ; time.Sleep(time.Second + time.Since(began)/10) {
		printed := Try(c, "status").String()
		isMissing := func(quote string) bool { return findQuote(printed, quote) < 0 }
		if !slices.ContainsFunc(quotes, isMissing) || time.Since(began) > 5*time.Minute {
			return Follow(c, printed, quotes...)
		}
	}
}

// Value returns the first group of a pattern, for a step that the remedy describes in prose.
func (r *Remedy) Value(pattern string) string {
	r.c.T.Helper()
	for _, text := range []string{r.Text[r.start:], r.Text} {
		if match := regexp.MustCompile(pattern).FindStringSubmatch(text); match != nil {
			return match[1]
		}
	}
	r.c.T.Fatalf("want %s in: %s", pattern, r.Text)
	return ""
}

// Run runs the printed command line that starts with some words, as the function Run does. It prefers the
// one that follows the first quote.
func (r *Remedy) Run(start string, values ...string) Result {
	r.c.T.Helper()
	text := r.Text
	if i := strings.Index(text[r.start:], start); i >= 0 {
		text = text[r.start+i:]
	}
	return r.note(Run(r.c, text, start, values...))
}

// Nyala runs a command that the remedy describes in prose, such as "pause the connector".
func (r *Remedy) Nyala(args ...string) Result {
	r.c.T.Helper()
	return r.note(Nyala(r.c, args...))
}

// Apply is Nyala for a change of the definition, in which pairs of old and new text are replaced.
func (r *Remedy) Apply(pairs ...string) Result {
	r.c.T.Helper()
	return r.Nyala("apply", r.Edited(pairs...))
}

// Add is Nyala for more tables and connectors.
func (r *Remedy) Add(definition string) Result {
	r.c.T.Helper()
	return r.Nyala("apply", "--add", File(r.c.T, "added.yaml", definition))
}

// note keeps a command's messages, because they may name the next step.
func (r *Remedy) note(result Result) Result {
	r.Text += "\n" + result.Stderr
	r.compared = false
	return result
}

// Edited is the function Edited for the remedy's cluster.
func (r *Remedy) Edited(pairs ...string) string {
	r.c.T.Helper()
	return Edited(r.c, pairs...)
}

// WantRows waits until a table has exactly the rows of the model, in any order, and checks that it keeps
// them. columns are separated by commas, and the values of a row by |.
func (r *Remedy) WantRows(table, columns string, model ...string) {
	r.c.T.Helper()
	model = slices.Sorted(slices.Values(model))
	var got []string
	var err error
	isEqual := func() bool {
		got, err = r.c.Table(firstNode(r.c), table, strings.Split(columns, ",")...)
		slices.Sort(got)
		return err == nil && slices.Equal(got, model)
	}

	for began := time.Now(); time.Since(began) < 2*time.Minute; time.Sleep(200*time.Millisecond + time.Since(began)/10) {
		if isEqual() {
			break
		}
	}

	// A connector that reads too much passes through the right rows on its way.
	time.Sleep(3 * time.Second)
	if !isEqual() {
		r.c.T.Fatalf("table %s has %s:\n%q, %v\nwant:\n%q\nafter following: %s", table, columns, got, err, model, r.Text)
	}
	r.compared = true
}
