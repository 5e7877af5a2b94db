package configs

// The differences between two definitions, for people.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Change is how one table, connector or export differs between two definitions.
type Change struct {
	Kind    string   `json:"kind"`              // table, connector or export
	Name    string   `json:"name"`              // of an export: its location
	Action  string   `json:"action"`            // add, change or remove
	Details []string `json:"details,omitempty"` // such as "~ range.retain 30d -> 90d"; they show no secret
}

// summaryKeys are the settings that describe something new.
var summaryKeys = []string{"primary_key", "range.retain", "topics", "topics_regex", "table", "format", "start_from", "every"}

// Changes compares two results of StoredDefinition. It works on their text, so that it covers every
// key.
func Changes(from, to string) []Change {
	r, before := parseStored(from)
	_, after := parseStored(to)
	changes := []Change{}
	for _, key := range definitionKeys {
		kind := strings.TrimSuffix(key, "s")
		for _, n := range after.get(key).list() {
			name, now := r.nameOf(n), flatten(n, "")
			if old := cmp.Or(r.child(before.get(key), name), r.renamed(n, before.get(key))); old == nil {
				now = slices.DeleteFunc(now, func(s leaf) bool { return !slices.Contains(summaryKeys, s.key) })
				changes = append(changes, Change{kind, name, "add", compareLeaves(nil, now)})
			} else if details := compareLeaves(flatten(old, ""), now); details != nil {
				changes = append(changes, Change{kind, name, "change", details})
			}
		}
		for _, n := range before.get(key).list() {
			renames := func(next *node) bool { return r.renamed(next, before.get(key)) == n }
			if r.child(after.get(key), r.nameOf(n)) == nil && !slices.ContainsFunc(after.get(key).list(), renames) {
				changes = append(changes, Change{Kind: kind, Name: r.nameOf(n), Action: "remove"})
			}
		}
	}
	return changes
}

// Settings returns each setting in a result of StoredDefinition, by a name such as "table events:
// history". A table, connector, export or backup is also listed by itself, as in "table events". The
// values include secrets.
func Settings(text string) map[string]string {
	r, root := parseStored(text)
	all := map[string]string{}
	for _, key := range definitionKeys {
		for _, n := range root.get(key).list() {
			object := strings.TrimSuffix(key, "s") + " " + r.nameOf(n)
			all[object] = "exists"
			for _, l := range flatten(n, "") {
				all[object+": "+l.key] = "=" + l.text
			}
		}
	}
	return all
}

// leaf is one setting or column.
type leaf struct{ key, text string }

func (l leaf) shown() string {
	if secretKeys[join("connectors[]", l.key)] {
		return hidden
	}
	text := []rune(strings.Join(strings.Fields(l.text), " "))
	if len(text) > excerptLength {
		return string(text[:excerptLength]) + "…"
	}
	return cmp.Or(string(text), quote(l.text))
}

func flatten(n *node, path string) (leaves []leaf) {
	switch {
	case n.kind == kindMapping:
		for _, e := range n.entries {
			leaves = append(leaves, flatten(e.value, join(path, e.key.text))...)
		}
	case path == "columns":
		return flattenColumns(n, "column ")
	case path == "hash":
		leaves = flatten(n.items[0], path)
		for i, rule := range n.items[1:] {
			leaves = append(leaves, flatten(rule, "hash["+strconv.Itoa(i+2)+"]")...)
		}
	case n.kind == kindList:
		var texts []string
		for _, item := range n.items {
			texts = append(texts, item.text)
		}
		return []leaf{{path, flowList(texts)}}
	default:
		return []leaf{{path, n.text}}
	}
	return leaves
}

// flattenColumns lists columns, or fields with their paths. prefix precedes each name.
func flattenColumns(n *node, prefix string) (leaves []leaf) {
	for _, c := range n.items {
		key, text := prefix+c.get("name").text, c.get("type").text
		for _, flag := range []string{"nullable", "bloom"} {
			if c.get(flag) != nil {
				text += " " + flag
			}
		}
		for _, setting := range []string{"default", "from"} {
			if v := c.get(setting); v != nil {
				text += " " + setting + " " + cmp.Or(v.text, map[kind]string{kindList: "[]", kindMapping: "{}"}[v.kind])
			}
		}
		leaves = append(leaves, leaf{key, text})
		if from := c.get("renamed_from"); from != nil {
			leaves = append(leaves, leaf{key + renamedSuffix, strings.TrimPrefix(prefix, "column ") + from.text})
		}
		if fields := c.get("fields"); fields != nil {
			leaves = append(leaves, flattenColumns(fields, key+".")...)
		}
	}
	return leaves
}

func compareLeaves(before, after []leaf) (details []string) {
	before, details = applyRenames(before, after)
	for _, l := range after {
		if i := slices.IndexFunc(before, func(o leaf) bool { return o.key == l.key }); i < 0 {
			details = append(details, "+ "+l.key+" "+l.shown())
		} else if before[i] != l {
			details = append(details, "~ "+l.key+" "+before[i].shown()+" -> "+l.shown())
		}
	}
	for _, l := range before {
		if !slices.ContainsFunc(after, func(o leaf) bool { return o.key == l.key }) {
			details = append(details, "- "+l.key+" "+l.shown())
		}
	}
	if details == nil && !slices.Equal(before, after) {
		return []string{"~ the order of columns or fields"}
	}
	return details
}
