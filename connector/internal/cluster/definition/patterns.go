package definition

// The check of a topics_regex from release 0.7.0 or earlier, which could match a part of a name.

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/internal/topicpattern"
)

// patternRejections rejects each pattern whose text is unchanged, but which would lose a topic because it
// matches only entire names. Nobody has decided to stop reading that topic.
func patternRejections(current, next *configs.Config, view *catalog.Snapshot) (list []configs.Rejection) {
	stored, written := current.Patterns(), next.Patterns()
	for _, name := range slices.Sorted(maps.Keys(written)) {
		// Without a revision, the connectors are from a release in which only the file had their patterns.
		former := topicpattern.Pattern(written[name].String())
		isUnchanged := view.Definition.Newest().Number == 0 || stored[name].String() == former.String()
		if former == written[name] || !isUnchanged {
			continue
		}

		lost := former.Lost(topicsOfWritten(name, current, view))
		if len(lost) == 0 {
			continue
		}
		hint := fmt.Sprintf("write topics_regex: '%s' to keep reading them, or topics_regex: '(%s)' to stop", former, written[name])
		list = append(list, reject([]string{"connectors", name, "topics_regex"}, hint,
			"connector %s would stop reading %s, because topics_regex matches only entire names",
			name, strings.Join(lost[:min(len(lost), faultsMax)], ", ")))
	}
	return list
}

// topicsOfWritten returns the sorted topics of a connector as written, which has a part for each table
// with table: "{topic}". It omits deleted topics.
func topicsOfWritten(name string, current *configs.Config, view *catalog.Snapshot) (topics []string) {
	for _, k := range current.Connectors {
		if current.WrittenName(k) == name {
			topics = append(topics, k.Topics...) // such as that of a table which has just been created
		}
	}

	for _, k := range view.Connectors {
		if written, _, _ := strings.Cut(k.Name, "."); written != name || k.Removed {
			continue
		}
		if len(k.Selectors) == 0 { // a release that did not list them
			topics = append(topics, k.Topics...)
		}
		for _, t := range k.Known {
			if !t.Deleted {
				topics = append(topics, t.Name)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}
