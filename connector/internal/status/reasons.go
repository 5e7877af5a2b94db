package status

// What is wrong with a connector, a sentence each.

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/ingest"
)

// What makes a connector unhealthy, or is worth a hint: each says what is wrong, where, and what to
// do.

const (
	refusedShare = 20    // one record in so many may be refused without making the cluster unhealthy
	filledRows   = 1_000 // from so many rows on a column without any value is worth a hint
	namedMost    = 8     // partitions or columns in a sentence
)

// reasons say why a connector is not healthy; each follows its name.
func (m *mergedConnector) reasons() (list []string) {
	for _, topic := range slices.Sorted(maps.Keys(m.absent)) {
		list = append(list, fmt.Sprintf(": topic %s cannot be read: %s", topic, m.absent[topic]))
	}
	if m.State == api.ConnectorStarting && m.Reason == "" {
		m.Reason = "the consumer group has not given it partitions yet"
	}
	if m.unreadable() {
		m.Reason = "none of its topics can be read"
	} else if m.State != api.ConnectorRunning && m.State != api.ConnectorPaused {
		list = append(list, fmt.Sprintf(" is %s: %s", m.State, m.Reason))
	}
	for _, silent := range m.silent {
		list = append(list, fmt.Sprintf(": %s; rows do not come, or the lag is not known: check the brokers and the way to them", silent))
	}
	list = append(list, m.unreadReasons()...)
	for _, p := range m.Partitions {
		if p.Held {
			list = append(list, fmt.Sprintf(": partition %d of %s %s", p.Partition, p.Topic, p.Reason))
		}
	}
	if m.refusesMany() {
		list = append(list, ": "+m.refused())
	}
	return list
}

// unreadable tells whether a connector has no partition because its topics cannot be read.
func (m *mergedConnector) unreadable() bool {
	return len(m.absent) > 0 && len(m.Partitions) == 0 && (m.State == api.ConnectorRunning || m.State == api.ConnectorStarting)
}

// unreadReasons has a sentence for each topic and reader.
func (m *mergedConnector) unreadReasons() (list []string) {
	type share struct{ topic, reader string }
	shares := map[share][]string{}
	var order []share
	for _, p := range m.Partitions {
		if p.State != api.ConnectorUnassigned || p.Reader == "" && m.State == api.ConnectorStarting {
			continue // that the connector starts is said
		}
		k := share{p.Topic, p.Reader}
		if shares[k] == nil {
			order = append(order, k)
		}
		shares[k] = append(shares[k], strconv.Itoa(int(p.Partition)))
	}
	for _, k := range order {
		what, verb := "partition ", "is"
		if len(shares[k]) > 1 {
			what, verb = "partitions ", "are"
		}
		what += shorten(shares[k]) + " of " + k.topic + " " + verb
		if k.reader == "" {
			list = append(list, fmt.Sprintf(": %s read by no node just now: the consumer group finds one within a minute", what))
			continue
		}
		list = append(list, fmt.Sprintf(": %s read by another consumer of its group %s, %s, so the rows do not come here: stop that one, or give it a group of its own", what, m.group, k.reader))
	}
	return list
}

// hints are worth a look, though the connector is as healthy as without them.
func (m *mergedConnector) hints() (list []string) {
	if m.recent.Refused > 0 && !m.refusesMany() {
		list = append(list, m.refused())
	}
	if f := &m.filled; f.Rows >= filledRows && len(f.Empty) > 0 {
		noun, path := "column ", "its path"
		if len(f.Empty) > 1 {
			noun, path = "columns ", "their paths"
		}
		list = append(list, fmt.Sprintf("%s%s of %s had no value in any of the last %d records: check %s in `fields`", noun, shorten(f.Empty), m.Table, f.Rows, path))
	}
	return list
}

// matchedInPart names the topics that are read because the pattern matches somewhere in their
// names.
func (m *mergedConnector) matchedInPart(pattern string) []string {
	whole, err := regexp.Compile(configs.WholePattern(pattern))
	if pattern == "" || err != nil {
		return nil
	}
	var topics []string
	for _, p := range m.Partitions {
		if !whole.MatchString(p.Topic) && !slices.Contains(topics, p.Topic) {
			topics = append(topics, p.Topic)
		}
	}
	if len(topics) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("its `topics_regex` matches only a part of the names of %s; if they are not meant, write %s", shorten(topics), whole)}
}

// refusesMany tells whether too many records are refused: more than a single one, unless there was
// no other.
func (m *mergedConnector) refusesMany() bool {
	r := &m.recent
	return r.Refused*refusedShare > r.Records && (r.Refused > 1 || r.Records == 1)
}

// refused says how many records were refused, and why most of them.
func (m *mergedConnector) refused() string {
	r := &m.recent
	verb := "were"
	if r.Refused == 1 {
		verb = "was"
	}
	text := fmt.Sprintf("%d of %d records of the last %d minutes %s refused", r.Refused, r.Records, int(ingest.RecentSpan.Minutes()), verb)
	if len(r.Refusals) > 0 {
		top := slices.MaxFunc(r.Refusals, func(a, b api.Refusal) int { return int(a.Records - b.Records) })
		if len(r.Refusals) > 1 {
			text += fmt.Sprintf(", %d of them", top.Records)
		}
		text += " for " + strings.TrimSpace(top.Example)
	}
	return text + ". To see them: nyala dead-letters list --state new"
}

// shorten names the first of a list, and how many more there are.
func shorten(list []string) string {
	if len(list) <= namedMost {
		return strings.Join(list, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(list[:namedMost], ", "), len(list)-namedMost)
}
