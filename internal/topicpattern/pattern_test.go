package topicpattern

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var topics = []string{"orders", "orders-staging", "eu.orders", "db.a", "a", "ab", "b"}

func selected(p Pattern) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !p.Matches(topic) }), " ")
}

func TestTextMatchesEntireNames(t *testing.T) {
	for _, c := range []struct{ text, stored, topics string }{
		{`orders`, `\A(?:orders)\z`, "orders"},
		{`a|ab`, `\A(?:a|ab)\z`, "a ab"},
		{`^a|b$`, `\A(?:^a|b$)\z`, "a b"},
		{`(?i)ORDERS`, `\A(?:(?i)ORDERS)\z`, "orders"},
		{`orders.*`, `\A(?:orders.*)\z`, "orders orders-staging"},
		{`^db\.`, `\A(?:^db\.)\z`, ""},

		// Every release stores these alike, so the nodes of a rolling upgrade agree on their files.
		{`^orders$`, `^orders$`, "orders"},
		{`^a$|^b$`, `^a$|^b$`, "a b"},
		{`^db\..*`, `^db\..*`, "db.a"},
		{`.*(?:orders).*`, `.*(?:orders).*`, "orders orders-staging eu.orders"},
		{``, ``, ""},
	} {
		p, err := Parse(c.text)
		if err != nil || string(p) != c.stored || p.String() != c.text || selected(p) != c.topics {
			t.Errorf("%+v: got %v, stored as %s, shown as %s, selecting %q", c, err, string(p), p, selected(p))
		}
	}

	if _, err := Parse(`a)|(b`); err == nil {
		t.Error("an expression that is valid only inside a group was accepted")
	}
}

func TestStoredPatternKeepsItsTopics(t *testing.T) {
	for _, c := range []struct{ stored, shown, lost string }{
		{`orders`, `.*(?:orders).*`, "orders-staging eu.orders"},
		{`^db\.`, `.*(?:^db\.).*`, "db.a"},
		{`\Qdb.`, `.*(?:\Qdb.\E).*`, "db.a"},
		{`\A(?:a)|(?:b)\z`, `.*(?:\A(?:a)|(?:b)\z).*`, "ab"},
		{`^(orders)$`, `^(orders)$`, ""},
	} {
		p := Pattern(c.stored)
		if lost := strings.Join(p.Lost(topics), " "); p.String() != c.shown || lost != c.lost {
			t.Errorf("%+v: got it shown as %s, losing %q", c, p, lost)
		}
	}
}

func FuzzConversionsKeepTheTopics(f *testing.F) {
	for _, text := range []string{`a`, `^a|b$`, `.*a$|^b.*?`, `(.*a)(b.*)`, `\Qa`, `\A(?:a)\z`, `(?m)^a$`, `.*\ba.*`} {
		for _, topic := range topics {
			f.Add(text, topic)
		}
	}

	f.Fuzz(func(t *testing.T, text, topic string) {
		parsed, err := Parse(text)
		if err != nil || text == "" || len(text) > 100 || strings.Contains(topic, "\n") {
			return
		}

		longest := regexp.MustCompile(text)
		longest.Longest()
		if want := slices.Equal(longest.FindStringIndex(topic), []int{0, len(topic)}); parsed.Matches(topic) != want {
			t.Errorf("%s is stored as %s, want it to match %q: %t", text, string(parsed), topic, want)
		}

		for _, stored := range []Pattern{parsed, Pattern(text)} {
			if again, err := Parse(stored.String()); err != nil || again.Matches(topic) != stored.Matches(topic) {
				t.Errorf("%s is shown as %s, which differs for %q: %v", string(stored), stored, topic, err)
			}
		}
	})
}
