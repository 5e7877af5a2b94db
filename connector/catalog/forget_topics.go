package catalog

// Removes what a connector has recorded of the topics that Kafka deleted.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"nyala/internal/generation"
	"nyala/offsets"
)

// DeletedTopicsKept is how long a connector remembers a deleted topic. Meanwhile it recognizes a copy of
// the topic by its last records, and continues at its checkpoints if the deletion was an error of a broker.
// Apply uses it, so it is part of the format.
const DeletedTopicsKept = 7 * 24 * time.Hour

// ForgottenTopics is what must stay of the topics that a connector has forgotten. Their gaps stay too,
// and so do their names in Connector.Topics, because start_from does not apply to a recreated topic.
type ForgottenTopics struct {
	// IDs are their sorted ids, concatenated. The ledgers of tablets name a source for as long as they
	// exist, and would otherwise seem to be ahead of a missing checkpoint. And if such a topic returns,
	// the connector must not store its records again.
	IDs []byte `json:"ids,omitempty"`
	// Offsets counts those that it has read of them, so that nyala verify expects their rows.
	Offsets int64 `json:"offsets,omitempty"`
	// Until is when the last of them counted as deleted. A replica that is older may lack their rows.
	Until Micros `json:"until,omitempty"`
}

const topicIDBytes = len(offsets.TopicID{})

// find returns the position in IDs that an id has, or would have.
func (f ForgottenTopics) find(id offsets.TopicID) (at int, found bool) {
	i, found := sort.Find(len(f.IDs)/topicIDBytes, func(i int) int { return bytes.Compare(id[:], f.IDs[i*topicIDBytes:][:topicIDBytes]) })
	return i * topicIDBytes, found
}

// Has reports whether a topic is forgotten.
func (f ForgottenTopics) Has(id offsets.TopicID) bool {
	_, found := f.find(id)
	return found
}

func (f ForgottenTopics) with(id offsets.TopicID) ForgottenTopics {
	if at, found := f.find(id); !found {
		f.IDs = slices.Concat(f.IDs[:at], id[:], f.IDs[at:])
	}
	return f
}

func (f ForgottenTopics) without(id offsets.TopicID) ForgottenTopics {
	if at, found := f.find(id); found {
		f.IDs = slices.Concat(f.IDs[:at], f.IDs[at+topicIDBytes:])
	}
	return f
}

// MayHaveFedAfter reports whether records of these topics may have been read after a timestamp.
func (f ForgottenTopics) MayHaveFedAfter(at Micros) bool { return f.Offsets > 0 && f.Until > at }

// IsForgotten reports whether a source, of any run, is in a topic that its connector has forgotten.
func (s *Snapshot) IsForgotten(source offsets.Source) bool {
	k, ok := s.Connector(source.Plain().Connector)
	return ok && k.Forgotten.Has(source.Topic)
}

// ForgottenTopicWarnings names the connectors whose forgotten topics may have fed a table after a timestamp.
// Without checkpoints, a recovery can neither read those records again nor list them as missing.
func (s *Snapshot) ForgottenTopicWarnings(t *Table, after Micros) (warnings []string) {
	for _, k := range s.ConnectorsOf(t.Name) {
		if k.Forgotten.MayHaveFedAfter(after) {
			warnings = append(warnings, fmt.Sprintf("table %s may lack rows from the topics of connector %s that Kafka had deleted by %s",
				t.Name, k.Name, timeText(k.Forgotten.Until)))
		}
	}
	return warnings
}

// ForgetTopics notes the time for the deleted topics of a connector that have none yet, and forgets those
// that have been deleted for DeletedTopicsKept. The catalog decides which, so a late one does no harm.
type ForgetTopics struct {
	Connector string `json:"connector"`
}

// Kind implements Command.
func (ForgetTopics) Kind() Kind { return KindForgetTopics }

// TopicsToForget returns the commands that would change something at a time.
func (c *Catalog) TopicsToForget(now Micros) (commands []ForgetTopics) {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := change{base: c.view.Load(), checkpoints: c.mu.checkpoints, now: now}
	for _, k := range state.base.Connectors {
		isDue := func(t KnownTopic) bool { return t.lacksDeletionTime() || state.mayForget(k, t) }
		if slices.ContainsFunc(k.Known, isDue) {
			commands = append(commands, ForgetTopics{k.Name})
		}
	}
	return commands
}

func (t KnownTopic) lacksDeletionTime() bool { return t.Deleted && t.DeletedSince == 0 }

func (cmd ForgetTopics) apply(c *change) Result {
	old, rejected := c.connectorToNote(cmd.Connector)
	if old == nil {
		return rejected
	}

	// All topics are judged before any is forgotten, because each verdict depends on the others.
	next := *old
	next.Known = nil
	var gone []KnownTopic
	for _, topic := range old.Known {
		if topic.lacksDeletionTime() {
			topic.DeletedSince = c.now
		} else if c.mayForget(old, topic) {
			gone = append(gone, topic)
			continue
		}
		next.Known = append(next.Known, topic)
	}
	if slices.Equal(next.Known, old.Known) {
		return c.unchanged()
	}

	for _, topic := range gone {
		c.forgetTopic(&next, topic)
	}
	c.withConnector(&next)
	for _, topic := range gone {
		c.forgetGeneration(old.Table, topic.ID)
	}
	return c.done()
}

// mayForget reports whether nothing needs a topic's checkpoints any more. A topic that is merely invisible
// is not Deleted, because the owners distinguish that from a deletion.
func (c *change) mayForget(k *Connector, topic KnownTopic) bool {
	isOld := topic.Deleted && topic.DeletedSince != 0 && c.now-topic.DeletedSince >= Micros(DeletedTopicsKept.Microseconds())
	if !isOld {
		return false
	}

	// A sum would count the records of a copy twice, however late that appears.
	if c.view().SumOf(k.Table) != nil {
		return false
	}

	// Only a running connector would notice that the topic is back. A cut, a pending version and a
	// rebuild each have a list of its sources.
	isRunning := k.Desired == Running && !k.Removed && k.Coming == nil
	if !isRunning || c.view().Rebuilding(k.Table) {
		return false
	}
	return !topic.Moved && !k.mentions(topic.ID) && !c.awaitsSuccessor(k, topic)
}

// mentions reports whether a seek, a divergence, a restore or a recovery has left offsets of a topic. Those
// are compared with its checkpoints. An operator causes each of these, so such topics are few.
func (k *Connector) mentions(id offsets.TopicID) bool {
	positions := slices.Concat(k.Reread, k.Copied, k.Order.First)
	for _, run := range k.Ended {
		for _, span := range slices.Concat(run.Read, run.Lost) {
			positions = append(positions, span.Position)
		}
		for _, skip := range run.Skipped {
			positions = append(positions, skip.Position)
		}
	}
	for _, d := range k.Diverged {
		positions = append(positions, d.Position)
	}
	for _, l := range k.Lagging {
		positions = append(positions, l.Position)
	}
	for _, a := range slices.Concat(k.Ahead, k.Carried) {
		positions = append(positions, a.Position)
	}
	return slices.ContainsFunc(positions, func(p Position) bool { return p.Topic == id })
}

// awaitsSuccessor reports whether an owner may yet have to compare another topic with this one: because a
// possible copy exists and is not being read, or because the connector waits for a topic of this name.
func (c *change) awaitsSuccessor(k *Connector, topic KnownTopic) bool {
	awaited := slices.Contains(k.Selectors, topic.Name)
	for _, other := range k.Known {
		if other.Deleted || !MayBeCopies(other.Name, topic.Name) {
			continue
		}
		if _, started := c.checkpoints.Get(offsets.Source{Connector: k.Name, Topic: other.ID}); !started {
			return true
		}
		awaited = false
	}
	return awaited
}

// MayBeCopies reports whether two topics have names that a mirror could have given the same topic.
// MirrorMaker turns orders into primary.orders.
func MayBeCopies(a, b string) bool {
	return a[strings.LastIndex(a, ".")+1:] == b[strings.LastIndex(b, ".")+1:]
}

// forgetTopic removes a topic's checkpoints, and its offsets from k, which must not be in a view.
func (c *change) forgetTopic(k *Connector, topic KnownTopic) {
	k.Forgotten = k.Forgotten.with(topic.ID)
	k.Forgotten.Offsets += c.checkpoints.ForgetTopic(k.Name, topic.ID)
	k.Forgotten.Until = max(k.Forgotten.Until, topic.DeletedSince)

	ofTopic := func(p Position) bool { return p.Topic == topic.ID }
	k.Versions = slices.Clone(k.Versions)
	for i, version := range k.Versions {
		k.Versions[i].From = omitting(version.From, ofTopic)
	}
	k.DeletedLetters = omitting(k.DeletedLetters, ofTopic)
	k.Truncations = omitting(k.Truncations, func(t Truncation) bool { return ofTopic(t.Position) })
}

// omitting returns a copy of a list without some elements. An empty one is nil, as after a reload.
func omitting[T any](list []T, omits func(T) bool) (kept []T) {
	for _, e := range list {
		if !omits(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

// forgetGeneration removes a topic's generation once no connector of the table knows the topic. If the key
// or the version has offsets, a replay of the topic's dead letters needs the generation, and Logs.Trimmed
// bounds the list instead.
func (c *change) forgetGeneration(table string, id offsets.TopicID) {
	for _, k := range c.view().ConnectorsOf(table) {
		_, knows := k.findTopic(id)
		if knows || c.view().identifiesByOffset(k) {
			return
		}
	}
	c.changeGenerations(table, func(logs generation.Logs) generation.Logs { return logs.Without(id) })
}

// identifiesByOffset reports whether a connector fills the primary key or the version with offsets.
func (s *Snapshot) identifiesByOffset(k *Connector) bool {
	var settings struct {
		Add map[string]string `json:"add"`
	}
	t, ok := s.Table(k.Table)
	if !ok || json.Unmarshal([]byte(k.InForce().Settings), &settings) != nil {
		return true
	}
	var key []string
	for _, position := range t.Schema.Key {
		key = append(key, t.Schema.Columns[position].Name)
	}
	return generation.UseOf(settings.Add, key, t.Schema.VersionColumnName()).Column() != ""
}

// checkForgotten rejects the start of a source in a forgotten topic, which the table has records of.
func (c *change) checkForgotten(connector string, starts []Position) Result {
	k, ok := c.view().Connector(connector)
	for _, p := range starts {
		if ok && k.Forgotten.Has(p.Topic) {
			return reject(Conflict, "topic %s was deleted more than a week ago and exists again with the same id, but its checkpoints are "+
				"forgotten: pause the connector, and run nyala connector seek to the first records that the table lacks",
				k.Topic(p.Topic).Name)
		}
	}
	return Result{}
}

// forgetsTopics reports whether ForgetTopics has changed the connector.
func (k SavedConnector) forgetsTopics() bool {
	return k.Forgotten.Until != 0 || slices.ContainsFunc(k.Known, func(t KnownTopic) bool { return t.DeletedSince != 0 })
}
