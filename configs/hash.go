package configs

// Parsing and printing of a table's hash rules.

import (
	"slices"
	"strconv"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// readHash reads the hash partitioning: one rule, or a list. The default is one bucket.
func (t *tableSettings) readHash() {
	n := t.Node("hash")
	if len(n.List()) == 0 {
		t.Hash = t.readHashRule(n)
		return
	}
	var hashed []string
	for i, item := range n.Items {
		rule := t.readHashRule(item)
		if k := slices.IndexFunc(rule.Columns, func(c string) bool { return slices.Contains(hashed, c) }); k >= 0 {
			t.Report(item.At, t.Object("hash"), yamldoc.Problemf("column %s is in two rules", rule.Columns[k]).
				WithHint("list different columns in each rule; without columns, a rule hashes the entire primary key"))
		}
		hashed = append(hashed, rule.Columns...)
		if i == 0 {
			t.Hash = rule
		} else {
			t.Hash.More = append(t.Hash.More, rule)
		}
		if tablets := t.Hash.tablets(); tablets > maxBuckets {
			t.Report(item.At, t.Object("hash"), yamldoc.Problemf("got %d buckets in total, want at most %d", tablets, maxBuckets).
				WithHint("the buckets of the rules multiply"))
			return
		}
	}
}

func (t *tableSettings) readHashRule(rule *yamldoc.Node) Hash {
	s := t.section.section(rule, "tables[].hash", t.Object("hash"), t.At)
	h := Hash{Columns: slices.Clone(t.rowKey()), Buckets: defaultBuckets}
	if n := s.Node("columns"); n != nil {
		found, ok := yamldoc.List(s.Section, "columns", anyText)
		object := s.Object("columns")
		for _, l := range found {
			t.inKey(t.column(l.Value, l.At, object), l.At, object, "only key columns can be hashed")
		}
		if ok && len(found) == 0 {
			s.Report(n.At, object, yamldoc.Problem{Message: "got no column, want one or more primary key columns",
				Hint: "remove it to hash the entire primary key"})
		}
		h.Columns = yamldoc.Values(found)
	}
	if s.Present && s.Node("buckets") == nil {
		s.ReportMissing("buckets", "set the number of tablets to distribute the rows across, such as buckets: 4")
	}
	h.Buckets = yamldoc.Optional(s.Section, "buckets", defaultBuckets, parseInteger(1, maxBuckets, "a number of buckets")).Value
	return h
}

// tablets returns the number of tablets of one range.
func (h Hash) tablets() int {
	n := h.Buckets
	for _, rule := range h.More {
		n *= rule.Buckets
	}
	return n
}

func (h Hash) yaml() string {
	rules := []string{flowMapping("columns", flowList(h.Columns), "buckets", strconv.Itoa(h.Buckets))}
	if len(h.More) == 0 {
		return rules[0]
	}
	for _, rule := range h.More {
		rules = append(rules, rule.yaml())
	}
	return "[" + strings.Join(rules, ", ") + "]"
}
