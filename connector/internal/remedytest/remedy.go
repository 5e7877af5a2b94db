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

// Run runs the printed command line that starts with some words, including the commands after && and |.
// values are what the remedy leaves to its reader: they replace placeholders such as FILE, and the rest
// are appended. Each command must succeed. Run returns the result of the last one.
func (r *Remedy) Run(start string, values ...string) (last Result) {
	r.c.T.Helper()
	at := r.start + strings.Index(r.Text[r.start:], start)
	if at < r.start {
		at = strings.LastIndex(r.Text, start)
	}
	if at < 0 {
		r.c.T.Fatalf("want the command %q in: %s", start, r.Text)
	}

	stdin := ""
	for words := filledIn(commandLine(r.Text[at:]), values); ; {
		end := slices.IndexFunc(words, func(word string) bool { return word == "&&" || word == "|" })
		if end < 0 {
			return r.run(stdin, words[1:])
		}
		last, stdin = r.run(stdin, words[1:end]), ""
		if words[end] == "|" {
			stdin = last.Stdout
		}
		words = words[end+1:]
	}
}

// Nyala runs a command that the remedy describes in prose, such as "pause the connector".
func (r *Remedy) Nyala(args ...string) Result {
	r.c.T.Helper()
	return r.run("", args)
}

// run keeps a command's messages, because they may name the next step.
func (r *Remedy) run(stdin string, args []string) Result {
	r.c.T.Helper()
	result := mustRun(r.c, stdin, args)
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
