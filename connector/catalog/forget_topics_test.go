package catalog

import (
	"fmt"
	"testing"

	"nyala/offsets"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// topicReader is a catalog whose connector app reads topics by a pattern.
type topicReader struct {
	*replica
	topics int
}

func newTopicReader(t *testing.T, table TableSpec, settings string) *topicReader {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{NewestFormat})
	r.want(Done, CreateTable{table})
	r.want(Done, SetConnector{Name: "app", Table: table.Name, Settings: settings, Desired: Running})
	return &topicReader{replica: r}
}

// list makes a new topic known, and returns the source of its first partition.
func (r *topicReader) list(name, selector string) offsets.Source {
	r.topics++
	id := offsets.TopicID{byte(r.topics), byte(r.topics >> 8)}
	r.want(Done, ListTopics{Connector: "app", Selectors: []string{selector}, Topics: []KnownTopic{{ID: id, Name: name, Existing: 2}}})
	return offsets.Source{Connector: "app", Topic: id}
}

// read reads ten records from each of two partitions of a new topic.
func (r *topicReader) read(name string) offsets.Source {
	first := r.list(name, "/app.*")
	second := first
	second.Partition = 1
	r.want(Done, CreateCheckpoints{[]Checkpoint{{first, 0}, {second, 0}}})
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{first, 10}, {second, 10}}})
	r.propose(NoteTopic{"app", name})
	return first
}

func (r *topicReader) delete(s offsets.Source) {
	r.want(Done, NoteDeleted{Connector: "app", Topic: s.Topic})
}

// sweepAfter advances the clock by some days, and does what the leader does.
func (r *topicReader) sweepAfter(days int) {
	r.now = r.Clock() + Micros(days*microsPerDay)
	for _, command := range r.TopicsToForget(r.now) {
		r.want(Done, command)
	}
	r.want(Unchanged, ForgetTopics{"app"})
}

func (r *topicReader) fileBytes() int {
	if err := r.Save(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	_, file, _ := r.Manifest()
	return len(file)
}

// TestDailyTopicsLeaveOnlyIDsAndNames: each topic lives for a day, and the settings change now and then.
func TestDailyTopicsLeaveOnlyIDsAndNames(t *testing.T) {
	r := newTopicReader(t, events("events", 1, 0), "{}")
	live := func(days int) {
		for range days {
			r.delete(r.read(fmt.Sprintf("app-%03d", r.topics)))
			r.sweepAfter(1)
		}
	}
	live(4)
	r.want(Done, ChangeSettings{Connector: "app", Version: 2, Settings: `{"a":1}`})
	r.want(Done, SettleSettings{Connector: "app", Version: 2})
	live(46)
	before := r.fileBytes()
	live(100)

	const idAndName = 22 + len(`"app-000",`)
	if grown := r.fileBytes() - before; grown > 100*(idAndName+1) {
		t.Errorf("100 topics have added %d bytes, want at most %d for each", grown, idAndName)
	}
	k := r.connector("app")
	logs := r.Snapshot().GenerationsOf("app")
	if len(k.Known) != 7 || len(r.Checkpoints()) != 14 || len(logs) != 8 || k.Forgotten.Offsets != 143*20 || k.InForce().From != nil {
		t.Errorf("got %d topics, %d checkpoints, %d generations and %+v, want those of a week", len(k.Known), len(r.Checkpoints()),
			len(logs), k.InForce())
	}
	if newest := logs[len(logs)-1].InTable; newest != 149 {
		t.Errorf("topic 150 has generation %d, so a number was used again", newest)
	}
}

func TestWhichDeletedTopicsStay(t *testing.T) {
	for name, prepare := range map[string]func(*topicReader, offsets.Source){
		"listed again": func(r *topicReader, s offsets.Source) {
			r.want(Done, ListTopics{Connector: "app", Topics: []KnownTopic{{ID: s.Topic, Name: "app1"}}})
		},
		"deleted again": func(r *topicReader, s offsets.Source) {
			r.want(Done, ListTopics{Connector: "app", Topics: []KnownTopic{{ID: s.Topic, Name: "app1"}}})
			r.delete(s)
		},
		"paused":           func(r *topicReader, _ offsets.Source) { r.want(Done, SetDesired{Connector: "app", Desired: Paused}) },
		"removed":          func(r *topicReader, _ offsets.Source) { r.want(Done, SetRemoved{"app", true}) },
		"a copy waits":     func(r *topicReader, _ offsets.Source) { r.list("primary.app1", "/app.*") },
		"awaited by name":  func(r *topicReader, _ offsets.Source) { r.list("app2", "app1") },
		"left for a copy":  func(r *topicReader, _ offsets.Source) { r.connector("app").Known[0].Moved = true },
		"being read again": func(r *topicReader, s offsets.Source) { r.connector("app").Reread = []Position{{s.Topic, 0, 12}} },
		"a sum": func(r *topicReader, _ offsets.Source) {
			value := &r.Snapshot().Tables[0].Schema.Columns[4]
			value.Type, value.Default, value.Merge = schema.Type{Kind: schema.Int64}, nil, schema.MergeSum
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTopicReader(t, events("events", 1, 0), "{}")
			source := r.read("app1")
			r.delete(source)
			r.sweepAfter(0)
			r.sweepAfter(6)
			prepare(r, source)
			r.sweepAfter(2)
			if next, _ := r.Checkpoint(source); next != 10 {
				t.Errorf("the topic was forgotten: %+v", r.connector("app"))
			}
		})
	}
}

func TestForgottenTopicIsNotReadAgain(t *testing.T) {
	r := newTopicReader(t, events("events", 1, 0), `{"add":{"event_id":"offset"}}`)
	source := r.read("app1")
	r.want(Done, NoteDeleted{Connector: "app", Topic: source.Topic, Unread: []Skip{{Move: Move{Position: Position{source.Topic, 0, 15}}}}})
	r.sweepAfter(0)
	r.sweepAfter(7)
	if k := r.connector("app"); !r.Snapshot().IsForgotten(source.InRun(3)) || len(k.Gaps) != 1 || !k.HasRead("app1") {
		t.Fatalf("got %+v, want the topic forgotten, except for its gap and its name", k)
	}
	if logs := r.Snapshot().GenerationsOf("app"); !logs.Has(source.Topic) {
		t.Error("the generation is gone, which a replay of its dead letters needs")
	}

	table, deleted := r.Snapshot().Tables[0], r.connector("app").Forgotten.Until
	if len(r.Snapshot().ForgottenTopicWarnings(table, deleted-1)) != 1 || r.Snapshot().ForgottenTopicWarnings(table, deleted) != nil {
		t.Error("want a warning only for a replica from before the deletion")
	}

	// Neither a late owner nor the ledger of a tablet brings back its offsets.
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{source, 10}}})
	r.want(Done, RaiseMarks{[]Checkpoint{{source, 10}}, make([]offsets.Mark, 1)})
	if got := r.Checkpoints(); len(got) > 0 {
		t.Errorf("a late owner has created %v", got)
	}
	r.want(Done, SetDesired{Connector: "app", Desired: Paused})
	r.want(Done, SettleSettings{Connector: "app", Version: 2, From: []Position{{source.Topic, 0, 10}}})
	if _, complete := r.Cut("app"); !complete {
		t.Error("the pause waits for a forgotten topic")
	}

	// If it returns, only a seek starts it.
	r.want(Done, ListTopics{Connector: "app", Topics: []KnownTopic{{ID: source.Topic, Name: "app1"}}})
	r.want(Conflict, CreateCheckpoints{[]Checkpoint{{source, 0}}})
	r.want(Conflict, StartSources{Connector: "app", At: []Position{{source.Topic, 0, 0}}})
	r.want(Done, Seek{Connector: "app", Version: 2, To: []Move{{Position{source.Topic, 0, 10}, "app1"}}})
	if next, _ := r.Checkpoint(source); next != 10 || r.Snapshot().IsForgotten(source) {
		t.Errorf("after the seek: got the checkpoint %d, and %+v", next, r.connector("app").Forgotten)
	}
}
