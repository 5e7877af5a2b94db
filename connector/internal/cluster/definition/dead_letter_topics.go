package definition

// Connectors that read another's dead_letter_topic into the same table. A dead letter then has two ways
// to the table: that topic, and a replay.

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"nyala/configs"
	"nyala/connector/catalog"
)

const replayHint = "use nyala dead-letters replay instead, or fill another table"

// DeadLetterReader returns a connector that writes the dead letters of a connector to the same table, or
// has done so. It returns "" if there is none. They may pass the dead_letter_topic of others on their way.
func DeadLetterReader(connector string, defined []configs.Connector, view *catalog.Snapshot) string {
	i := slices.IndexFunc(defined, func(k configs.Connector) bool { return k.Name == connector })
	if i < 0 || defined[i].DeadLetterTopic == "" {
		return ""
	}
	of := defined[i]
	topics := []string{of.DeadLetterTopic}
	for next := 0; next < len(topics); next++ {
		for _, k := range defined {
			known, exists := view.Connector(k.Name)
			reads := k.Reads(topics[next]) || exists && slices.Contains(known.Topics, topics[next])
			if !reads || k.Kafka != of.Kafka || k.Name == of.Name {
				continue
			}
			if k.Table == of.Table {
				return k.Name
			}
			if k.DeadLetterTopic != "" && !slices.Contains(topics, k.DeadLetterTopic) {
				topics = append(topics, k.DeadLetterTopic)
			}
		}
		for _, k := range view.ConnectorsOf(of.Table) {
			removed := !slices.ContainsFunc(defined, func(o configs.Connector) bool { return o.Name == k.Name })
			if removed && slices.Contains(k.Topics, topics[next]) {
				return k.Name
			}
		}
	}
	return ""
}

// checkDeadLetterTopics rejects a new reader of dead letters for a table with a sum, because earlier replays
// may have counted them. It only warns of an existing one, or of one in a cluster's first definition, because
// releases accepted that. view is before with the tables' next names.
func checkDeadLetterTopics(current, next *configs.Config, before, view *catalog.Snapshot) (warnings []string, no []configs.Rejection) {
	former := withFormerDeadLetterTopics(current, next)
	for _, k := range next.Connectors {
		existing := DeadLetterReader(k.Name, current.Connectors, before)
		reader, sum := DeadLetterReader(k.Name, next.Connectors, view), sumOf(next.TableOf(k))
		guarded := reader != ""
		if !guarded {
			reader = DeadLetterReader(k.Name, former, view)
		}
		if reader == "" {
			continue
		}
		text := fmt.Sprintf("connector %s writes the dead letters of connector %s to the same table %s", reader, k.Name, k.Table)
		switch {
		case sum == "" && reader != existing:
			warnings = append(warnings, text+": a replay of them would write their records twice")
		case sum == "":
		case reader != existing && len(current.Tables) > 0:
			no = append(no, reject([]string{"connectors", reader}, replayHint,
				"column %s is a sum, and could count records twice: %s", sum, text))
		case guarded:
			warnings = append(warnings, fmt.Sprintf("%s: a replay rejects them, because the sum %s would count them twice", text, sum))
		default:
			warnings = append(warnings, fmt.Sprintf("%s, and a replay will no longer know that: delete those dead letters, or the sum "+
				"%s can count them twice", text, sum))
		}
	}
	if no == nil {
		no = checkEarlierDeadLetterTopics(current, next, view)
	}
	return warnings, no
}

// checkEarlierDeadLetterTopics rejects a connector of a table with a sum that begins to read a
// topic to which any kept revision sent the table's dead letters. That may have been its own, or
// that of a removed connector.
func checkEarlierDeadLetterTopics(current, next *configs.Config, view *catalog.Snapshot) (no []configs.Rejection) {
	senders := sync.OnceValue(func() []configs.Connector { return deadLetterSenders(view) })
	for _, k := range next.Connectors {
		var was configs.Connector
		if i := slices.IndexFunc(current.Connectors, func(o configs.Connector) bool { return o.Name == k.Name }); i >= 0 {
			was = current.Connectors[i]
		}
		sum := sumOf(next.TableOf(k))
		if sum == "" || slices.Equal(k.Topics, was.Topics) && k.TopicsRegex == was.TopicsRegex {
			continue
		}
		for _, of := range senders() {
			begins := k.Reads(of.DeadLetterTopic) && !was.Reads(of.DeadLetterTopic)
			if begins && of.Table == k.Table && of.Kafka == k.Kafka {
				no = append(no, reject([]string{"connectors", k.Name}, replayHint,
					"column %s is a sum, and could count records twice: connector %s reads topic %s, which has dead letters of "+
						"connector %s", sum, k.Name, of.DeadLetterTopic, of.Name))
				break
			}
		}
	}
	return no
}

// deadLetterSenders lists the connectors with a dead_letter_topic in the kept revisions, each
// with the name that its table has in view. It omits those whose table was dropped.
func deadLetterSenders(view *catalog.Snapshot) (list []configs.Connector) {
	for _, r := range view.Definition.Revisions {
		if !strings.Contains(r.Text, "dead_letter_topic") {
			continue
		}
		d, err := configs.ParseStoredDefinition(r.Text)
		if err != nil { // it is of a newer release
			continue
		}
		for _, k := range d.Connectors {
			if known, exists := view.Connector(k.Name); exists && k.DeadLetterTopic != "" {
				k.Table = known.Table
				list = append(list, k)
			}
		}
	}
	return list
}

// withFormerDeadLetterTopics returns the next connectors, each with the dead_letter_topic that it has now.
func withFormerDeadLetterTopics(current, next *configs.Config) []configs.Connector {
	list := slices.Clone(next.Connectors)
	for i, k := range list {
		if j := slices.IndexFunc(current.Connectors, func(o configs.Connector) bool { return o.Name == k.Name }); j >= 0 {
			list[i].DeadLetterTopic = current.Connectors[j].DeadLetterTopic
		}
	}
	return list
}
