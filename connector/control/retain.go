package control

// How long tables keep their rows: a change waits until all nodes have it in their files.

import (
	"fmt"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
)

// lateOf is the setting as the catalog keeps it: "" is the default.
func lateOf(r *configs.Range) configs.Late {
	if r.Late == configs.LateSkip {
		return ""
	}
	return r.Late
}

// haveRetain tells whether all nodes have the table's retention in their files.
func (n Nodes) haveRetain(c catalog.SetRetain) bool {
	return n.allHave(func(l api.Local) bool { return l.Retain[c.Table] == c.Retain })
}

// RetainWait says why a table does not keep its rows for as long as the files of the nodes say. It
// is "" when it does.
func (n Nodes) RetainWait(t *catalog.Table) string {
	var values []int64
	nodes := map[int64][]string{}
	for _, name := range n.up() {
		l := n.Said[name]
		if l.Tables[t.Name] == "" {
			continue // its file does not have the table
		}
		v := l.Retain[t.Name]
		if nodes[v] == nil {
			values = append(values, v)
		}
		nodes[v] = append(nodes[v], name)
	}
	if len(values) == 0 || len(values) == 1 && values[0] == t.Retain {
		return ""
	}
	kept := t.RetainText(t.Retain)
	if len(values) > 1 {
		var each []string
		for _, v := range values {
			each = append(each, fmt.Sprintf("%s on %s", t.RetainText(v), strings.Join(nodes[v], ", ")))
		}
		return fmt.Sprintf("`retain` differs between the nodes (%s): its rows are kept %s until all have the same configuration", strings.Join(each, "; "), kept)
	}
	return fmt.Sprintf("its rows are kept %s, and soon %s", kept, t.RetainText(values[0]))
}
