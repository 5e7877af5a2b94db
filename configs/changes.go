package configs

// The differences between two configurations: those of the definition, for people, and those that
// need a restart.

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/topicpattern"
)

// Change is how one table, connector or export differs between two definitions.
type Change struct {
	Kind    string   `json:"kind"`              // table, connector or export
	Name    string   `json:"name"`              // of an export: its location
	Action  string   `json:"action"`            // add, change or remove
	Details []string `json:"details,omitempty"` // such as "~ range.retain 30d -> 90d"; they show no secret
}

// summaryKeys are the settings that describe something new.
var summaryKeys = []string{
	"primary_key", "range.retain", "range.cold.after", "range.cold.to", "expire.column", "expire.after", "kafka", "topics",
	"topics_regex", "table", "format", "start_from", "every", "by", "path", "time_zone", "start",
}

// Changes compares two results of StoredDefinition. It works on their text, so that it covers every
// key.
func Changes(from, to string) []Change {
	r, before := parseStored(from)
	_, after := parseStored(to)
	changes := []Change{}
	for _, key := range definitionKeys {
		kind := strings.TrimSuffix(key, "s")
		for _, n := range after.Get(key).List() {
			name, now := r.nameOf(n), flatten(n, "")
			if old := cmp.Or(r.child(before.Get(key), name), r.renamed(n, before.Get(key))); old == nil {
				now = slices.DeleteFunc(now, func(s leaf) bool { return !slices.Contains(summaryKeys, s.key) })
				changes = append(changes, Change{kind, name, "add", compareLeaves(nil, now)})
			} else if details := compareLeaves(flatten(old, ""), now); details != nil {
				changes = append(changes, Change{kind, name, "change", details})
			}
		}
		for _, n := range before.Get(key).List() {
			renames := func(next *yamldoc.Node) bool { return r.renamed(next, before.Get(key)) == n }
			if r.child(after.Get(key), r.nameOf(n)) == nil && !slices.ContainsFunc(after.Get(key).List(), renames) {
				changes = append(changes, Change{Kind: kind, Name: r.nameOf(n), Action: "remove"})
			}
		}
	}
	return changes
}

// Settings returns each setting in a result of StoredDefinition, by a name such as "table events:
// history". A table, connector, export or backup is also listed by itself, as in "table events".
// The values include secrets.
func Settings(text string) map[string]string {
	r, root := parseStored(text)
	all := map[string]string{}
	for _, key := range definitionKeys {
		for _, n := range root.Get(key).List() {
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
	if secretKeys[yamldoc.JoinPath("connectors[]", l.key)] {
		return yamldoc.Redacted
	}
	text := []rune(strings.Join(strings.Fields(l.text), " "))
	if len(text) > yamldoc.ExcerptLength {
		return string(text[:yamldoc.ExcerptLength]) + "…"
	}
	return cmp.Or(string(text), yamldoc.Quote(l.text))
}

func flatten(n *yamldoc.Node, path string) (leaves []leaf) {
	switch {
	case n.Kind == yamldoc.KindMapping:
		for _, e := range n.Entries {
			leaves = append(leaves, flatten(e.Value, yamldoc.JoinPath(path, e.Key.Text))...)
		}
	case path == "columns" && isListOfMappings(n): // those of an export are only names
		return flattenColumns(n, "column ")
	case path == "topics_regex":
		return []leaf{{path, topicpattern.Pattern(n.Text).String()}}
	case path == "hash":
		leaves = flatten(n.Items[0], path)
		for i, rule := range n.Items[1:] {
			leaves = append(leaves, flatten(rule, "hash["+strconv.Itoa(i+2)+"]")...)
		}
	case isListOfMappings(n):
		return []leaf{{path, mappingsJSON(n)}}
	case n.Kind == yamldoc.KindList:
		var texts []string
		for _, item := range n.Items {
			texts = append(texts, item.Text)
		}
		return []leaf{{path, flowList(texts)}}
	default:
		return []leaf{{path, n.Text}}
	}
	return leaves
}

// flattenColumns lists columns, or fields with their paths. prefix precedes each name.
func flattenColumns(n *yamldoc.Node, prefix string) (leaves []leaf) {
	for _, c := range n.Items {
		key, text := prefix+c.Get("name").Text, c.Get("type").Text
		for _, flag := range []string{"nullable", "bloom"} {
			if c.Get(flag) != nil {
				text += " " + flag
			}
		}
		for _, setting := range []string{"default", "merge", "by", "from", "set", "past", "future"} {
			if v := c.Get(setting); v != nil {
				text += " " + setting + " " + cmp.Or(v.Text,
					map[yamldoc.Kind]string{yamldoc.KindList: "[]", yamldoc.KindMapping: "{}"}[v.Kind])
			}
		}
		if round := c.Get("round"); round != nil && round.Kind == yamldoc.KindMapping {
			text += " round " + round.Get("every").Text + " in " + round.Get("time_zone").Text
		} else if round != nil {
			text += " round " + round.Text
		}
		leaves = append(leaves, leaf{key, text})
		if from := c.Get("renamed_from"); from != nil {
			leaves = append(leaves, leaf{key + renamedSuffix, strings.TrimPrefix(prefix, "column ") + from.Text})
		}
		if fields := c.Get("fields"); fields != nil {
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

// NeedRestart lists the keys that differ in next, and that a node reads only when it starts.
func (c *Config) NeedRestart(next *Config) (changed []string) {
	now := next.startSettings()
	for i, s := range c.startSettings() {
		if !reflect.DeepEqual(s.value, now[i].value) {
			changed = append(changed, s.key)
		}
	}
	return append(changed, c.changedKafkaClusters(next)...)
}

type startSetting struct {
	key   string
	value any
}

func (c *Config) startSettings() []startSetting {
	return []startSetting{
		{"access", []any{c.Access, c.Open}},
		{"cluster.name", c.Cluster.Name}, {"cluster.replicas", c.Cluster.Replicas}, {"cluster.repair_after", c.Cluster.RepairAfter},
		{"cluster.repair_rate", c.Cluster.RepairRate}, {"cluster.nodes", []any{c.Cluster.Nodes, c.Cluster.Disks}},
		{"node.memory", c.Node.MemoryBytes}, {"node.durability", c.Node.Durability}, {"node.disk", c.Node.DiskPercent},
		{"kafka", c.Kafka.fixedAtStart()},
	}
}
