//go:build external

package acceptance

import (
	"bufio"
	"bytes"
	"context"
	"encoding/csv"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// faultsShown is the number of a comparison's errors that are printed individually.
const faultsShown = 10

// faults counts errors and prints the first few.
type faults struct {
	r     *trial
	count int
}

func (f *faults) add(format string, args ...any) {
	f.r.Helper()
	f.count++
	if f.count <= faultsShown {
		f.r.Errorf(format, args...)
	}
}

// awaitAndCompare waits until everything is read, and compares topic, table and offsets with what
// was committed.
func (r *trial) awaitAndCompare() {
	r.Helper()
	r.awaitMarkers()
	r.cluster.AwaitStatus(r, "done reading", func(s api.Status) bool {
		lag := int64(0)
		for _, c := range s.Connectors {
			lag += c.LagRecords
		}
		return s.Healthy && r.reads(s) && lag == 0
	})
	r.logf("all is read")
	f := &faults{r: r}
	now := r.compareTopic(f)
	lost := r.compareGaps(f)
	rows, gone, back := r.compareRows(f, now, lost)
	r.compareLatest(f, now.latest)
	if n := r.count("nyala.dead_letters"); n != 0 {
		f.add("%d dead letters, want none", n)
	}
	if n := r.count("events"); n != rows {
		f.add("scan --count: got %d rows, a scan has %d", n, rows)
	}
	if f.count > 0 {
		v, err := r.verification("events")
		r.Fatalf("%d faults; nyala verify events: %d differences, %v, %v", f.count, v.Differences, v.Kinds, err)
	}
	r.compareOffsets()
	r.verify(rows, gone, now.records, back)
	r.verifyLatest(back)
	r.logf("exactly once: %d rows; %d transactions were looked up, %d gaps", rows, r.producer.LookedUp(), len(lost))
}

// topicNow is the topic's current content.
type topicNow struct {
	records int
	begins  []int64 // the first record of each partition; -1 when there is none
	latest  map[latestKey]latestRow
}

// compareTopic compares the topic with the producer's own record. Deleted records may reappear,
// because a killed broker forgets up to a minute of deletions.
func (r *trial) compareTopic(f *faults) topicNow {
	now := topicNow{begins: slices.Repeat([]int64{-1}, int(r.partitions)), latest: map[latestKey]latestRow{}}
	want, kept := r.producer.Committed(), make([]int, r.partitions)
	rig.Check(r, kafka.Read(r.ctx, r.broker.Addr(), topic, eventsSeed, nil, func(p int32, got kafka.Record, n int64) error {
		if i, found := want.Find(p, got.Offset); !found || want.Partition(p)[i] != got {
			f.add("topic: partition %d offset %d was not committed, or with other values", p, got.Offset)
		}
		now.records++
		if now.begins[p] < 0 {
			now.begins[p] = got.Offset
		}
		if got.Offset >= r.deleted[p] {
			kept[p]++
			now.latest[latestKey{p, kafka.EventAt(eventsSeed, n).Tenant}] = latestRow{n, got.Offset}
		}
		return nil
	}))
	for p := range r.partitions {
		gone, _ := want.Find(p, r.deleted[p])
		if got, want := kept[p], len(want.Partition(p))-gone; got != want {
			f.add("topic: partition %d has %d records from offset %d on, want %d", p, got, r.deleted[p], want)
		}
	}
	return now
}

// gap is a row of nyala.gaps.
type gap struct {
	TopicID   string `json:"topic_id"`
	Topic     string `json:"topic"`
	Connector string `json:"connector"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Next      int64  `json:"next"`
	Reason    string `json:"reason"`
}

// gaps returns the rows of nyala.gaps.
func (r *trial) gaps() (out []gap) {
	text, err := r.cluster.Any().Run(r.ctx, "scan", "nyala.gaps", "--format", "ndjson")
	rig.Check(r, err)
	for line := range strings.Lines(string(text)) {
		var g gap
		rig.Check(r, json.Unmarshal([]byte(line), &g))
		out = append(out, g)
	}
	return out
}

// compareGaps compares the gaps with the records deleted from this incarnation of the topic. A
// source has at most one gap, which ends where the deletion does.
func (r *trial) compareGaps(f *faults) []gap {
	type source struct {
		connector string
		partition int32
	}
	all, of := r.gaps(), map[source]int{}
	for _, g := range all {
		if g.Topic != topic || g.Reason != "out_of_range" || g.First >= g.Next {
			f.add("gap: %+v", g)
		}
		if g.TopicID != r.topicIDs[len(r.topicIDs)-1] {
			continue
		}
		at := source{g.Connector, g.Partition}
		of[at]++
		if of[at] > 1 || g.Next != r.deleted[g.Partition] {
			f.add("gap: %+v: want one of the source, that ends at %d", g, r.deleted[g.Partition])
		}
	}
	return all
}

// heldIncarnation tracks which records from one incarnation of the topic are in the table.
type heldIncarnation struct {
	*kafka.Committed
	topicID string
	seen    [][]bool
}

// compareRows reads the entire table, and compares every row with the records committed in any
// incarnation of the topic. A missing record must be in a gap. It returns the number of rows, how
// many of their records are no longer in Kafka, and how many records in gaps have reappeared in
// Kafka.
func (r *trial) compareRows(f *faults, now topicNow, lost []gap) (rows, gone, back int) {
	var incarnations []heldIncarnation
	for i, c := range append(r.incarnations[:len(r.incarnations):len(r.incarnations)], r.producer.Committed()) {
		incarnation := heldIncarnation{Committed: c, topicID: r.topicIDs[i]}
		for p := range c.Partitions() {
			incarnation.seen = append(incarnation.seen, make([]bool, len(c.Partition(int32(p)))))
		}
		incarnations = append(incarnations, incarnation)
	}
	r.scan(func(e kafka.Event, partition int32, offset int64) {
		rows++
		hash, known := e.Hash(), false
		for n, incarnation := range incarnations {
			i, found := incarnation.Find(partition, offset)
			if !found || incarnation.Partition(partition)[i].Hash != hash {
				continue
			}
			known = true
			if incarnation.seen[partition][i] {
				f.add("partition %d offset %d is there twice", partition, offset)
			}
			incarnation.seen[partition][i] = true
			if n < len(incarnations)-1 || now.begins[partition] < 0 || offset < now.begins[partition] {
				gone++
			}
		}
		if !known {
			f.add("partition %d offset %d was not committed with these values: %+v", partition, offset, e)
		}
	})
	for n, incarnation := range incarnations {
		for p := range incarnation.Partitions() {
			for i, seen := range incarnation.seen[p] {
				offset := incarnation.Partition(int32(p))[i].Offset
				switch {
				case seen:
				case !accounted(lost, incarnation.topicID, int32(p), offset):
					f.add("partition %d offset %d is missing, and in no gap", p, offset)
				case n == len(incarnations)-1 && now.begins[p] >= 0 && offset >= now.begins[p]:
					back++
				}
			}
		}
	}
	return rows, gone, back
}

// verify also compares the table and the topic with nyala verify, which must agree with the test.
// Its only differences must be the records that reappeared in Kafka although a gap lists them as
// lost.
func (r *trial) verify(rows, gone, records, back int) {
	v, err := r.verification("events")
	rig.Check(r, err)
	if v.Exact != (back == 0) || v.Kinds["missing row"] != int64(back) || v.Differences != v.Kinds["missing row"]+
		v.Kinds["gap of a record"] || v.Rows != int64(rows) || v.NotCheckable != int64(gone) || v.Records != int64(records) {
		r.Fatalf("nyala verify: %v, %d rows, %d not checkable, %d records; want %d missing rows, %d rows, %d not checkable, %d records",
			v.Kinds, v.Rows, v.NotCheckable, v.Records, back, rows, gone, records)
	}
}

// verification returns the result of `nyala verify` for a table.
func (r *trial) verification(table string) (v api.Verification, err error) {
	out, err := r.cluster.Any().Run(r.ctx, "verify", table, "--json")
	if s := rig.ExitStatus(err); s != 0 && s != 3 {
		return v, err
	}
	return v, json.Unmarshal(out, &v)
}

func accounted(lost []gap, topicID string, partition int32, offset int64) bool {
	for _, g := range lost {
		if g.Connector == "app-events" && g.TopicID == topicID && g.Partition == partition && g.First <= offset && offset < g.Next {
			return true
		}
	}
	return false
}

// scan visits every row of the table.
func (r *trial) scan(visit func(e kafka.Event, partition int32, offset int64)) {
	cmd := r.cluster.Any().CLI().Command(r.ctx, "scan", "events", "--format", "csv")
	var words bytes.Buffer
	cmd.Stderr = &words
	pipe, err := cmd.StdoutPipe()
	rig.Check(r, err)
	rig.Check(r, cmd.Start())
	in := csv.NewReader(bufio.NewReaderSize(pipe, 1<<20))
	in.ReuseRecord = true
	_, err = in.Read()
	rig.Check(r, err)
	for {
		row, err := in.Read()
		if err == io.EOF {
			break
		}
		rig.Check(r, err)
		e, partition, offset, err := parseRow(row)
		rig.Check(r, err)
		visit(e, partition, offset)
	}
	if err := cmd.Wait(); err != nil {
		r.Fatalf("scan: %v: %s", err, words.String())
	}
}

func parseRow(row []string) (e kafka.Event, partition int32, offset int64, err error) {
	number := func(s string, bits int) int64 {
		v, perr := strconv.ParseInt(s, 10, bits)
		if perr != nil && err == nil {
			err = perr
		}
		return v
	}
	e.Tenant = int32(number(row[0], 32))
	at, terr := time.Parse(time.RFC3339Nano, row[1])
	if terr != nil {
		return e, 0, 0, terr
	}
	e.TimeMicros, e.ID, e.User = at.UnixMicro(), number(row[2], 64), number(row[3], 64)
	id, herr := hex.DecodeString(strings.ReplaceAll(row[4], "-", ""))
	if herr != nil || len(id) != 16 {
		return e, 0, 0, fmt.Errorf("session %q: %w", row[4], herr)
	}
	copy(e.Session[:], id)
	e.HasURL = row[5] != ""
	if e.HasURL {
		e.URL = row[5]
	}
	e.HasValue = row[6] != ""
	if e.HasValue {
		e.Value, terr = strconv.ParseFloat(row[6], 64)
		if terr != nil {
			return e, 0, 0, terr
		}
	}
	return e, int32(number(row[7], 32)), number(row[8], 64), err
}

func (r *trial) count(table string) int {
	out, err := r.cluster.Any().Run(r.ctx, "scan", table, "--count")
	rig.Check(r, err)
	n, err := strconv.Atoi(strings.TrimSpace(string(out)))
	rig.Check(r, err)
	return n
}

// awaitMarkers returns the topic's final end offsets. The producer must be idle.
func (r *trial) awaitMarkers() kadm.ListedOffsets {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, waitTimeout)
	defer cancel()
	ends, err := kafka.AwaitMarkers(ctx, r.broker.Addr(), topic)
	rig.Check(r, err)
	return ends
}

// compareOffsets checks that the checkpoints, Kafka commits and lag converge.
func (r *trial) compareOffsets() {
	client, err := kgo.NewClient(kgo.SeedBrokers(r.broker.Addr()))
	rig.Check(r, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	ends := r.awaitMarkers()
	rig.Wait{Timeout: waitTimeout}.Await(r, "equal offsets", func() error {
		s, err := r.cluster.Any().CLI().Status(r.ctx)
		rig.Check(r, err)
		var differ []string
		for _, c := range s.Connectors {
			commits, err := admin.FetchOffsets(r.ctx, "nyala-"+c.Name)
			rig.Check(r, err)
			for _, p := range c.Partitions {
				end, _ := ends.Lookup(topic, p.Partition)
				commit, _ := commits.Lookup(topic, p.Partition)
				if p.Checkpoint != end.Offset || commit.At != p.Checkpoint || p.LagRecords != 0 {
					differ = append(differ, fmt.Sprintf("%s, partition %d: checkpoint %d, commit %d, end %d, lag %d",
						c.Name, p.Partition, p.Checkpoint, commit.At, end.Offset, p.LagRecords))
				}
			}
		}
		return rig.Expect(len(differ) == 0 && r.reads(s), "checkpoint, commit and lag differ:\n%s", strings.Join(differ, "\n"))
	})
}

// finish compares the files of each tablet's replicas that have installed the same flushes and
// compactions, stops all nodes gracefully, and verifies their data directories with `nyala check`.
func (r *trial) finish() {
	s := r.cluster.AwaitStatus(r, "healthy, with files to compare", func(s api.Status) bool {
		return s.Healthy && len(pairs(s)) > 0
	})
	for _, p := range pairs(s) {
		if p[0].Hash != p[1].Hash {
			r.Errorf("%s and %s differ at durable index %d: %s, %s", p[0].Node, p[1].Node, p[0].DurableIndex, p[0].Hash, p[1].Hash)
		}
	}
	for _, p := range r.cluster.Nodes {
		rig.Check(r, p.Stop())
	}
	for _, p := range r.cluster.Nodes {
		out, err := r.cluster.Nodes[0].Run(r.ctx, "check", p.Data)
		if err != nil {
			r.Errorf("check %s: %v\n%s", p.ID, err, out)
		}
	}
	r.logResumes()
	r.logErrors()
	r.logf("files of %d pairs of replicas are equal, and every directory is intact", len(pairs(s)))
}

var logged = regexp.MustCompile(`level=ERROR msg=("[^"]*"|\S+).*`)

// logErrors logs the nodes that exited unexpectedly, and the errors that they logged. A panic fails
// the test.
func (r *trial) logErrors() {
	count, first := map[string]int{}, map[string]string{}
	for _, p := range r.cluster.Nodes {
		text, err := os.ReadFile(p.Log)
		rig.Check(r, err)
		if bytes.Contains(text, []byte("\ngoroutine ")) {
			r.Errorf("%s panicked: %s", p.ID, p.Log)
		}
		for _, m := range logged.FindAllSubmatch(text, -1) {
			if msg := string(m[1]); count[msg] == 0 {
				first[msg] = string(m[0])
			}
			count[string(m[1])]++
		}
		if len(p.Crashes) > 0 {
			r.logf("%s exited unexpectedly: %v", p.ID, p.Crashes)
		}
	}
	for _, msg := range slices.Sorted(maps.Keys(count)) {
		r.logf("nodes logged %s %d times, first: %s", msg, count[msg], first[msg])
	}
}

// pairs returns the pairs of replicas of the same tablet that must have the same files. The durable
// index alone does not tell, because a compaction advances only the committed index.
func pairs(s api.Status) (out [][2]api.Replica) {
	for _, tablet := range s.Tablets {
		for _, a := range tablet.Replicas {
			for _, b := range tablet.Replicas {
				if a.DurableIndex == b.DurableIndex && a.CommittedIndex == b.CommittedIndex && a.DurableIndex > 0 && a.Node < b.Node {
					out = append(out, [2]api.Replica{a, b})
				}
			}
		}
	}
	return out
}
