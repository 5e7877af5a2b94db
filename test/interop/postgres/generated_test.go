//go:build external

package postgres

// Generated statements, whose differences from PostgreSQL are shrunk and grouped into causes.

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

var (
	generatedSeed  = flag.Uint64("generated.seed", 1, "the seed of the generated statements and of their table")
	generatedCount = flag.Int("generated.statements", 2000, "how many statements are generated")
	generatedOnly  = flag.String("generated.only", "", "run only the generated statements that match this `expression`")
	generatedList  = flag.String("generated.report", "", "also write the causes of the differences to this `file`")
)

const (
	// A statement that fails compares nothing, so neither share may grow unnoticed.
	maxGatewayFailures  = 0.02
	maxPostgresFailures = 0.03

	// shrunkErrors is how many statements are shrunk for each message of the gateway.
	shrunkErrors = 2
)

func TestGeneratedStatementsMeanTheSameAsInPostgreSQL(t *testing.T) {
	s := &survey{
		grammar: readGrammar("testdata/grammar.txt"), tolerated: readTolerated(t), outcomes: map[string]int{}, causes: map[string]*cause{},
	}
	gatewayURL, postgresURL := startSamples(t, rand.New(rand.NewPCG(*generatedSeed, 0)))
	var pairs []*pair
	for _, zone := range []string{"UTC", "Europe/Berlin"} {
		theirs, ours := connect(t, postgresURL+"&timezone="+zone), connect(t, gatewayURL+"&timezone="+zone)
		pairs = append(pairs, &pair{zone: zone, theirs: theirs, ours: ours, verdicts: map[string]verdict{}})
	}

	only := regexp.MustCompile(*generatedOnly)
	for i := range *generatedCount {
		depth := 2 + i/len(pairs)%2 // deep expressions combine more rules, and shallow ones have fewer nulls
		tree := s.grammar.draw(rand.New(rand.NewPCG(*generatedSeed, uint64(1+i))), "statement", depth)
		if only.MatchString(tree.statement().sql) {
			s.examine(pairs[i%len(pairs)], tree)
		}
	}

	report := s.report()
	t.Log(report)
	if *generatedList != "" {
		rig.Check(t, os.WriteFile(*generatedList, []byte(report), 0o600))
	}
	if count := s.outcomes[silent]; count > 0 {
		t.Errorf("%d statements differ silently in a way that the manual does not list", count)
	}
	for outcome, limit := range map[outcome]float64{gatewayFails: maxGatewayFailures, bothFail: maxPostgresFailures} {
		if count := s.outcomes[outcome.String()]; float64(count) > limit*float64(*generatedCount) {
			t.Errorf("%s: got %d of %d statements, want at most %.0f %%", outcome, count, *generatedCount, 100*limit)
		}
	}
}

// tolerance is an entry of testdata/tolerated.txt.
type tolerance struct {
	manual  string
	pattern *regexp.Regexp
}

func readTolerated(t *testing.T) (tolerated []tolerance) {
	page := strings.Join(strings.Fields(string(rig.Must(os.ReadFile("../../../docs/reference/sql-dialect.md")))), " ")
	for _, entry := range strings.Split(string(rig.Must(os.ReadFile("testdata/tolerated.txt"))), "\n\n")[1:] {
		lines := strings.Split(strings.TrimSpace(entry), "\n")
		if !strings.Contains(page, lines[0]) {
			t.Errorf("tolerated.txt quotes %q, which the manual does not say", lines[0])
		}
		for _, pattern := range lines[1:] {
			if !strings.HasPrefix(pattern, "\t#") {
				tolerated = append(tolerated, tolerance{lines[0], regexp.MustCompile(strings.TrimSpace(pattern))})
			}
		}
	}
	return tolerated
}

// What a silent difference turns out to be, once it is shrunk.
const (
	silent       = "silent differences"
	listed       = "differences that the manual lists"
	fromRounding = "differences that follow from an operand's last digits"
	fromOrder    = "errors that depend on the order of evaluation"
)

// survey collects the outcomes of all statements.
type survey struct {
	grammar   grammar
	tolerated []tolerance
	outcomes  map[string]int    // the numbers of statements
	causes    map[string]*cause // by section and title
}

// cause is a group of statements that differ in the same way.
type cause struct {
	section, title string
	count          int
	smallest       string // statement
	details        string // of that statement
}

func (s *survey) examine(p *pair, tree *phrase) {
	v := p.compare(tree)
	switch v.outcome {
	case equal:
		s.outcomes[v.outcome.String()]++
	case bothFail:
		s.outcomes[v.outcome.String()]++
		s.count(v.outcome.String(), generalize(v.postgres)).show(p, tree)
	case gatewayFails:
		s.outcomes[v.outcome.String()]++
		message := generalize(v.gateway)
		if c := s.count(v.outcome.String(), message); c.count <= shrunkErrors {
			c.show(p, s.shrink(p, tree, func(v verdict) bool { return v.outcome == gatewayFails && generalize(v.gateway) == message })[0])
		}
	default:
		// One statement can have several causes, and a listed one must not hide the others.
		worst := ""
		for _, smallest := range s.shrink(p, tree, func(v verdict) bool { return v.outcome.isSilent() }) {
			section, title := s.classify(p, smallest)
			s.count(section, title).show(p, smallest)
			if worst != silent {
				worst = section
			}
		}
		s.outcomes[worst]++
	}
}

// shrink returns the smallest statements that still differ: one for each operand that differs by
// itself, or else the statement with operands that are as simple as they can be.
func (s *survey) shrink(p *pair, tree *phrase, differs func(verdict) bool) (smallest []*phrase) {
	for _, operand := range subject(tree).operands() {
		if alone := operand.alone(); differs(p.compare(alone)) {
			smallest = append(smallest, s.shrink(p, alone, differs)...)
		}
	}
	if smallest != nil {
		return smallest
	}

	// Only the same outcome counts, so that a simpler operand does not trade this cause for another.
	outcome := p.compare(tree).outcome
	length := len(tree.statement().sql)
	for _, old := range subject(tree).descendants() {
		for _, simpler := range s.simplerThan(old) {
			candidate := tree.replace(old, simpler)
			if len(candidate.statement().sql) >= length {
				continue
			}
			if v := p.compare(candidate); v.outcome == outcome && differs(v) {
				return s.shrink(p, candidate, differs)
			}
		}
	}
	return []*phrase{tree}
}

// subject returns the phrase that a statement selects alone, or else the statement.
func subject(tree *phrase) *phrase {
	if tree.symbol.name == "alone" {
		return tree.parts[0]
	}
	return tree
}

// simplerThan returns phrases of the same symbol: two columns, and those that the phrase contains.
func (s *survey) simplerThan(old *phrase) (simpler []*phrase) {
	if old.symbol.role == "value" && len(old.parts) > 0 {
		random := rand.New(rand.NewPCG(1, 1))
		simpler = append(simpler, s.grammar.draw(random, old.symbol.name, 0), s.grammar.draw(random, old.symbol.name, 0))
	}
	for _, descendant := range old.descendants() {
		if descendant.symbol == old.symbol {
			simpler = append(simpler, descendant)
		}
	}
	return simpler
}

// classify decides what a shrunk statement's silent difference is.
func (s *survey) classify(p *pair, tree *phrase) (section, title string) {
	v := p.compare(tree)
	for _, t := range s.tolerated {
		if t.pattern.MatchString(fmt.Sprintf("%s: %s => %s", v.outcome, tree.statement(), v.postgres)) {
			return listed, t.manual
		}
	}

	// Shrinking has tried columns in place of the operands, so these are needed for the difference.
	form := subject(tree).form
	for _, operand := range subject(tree).descendants() {
		alone := p.compare(operand.alone())
		showsZeros := alone.likeness == sameButZeros && subject(tree).symbol.name == "text"
		switch {
		case v.outcome == otherRows && (alone.likeness == sameButRounding || showsZeros):
			return fromRounding, "all forms"
		case v.outcome == postgresFails && alone.outcome == bothFail:
			return fromOrder, generalize(v.postgres) // neither server promises to evaluate an operand that it does not need
		}
	}

	switch v.outcome {
	case otherType, otherParameter:
		return silent, fmt.Sprintf("%s, %s for %s: %s", v.outcome, v.gateway, v.postgres, form)
	case postgresFails:
		return silent, fmt.Sprintf("%s, %s: %s", v.outcome, generalize(v.postgres), form)
	}
	return silent, fmt.Sprintf("%s: %s", v.outcome, form)
}

var particulars = regexp.MustCompile(`(?s)\n.*|-?\b\d[\d.]*`)

// generalize reduces a message to what the statements with the same cause have in common.
func generalize(message string) string {
	return fmt.Sprintf("%.160s", particulars.ReplaceAllString(message, "_"))
}

func (s *survey) count(section, title string) *cause {
	c := s.causes[section+title]
	if c == nil {
		c = &cause{section: section, title: title}
		s.causes[section+title] = c
	}
	c.count++
	return c
}

// show makes a statement the cause's example, unless it has a shorter one.
func (c *cause) show(p *pair, tree *phrase) {
	sql := tree.statement().String()
	if c.smallest != "" && len(c.smallest) <= len(sql) {
		return
	}
	v := p.compare(tree)
	c.smallest = sql
	c.details = fmt.Sprintf("    in %s", p.zone)
	if v.outcome == otherRows {
		c.details += " " + cmp.Or(p.inputs(sql, v.postgres), p.inputs(sql, v.gateway))
	}
	c.details += fmt.Sprintf("\n    PostgreSQL: %.200s\n    gateway:    %.300s\n", v.postgres, strings.ReplaceAll(v.gateway, "\n", " "))
	if v.outcome == bothFail {
		c.details = ""
	}
}

// report lists the causes, the most frequent of each section first.
func (s *survey) report() string {
	text := fmt.Sprintf("Seed %d, %d statements. Equal: %d.\n", *generatedSeed, *generatedCount, s.outcomes[equal.String()])
	causes := slices.SortedFunc(maps.Values(s.causes), func(a, b *cause) int {
		return cmp.Or(cmp.Compare(b.count, a.count), cmp.Compare(a.title, b.title))
	})
	for _, section := range []string{silent, gatewayFails.String(), listed, fromRounding, fromOrder, bothFail.String()} {
		text += fmt.Sprintf("\n## %s: %d statements\n", section, s.outcomes[section])
		for _, c := range causes {
			if c.section == section {
				text += fmt.Sprintf("%dx %s\n    %s\n%s", c.count, c.title, c.smallest, c.details)
			}
		}
	}
	return text
}
