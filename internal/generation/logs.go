package generation

// The generations of the logs that have fed a table.

import (
	"math"
	"slices"
)

// TopicID is the id that Kafka gave a topic.
type TopicID = [16]byte

// Logs lists the generations of a table in the order in which they began. If several entries cover a
// record, the last one applies. A value is never modified, because views of the catalog share it.
//
// It has an entry for each topic id, and one for each partition whose offsets were renewed.
type Logs []Log

// Log is one entry: the generation of a topic's records, or of one partition's from an offset on.
type Log struct {
	Topic     TopicID `json:"topic"`
	Name      string  `json:"name,omitempty"` // "" if it is unknown; it may then be any name
	Partition int32   `json:"partition"`      // or AllPartitions
	From      int64   `json:"from,omitempty"`
	Numbers
	// Lost is the offset up to which an earlier generation had records that Kafka then lost, or 0.
	Lost int64 `json:"lost,omitempty"`
	// Awaited counts the other connectors that had read beyond From, and have yet to seek there. They
	// share the entry, so that they write a record to the same row.
	Awaited int `json:"awaited,omitempty"`
}

// AllPartitions is the partition of an entry for a complete topic.
const AllPartitions = -1

// Numbers are the two generations of a log. Use.Of chooses between them.
type Numbers struct {
	InTable int64 `json:"inTable,omitempty"` // above those of all earlier logs
	InName  int64 `json:"inName,omitempty"`  // above those of the earlier logs of the same topic name
	// Shift is added to the offsets of a copy, so that its records get the values that they have in the
	// original. Only Continued sets it.
	Shift int64 `json:"shift,omitempty"`
}

// logsKept is the number of entries above which those of deleted topics are forgotten.
const logsKept = 1024

// At returns the generation of a record, and the offset up to which later records have the same. ok is
// false if the topic has no entry.
func (logs Logs) At(topic TopicID, partition int32, offset int64) (_ Numbers, until int64, ok bool) {
	until = math.MaxInt64
	for _, l := range slices.Backward(logs) {
		if l.Topic != topic || !l.overlaps(partition) {
			continue
		}
		if l.From <= offset {
			return l.Numbers, until, true
		}
		until = min(until, l.From)
	}
	return Numbers{}, until, false
}

// Has reports whether a topic has a generation.
func (logs Logs) Has(topic TopicID) bool {
	return slices.ContainsFunc(logs, func(l Log) bool { return l.Topic == topic && l.Partition == AllPartitions })
}

// HasGeneration reports whether an entry's generation has begun.
func (logs Logs) HasGeneration(entry Log) bool {
	return slices.ContainsFunc(logs, func(l Log) bool {
		return l.Topic == entry.Topic && l.Partition == entry.Partition && l.Numbers == entry.Numbers
	})
}

// Reused reports whether the records of two generations have had an offset.
func (logs Logs) Reused(topic TopicID, partition int32, offset int64) bool {
	return slices.ContainsFunc(logs, func(l Log) bool {
		return l.Topic == topic && l.Partition == partition && l.From <= offset && offset < l.Lost
	})
}

// Outranked reports whether another topic has a higher generation than a partition's next records.
func (logs Logs) Outranked(topic TopicID, partition int32) bool {
	own, _, ok := logs.At(topic, partition, math.MaxInt64)
	return ok && slices.ContainsFunc(logs, func(l Log) bool { return l.Topic != topic && l.overlaps(partition) && l.InTable > own.InTable })
}

// FirstNames lists the names of the topics in generation 0. Only WithFirst adds more than one.
func (logs Logs) FirstNames() (names []string) {
	for _, l := range logs {
		if l.InTable == 0 && l.Partition == AllPartitions && !l.isForgotten() {
			names = append(names, l.Name)
		}
	}
	return names
}

// WithFirst adds a topic in generation 0, unless it has an entry. It is for the topics that were read
// before tables had generations.
func (logs Logs) WithFirst(topic TopicID, name string) Logs {
	if logs.Has(topic) {
		return logs
	}
	return append(slices.Clip(logs), Log{Topic: topic, Name: name, Partition: AllPartitions})
}

// WithTopic adds a topic in the next generation, unless it has an entry.
func (logs Logs) WithTopic(topic TopicID, name string) Logs {
	if logs.Has(topic) {
		return logs
	}
	return logs.with(Log{Topic: topic, Name: name, Partition: AllPartitions})
}

// Renewed moves a partition's records from an offset on to the next generation. beyond has the
// checkpoints of the connectors that have read beyond that offset. Each of them will renew it, and only
// the first begins a generation.
func (logs Logs) Renewed(topic TopicID, partition int32, from int64, beyond []int64) Logs {
	for i, l := range slices.Backward(logs) {
		if l.Topic != topic || !l.overlaps(partition) {
			continue
		}
		if l.Awaited > 0 && l.From == from {
			logs = slices.Clone(logs)
			logs[i].Awaited--
			return logs
		}
		next := Log{Topic: topic, Name: l.Name, Partition: partition, From: from}
		if len(beyond) > 0 {
			next.Lost, next.Awaited = slices.Max(beyond), len(beyond)-1
		}
		return logs.with(next)
	}
	return logs // the table has no record of the topic
}

// Continued gives the offsets [from, next) of a copy the values that the same records have in the original,
// where they start at the offset first. The table already has some of them, so they must keep their keys.
// Both logs must have a record at each of these offsets, and the original must have one generation there.
func (logs Logs) Continued(topic TopicID, partition int32, from, next int64, original TopicID, first int64) Logs {
	before, _, known := logs.At(original, partition, first)
	after, _, _ := logs.At(topic, partition, next)
	i := slices.IndexFunc(logs, func(l Log) bool { return l.Topic == topic })
	if !known || i < 0 {
		return logs
	}
	before.Shift += first - from
	return append(slices.Clip(logs), Log{Topic: topic, Name: logs[i].Name, Partition: partition, From: from, Numbers: before},
		Log{Topic: topic, Name: logs[i].Name, Partition: partition, From: next, Numbers: after})
}

// with appends an entry, numbered above all others that could yield the same key. The entries of other
// partitions cannot, so a seek that renews many partitions needs only one generation.
func (logs Logs) with(next Log) Logs {
	for _, l := range logs {
		if !l.overlaps(next.Partition) {
			continue
		}
		next.InTable = max(next.InTable, l.InTable+1)
		if l.mayShareName(next) {
			next.InName = max(next.InName, l.InName+1)
		}
	}
	return append(slices.Clip(logs), next)
}

// Trimmed forgets the oldest deleted topic if there are too many entries.
func (logs Logs) Trimmed(deleted func(TopicID) bool) Logs {
	if len(logs) <= logsKept {
		return logs
	}
	oldest := slices.IndexFunc(logs, func(l Log) bool { return !l.isForgotten() && deleted(l.Topic) })
	if oldest < 0 {
		return logs
	}
	return logs.Without(logs[oldest].Topic)
}

// Without forgets a topic. One entry without a topic and a name takes the place of all forgotten ones, so
// that their numbers are never used again.
func (logs Logs) Without(topic TopicID) Logs {
	if !slices.ContainsFunc(logs, func(l Log) bool { return l.Topic == topic }) {
		return logs
	}
	kept := Logs{{Partition: AllPartitions}}
	for _, l := range logs {
		if l.isForgotten() || l.Topic == topic {
			kept[0].Numbers = Numbers{InTable: max(kept[0].InTable, l.InTable), InName: max(kept[0].InName, l.InName)}
		} else {
			kept = append(kept, l)
		}
	}
	return kept
}

func (l Log) isForgotten() bool { return l.Topic == TopicID{} }

func (l Log) overlaps(partition int32) bool {
	return l.Partition == partition || l.Partition == AllPartitions || partition == AllPartitions
}

func (l Log) mayShareName(other Log) bool {
	return l.Name == other.Name || l.Name == "" || other.Name == ""
}
