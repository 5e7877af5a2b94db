package control

import (
	"reflect"
	"strings"
	"testing"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// replicas parses members such as "a b+ c-", where + is a voter and - is leaving. A node's name is
// one character, followed by a digit if it is not the first incarnation.
func replicas(text string) (list []catalog.Replica) {
	for _, word := range strings.Fields(text) {
		m := catalog.Member{Node: word[:1], Incarnation: strings.TrimRight(word[1:], "+-")}
		list = append(list, catalog.Replica{Member: m, Voter: strings.Contains(word, "+"), Leaving: strings.Contains(word, "-")})
	}
	return list
}

func members(text string) (list []raftlog.Member) {
	for _, r := range replicas(text) {
		list = append(list, raftlog.Member{Node: r.Node, Incarnation: r.Incarnation, Voter: r.Voter})
	}
	return list
}

func textOf(changes []memberChange) string {
	var words []string
	for _, c := range changes {
		words = append(words, []string{"add ", "promote ", "remove "}[c.action]+c.member.Node+c.member.Incarnation)
	}
	return strings.Join(words, ", ")
}

func TestPlanMembers(t *testing.T) {
	for _, c := range []struct{ name, catalog, group, want string }{
		{"nothing to do", "a+ b+ c+", "a+ b+ c+", ""},
		{"a new replica follows first", "a+ b+ c+- c2", "a+ b+ c+", "add c2"},
		{"then it gets a vote", "a+ b+ c+- c2", "a+ b+ c+ c2", "promote c2"},
		{"then the old one leaves", "a+ b+ c+- c2+", "a+ b+ c+ c2+", "remove c"},
		{"the old one has left", "a+ b+ c+- c2+", "a+ b+ c2+", ""},
		{"two join", "a+ b c", "a+ b", "promote b, add c"},
		{"the catalog says more than the group has", "a+ b+ c+", "a+ b+", ""},
	} {
		if got := textOf(planMembers(&catalog.Tablet{Replicas: replicas(c.catalog)}, members(c.group))); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestPlanFollowers(t *testing.T) {
	for _, c := range []struct{ name, nodes, votes, group, want string }{
		{"all vote", "a b c", "a+ b+ c+", "a+ b+ c+", ""},
		{"two nodes have no vote", "a b c d e", "a+ b+ c+", "a+ b+ c+ d", "add e"},
		{"a follower came back without its data", "a b c d2", "a+ b+ c+", "a+ b+ c+ d", "add d2, remove d"},
		{"a voter that is being replaced is not removed here", "a b c2", "a+ b+ c+- c2", "a+ b+ c+ c2", ""},
		{"a follower that never registered", "a b c", "a+ b+ c+", "a+ b+ c+ x", ""},
	} {
		view := &catalog.Snapshot{Tablets: []*catalog.Tablet{{ID: catalog.SystemTablet, Replicas: replicas(c.votes)}}}
		for _, r := range replicas(c.nodes) {
			view.Nodes = append(view.Nodes, &catalog.Node{Name: r.Node, Incarnation: r.Incarnation})
		}
		if got := textOf(planFollowers(view, members(c.group))); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	removed := &catalog.Snapshot{Tablets: []*catalog.Tablet{{ID: catalog.SystemTablet, Replicas: replicas("a+")}},
		RemovedNodes: []catalog.RemovedNode{{Name: "b", Past: []string{"", "2"}}}}
	if got := textOf(planFollowers(removed, members("a+ b b2 b3"))); got != "remove b, remove b2" {
		t.Errorf("a node that was removed: got %q", got)
	}
	if got := planFollowers(&catalog.Snapshot{}, members("a+")); got != nil {
		t.Errorf("without a cluster: got %v", got)
	}
}

func TestReportMembers(t *testing.T) {
	for _, c := range []struct {
		name    string
		id      catalog.TabletID
		catalog string
		group   string
		index   uint64
		want    string // "" if there is nothing to report
	}{
		{"the catalog knows it", 7, "a+ b+ c", "a+ b+ c+", 10, ""},
		{"c has a vote now", 7, "a+ b+ c", "c+ b+ a+", 11, "a+ b+ c+"},
		{"x only follows the system group", catalog.SystemTablet, "a+ b+ c", "c+ b+ a+ x", 11, "a+ b+ c+"},
		{"x was added by a leader with a stale catalog", 7, "a+ b+ c", "c+ b+ a+ x", 11, "a+ b+ c+ x"},
		{"d leaves before the group had it", 7, "a+ b+ c+ d-", "a+ b+ c+", 10, "a+ b+ c+"},
		{"an earlier leader", 7, "a+ b+ c+ d-", "a+ b+ c+", 9, ""},
	} {
		view := &catalog.Snapshot{Format: 4}
		tablet := &catalog.Tablet{ID: c.id, MembersIndex: 10, Replicas: replicas(c.catalog)}
		got, changed := reportMembers(view, tablet, members(c.group), c.index)
		want := catalog.UpdateReplicas{Tablet: c.id, Index: c.index, Group: replicas(c.want)}
		if changed != (c.want != "") || changed && !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v, want %+v", c.name, got, changed, want)
		}
	}
}
