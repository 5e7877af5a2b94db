package catalog

// What change events have said of their source tables, and from where create_tables answers for a topic.

import (
	"cmp"
	"slices"

	"nyala/internal/mirror"
)

// NoteSource records what package mirror has found in a connector's events.
type NoteSource struct {
	Connector   string      `json:"connector"`
	Incarnation uint32      `json:"life"`
	Created     bool        `json:"created,omitempty"` // as in mirror.History
	Note        mirror.Note `json:"note"`
}

// AcknowledgeSource records that a user has dealt with changes of a connector's source. It names
// them, so that a late proposal hides no newer one.
type AcknowledgeSource struct {
	Connector string          `json:"connector"`
	Changes   []mirror.Change `json:"changes"`
}

// WatchTopics records the first listing of a connector with create_tables. From then on, what Kafka
// deletes from a matching topic is a gap, even if the topic has no table yet.
type WatchTopics struct {
	Connector string `json:"connector"`
	Pattern   string `json:"pattern"`
	// Starts are the first offsets that Kafka had, where those were not 0.
	Starts []Position `json:"starts,omitempty"`
}

// Kind implements Command.
func (NoteSource) Kind() Kind        { return KindNoteSource }
func (AcknowledgeSource) Kind() Kind { return KindAcknowledgeSource }
func (WatchTopics) Kind() Kind       { return KindWatchTopics }

// FirstEventsMax bounds Snapshot.FirstEvents. Apply enforces it, so it is part of the format.
const FirstEventsMax = 50_000

func compareFirstEvents(a, b mirror.FirstEvent) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Table, b.Table), cmp.Compare(a.Partition, b.Partition),
		cmp.Compare(a.Kafka, b.Kafka))
}

// LacksFirstEvent reports whether NoteSource would record a first event.
func (s *Snapshot) LacksFirstEvent(seen mirror.FirstEvent) bool {
	if i, found := slices.BinarySearchFunc(s.FirstEvents, seen, compareFirstEvents); found {
		return s.FirstEvents[i].TopicID != seen.TopicID
	}
	return seen.Table != "" && len(s.FirstEvents) < FirstEventsMax
}

func (cmd NoteSource) apply(c *change) Result {
	old, rejected := c.connectorOfIncarnation(cmd.Connector, cmd.Incarnation)
	if old == nil {
		return rejected
	}
	if seen := cmd.Note.Seen; c.view().LacksFirstEvent(seen) {
		s := c.edit()
		ofDeletedTopic := func(o mirror.FirstEvent) bool {
			return o.Kafka == seen.Kafka && o.Topic == seen.Topic && o.TopicID != seen.TopicID
		}
		s.FirstEvents = slices.DeleteFunc(slices.Clone(s.FirstEvents), ofDeletedTopic)
		i, _ := slices.BinarySearchFunc(s.FirstEvents, seen, compareFirstEvents)
		s.FirstEvents = slices.Insert(s.FirstEvents, i, seen)
		return c.done()
	}
	history, lacked := old.Mirror.With(cmd.Note)
	if !lacked {
		return c.unchanged()
	}
	if len(old.Mirror.Identities) == 0 {
		history.Created = cmd.Created && !cmd.Note.Combined
	}
	next := *old
	next.Mirror = history
	return c.withConnector(&next)
}

func (cmd AcknowledgeSource) apply(c *change) Result {
	old, rejected := c.connectorToNote(cmd.Connector)
	if old == nil {
		return rejected
	}
	next := *old
	next.Mirror = old.Mirror.Acknowledging(cmd.Changes)
	return c.withConnector(&next)
}

// WatchOf returns the listing of a connector with create_tables. It is zero if there is none.
func (s *Snapshot) WatchOf(connector string) WatchTopics {
	if i := slices.IndexFunc(s.Watches, func(w WatchTopics) bool { return w.Connector == connector }); i >= 0 {
		return s.Watches[i]
	}
	return WatchTopics{}
}

// A new pattern's Starts have only the topics that the former one did not match.
func (cmd WatchTopics) apply(c *change) Result {
	old := c.view().WatchOf(cmd.Connector)
	if old.Pattern == cmd.Pattern {
		return c.unchanged()
	}
	cmd.Starts = slices.Concat(old.Starts, cmd.Starts)
	s := c.edit()
	s.Watches = append(slices.DeleteFunc(slices.Clone(s.Watches), func(w WatchTopics) bool { return w.Connector == cmd.Connector }), cmd)
	return c.done()
}

// mirrors prints the state of this file.
func (p *printer) mirrors(s *Snapshot) {
	for _, k := range s.Connectors {
		for _, id := range k.Mirror.Identities {
			p.line("%s\tsource table %q with the key (%s) in topic %s", k.Name, id.Table, id.Key, id.Topic)
		}
		for _, c := range k.Mirror.Changes {
			p.line("%s\tsource change %+v", k.Name, c)
		}
	}
	for _, seen := range s.FirstEvents {
		p.line("source table %q from offset %d of %s/%d", seen.Table, seen.Offset, seen.Topic, seen.Partition)
	}
	for _, w := range s.Watches {
		p.line("%s watches %s from %v", w.Connector, w.Pattern, w.Starts)
	}
}
