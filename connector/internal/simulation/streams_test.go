package simulation

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// topic is the model of everything produced to a topic.
type topic struct {
	name       string
	space      int64 // its keys begin here, so that those of the topics of a table differ
	repeat     bool  // keys repeat, always in the same partition
	deletes    bool  // some records have no value
	ranged     bool  // the table has a range column; rows span several days
	minutes    bool  // the table keeps ten one-minute ranges; rows are on time, late or early
	far        bool  // some rows are from a long-past year
	retained   bool  // the table keeps its rows for some ranges, and some are older
	floor      int64 // the table has dropped the ranges below, in microseconds
	compacted  bool  // the topic is compacted
	releases   bool  // all records are deletes
	tame       bool  // no record has a wild time
	nested     bool  // records have the field parts
	partitions int32 // currently
	begun      int32 // partitions at the start, which determine a key's partition

	keys    map[int64][]record // what happened to each key, in the order of its partition
	letters map[place]bool     // records that cannot be rows
	odd     map[place]record   // records that are rows or dead letters, depending on the settings
	ends    map[int32]int64    // the offset after each partition's last produced record or marker
	deleted map[int32]int64    // the log begins here
	next    int64              // key
}

// stream is a topic flowing through a connector into a table.
type stream struct {
	*topic
	connector string
	table     string
	write     string // upsert, insert or changes
	skip      bool   // offsets that are lost before they are read become rows of nyala.gaps
	latest    bool   // records from before the connector's start are not read
	regex     bool   // the connector finds its topic by a pattern
	short     bool   // the table has the shortest possible history
	rival     *topic // another topic writes the same keys to the same table, so the result depends on timing
}

type place struct {
	partition int32
	offset    int64
}

// record is what happened to one key at one offset.
type record struct {
	place
	key     int64 // of an odd one
	deletes bool
	hash    uint64
}

func hashOf(text []byte) uint64 {
	h := fnv.New64a()
	h.Write(text)
	return h.Sum64()
}

// streamOf is a topic with a connector and a table of its own.
func streamOf(t *topic, write string) *stream {
	t.partitions = t.begun
	t.keys, t.letters, t.odd = map[int64][]record{}, map[place]bool{}, map[place]record{}
	t.ends, t.deleted = map[int32]int64{}, map[int32]int64{}
	return &stream{topic: t, connector: t.name, table: t.name, write: write}
}

// newStreams draws a seed's streams. The first has unique keys and every other topic feature.
func newStreams(rng *rand.Rand) []*stream {
	of := streamOf
	events := of(&topic{name: "events", begun: 4}, "upsert")
	twin := &stream{topic: events.topic, connector: "twin", table: "twin", write: "insert"}
	guests := of(&topic{name: "guests", begun: 2, space: 1 << 32}, "upsert") // two connectors write one table
	guests.table = events.table
	visits := of(&topic{name: "visits", begun: 2, space: 2 << 32}, "upsert") // one connector reads two topics
	visits.table, visits.connector = events.table, events.connector
	lossy := of(&topic{name: "lossy", begun: 2}, "insert")
	lossy.skip = true
	latest := of(&topic{name: "latest", begun: 2}, "insert")
	latest.latest = true
	accounts := of(&topic{name: "accounts", repeat: true, begun: 2}, "upsert")
	accounts.regex = rng.IntN(2) == 0
	state := of(&topic{name: "state", repeat: true, deletes: true, begun: 2}, "changes")
	claims := of(&topic{name: "claims", repeat: true, begun: 2}, "insert") // inserts and deletes in one table
	releases := of(&topic{name: "releases", repeat: true, deletes: true, releases: true, begun: 2}, "changes")
	releases.table, releases.rival, claims.rival = claims.table, claims.topic, releases.topic
	for _, st := range []*stream{accounts, state, claims} {
		st.short = rng.IntN(3) == 0
	}
	others := [][]*stream{
		{twin}, {guests}, {visits}, {lossy}, {latest}, {accounts}, {state}, {claims, releases},
		{of(&topic{name: "measures", repeat: true, ranged: true, far: rng.IntN(2) == 0, begun: 2}, "insert")},
		{of(&topic{name: "profiles", repeat: true, compacted: true, begun: 2}, "upsert")},
	}
	rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return append([]*stream{events}, slices.Concat(others[:min(2, rng.IntN(4))]...)...)
}

// topicsOf lists each topic once.
func topicsOf(streams []*stream) []*topic {
	var topics []*topic
	for _, st := range streams {
		if !slices.Contains(topics, st.topic) {
			topics = append(topics, st.topic)
		}
	}
	return topics
}

// streamsConfig returns a configuration with placeholders for replicas, nodes and brokers.
func streamsConfig(streams []*stream) string {
	var tables, connectors strings.Builder
	made := map[string]bool{}
	for _, st := range streams {
		if !made["table "+st.table] {
			tables.WriteString(st.tableConfig())
		}
		if !made["connector "+st.connector] {
			connectors.WriteString(st.connectorConfig(streams))
		}
		made["table "+st.table], made["connector "+st.connector] = true, true
	}
	return `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:` + tables.String() + `
connectors:` + connectors.String()
}

func (s *stream) tableConfig() string {
	text := fmt.Sprintf(`
  - name: %s
    columns:
      - {name: at, type: timestamp}
      - {name: id, type: int64}
      - {name: text, type: string, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    hash: {columns: [id], buckets: %d}
`, s.table, 3-s.begun/2)
	if s.short {
		text += "    history: 1m\n"
	}
	switch {
	case s.minutes:
		return text + "    primary_key: [at, id]\n    range: {column: at, every: 1m, ahead: 1, retain: 10m}\n"
	case s.retained:
		return text + "    primary_key: [at, id]\n    range: {column: at, every: 1d, ahead: 1, retain: 2d}\n"
	case s.ranged:
		return text + "    primary_key: [at, id]\n    range: {column: at, every: 1d, ahead: 1}\n"
	}
	return text + "    primary_key: [id]\n"
}

func (s *stream) connectorConfig(streams []*stream) string {
	var topics []string
	for _, st := range streams {
		if st.connector == s.connector {
			topics = append(topics, st.name)
		}
	}
	from := "topics: [" + strings.Join(topics, ", ") + "]"
	if s.regex {
		from = "topics_regex: '" + s.name[:3] + ".*'"
	}
	policy, start := "fail", "earliest"
	if s.skip {
		policy = "skip"
	}
	if s.latest {
		start = "latest"
	}
	return fmt.Sprintf(`
  - name: %s
    %s
    table: %s
    format: json
    write: %s
    start_from: %s
    on_offset_out_of_range: %s
    add: {kafka_offset: offset, kafka_partition: partition}
`, s.connector, from, s.table, s.write, start, policy)
}

// keysRepeated is the number of keys in a topic whose keys repeat.
const keysRepeated = 60

// make draws one record: a new key, an old key, a deletion, or a bad record.
func (t *topic) make(rng *rand.Rand) (r *kgo.Record, key int64, deletes, bad bool) {
	key = t.space + t.next
	partition := int32(rng.IntN(int(t.partitions)))
	t.next++
	if t.repeat {
		key = rng.Int64N(keysRepeated)
		if t.minutes {
			key = minuteKey(rng, key)
		}
		partition = int32(key) % t.begun
	}
	r = &kgo.Record{Topic: t.name, Partition: partition}
	if t.compacted {
		r.Key = fmt.Append(nil, "key ", key)
	}
	switch n := rng.IntN(100); {
	case n < 4:
		values := [][]byte{[]byte("garbage"), []byte(`{"id":"x"}`), []byte(`{"id":null,"at":5}`), {}}
		if t.ranged && !t.tame {
			values = append(values, t.wildTimes(key)...)
		}
		r.Value = values[rng.IntN(len(values))]
		if t.compacted {
			r.Key = fmt.Append(nil, "bad ", t.next) // nothing supersedes it
		}
		return r, key, false, true
	case n < 30 && t.deletes || t.releases:
		r.Key = fmt.Append(nil, key)
		return r, key, true, false
	case n >= 90:
		key = t.oddKey(t.next)
		if t.minutes {
			key = t.oddKey(minuteKey(rng, t.next))
		}
		r.Key = nil
		if t.compacted {
			r.Key = fmt.Append(nil, "odd ", t.next)
		}
		r.Value = append(t.oddFields(key), t.value(rng, key)[1:]...)
		return r, key, false, false
	}
	r.Value = t.value(rng, key)
	return r, key, false, false
}

func (t *topic) value(rng *rand.Rand, key int64) []byte {
	at := t.millis(key)
	unique := rng.Uint64()
	text := fmt.Sprintf("event %d %x", key, unique)
	text = fmt.Sprintf(`{"id":%d,"at":%d,%s"text":%q}`, key, at, t.partsField(key, text), text)
	if spaces := spacings[unique%uint64(len(spacings))]; spaces != nil {
		text = spaces.Replace(text)
	}
	return []byte(text)
}

// day is the day of a key's rows, counted from the beginning.
func (t *topic) day(key int64) int {
	day := 0
	if t.ranged {
		day = int(key%5) - 3 // a key has one time; some are late, some are early
		if t.far && day == -3 {
			day = -400
		}
	}
	return day
}

// millis is the time of a key's rows.
func (t *topic) millis(key int64) int64 {
	if t.minutes {
		return minuteOf(key).UnixMilli() + key%1000
	}
	return bubbleStart.AddDate(0, 0, t.day(key)).UnixMilli() + key%1000
}

// isBefore reports whether a key's rows are older than a time in microseconds.
func (t *topic) isBefore(key, bound int64) bool {
	return t.millis(key)*1000 < bound
}

// isTooOld reports whether retention has dropped a key's rows. A read at an earlier timestamp still
// has them.
func (t *topic) isTooOld(key int64) bool { return t.retained && t.isBefore(key, t.floor) }

// spacings insert white space between a record's tokens, as a producer may. A record must decode
// the same however its neighbours look.
var spacings = [...]*strings.Replacer{
	nil,
	strings.NewReplacer(`,"`, `, "`, `":`, `": `),                    // Python
	strings.NewReplacer(`,"`, ",\n  \"", `":`, `": `, `"}`, "\"\n}"), // pretty-printed
	strings.NewReplacer(`,"`, " ,\t\"", `":`, "\" :  "),
}

// wildTimes returns values whose times get no range: they are in the wrong unit, and outside the
// table's bounds.
func (t *topic) wildTimes(key int64) (values [][]byte) {
	for _, at := range []int64{bubbleStart.Unix(), bubbleStart.UnixMicro(), bubbleStart.AddDate(-11, 0, 0).UnixMilli(),
		bubbleStart.AddDate(3, 0, 0).UnixMilli()} {
		values = append(values, fmt.Appendf(nil, `{"id":%d,"at":%d,"text":"wild"}`, key, at))
	}
	return values
}

// bubbleStart is when every bubble begins.
var bubbleStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// textOf extracts the text from a value that make produced.
func textOf(value []byte) []byte {
	_, text, _ := bytes.Cut(value, []byte(`"text"`))
	return bytes.Split(text, []byte(`"`))[1]
}

// sent adds a record that is in Kafka to the model.
func (t *topic) sent(r *kgo.Record, key int64, deletes, bad bool) {
	at := place{r.Partition, r.Offset}
	if bad {
		t.letters[at] = true
		return
	}
	rec := record{place: at, deletes: deletes}
	if !deletes {
		rec.hash = hashOf(textOf(r.Value))
	}
	if t.isOdd(key) {
		rec.key = key
		t.odd[at] = rec
		return
	}
	t.keys[key] = append(t.keys[key], rec)
	slices.SortFunc(t.keys[key], func(a, b record) int { return cmp.Compare(a.offset, b.offset) })
}
