//go:build external

package tablechanges

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// TestRewindSkipAndMove pauses and seeks under load, while killed nodes restart.
func TestRewindSkipAndMove(t *testing.T) {
	r := begin(t, func(rec record) {
		if rec.seq%50 != 0 { // the others are dead letters under the wrong mapping
			rec.fields["referrer"] = "/elsewhere"
		}
	}, "# more of the connector", "fields: {url: referrer}")
	m := model{columns: "url,id,day,seq", row: func(_ record, row map[string]any) bool {
		row["url"] = row["referrer"]
		return row["url"] != nil
	}}
	r.expect(m)

	r.apply("fields: {url: referrer}", "")
	r.kill()
	r.pauseConnector()
	r.nyala("connector", "seek", "events", "--to", "-1h", "--yes")
	r.nyala("connector", "resume", "events")
	m.row = nil
	r.expect(m)

	from := r.pauseConnector()
	out := r.nyala("dead-letters", "list", "--format", "ndjson")
	if !strings.Contains(out, `"state":"replayed"`) || strings.Contains(out, `"new"`) {
		t.Errorf("want only marked dead letters:\n%s", out)
	}
	r.load.setFields(nil) // at least one batch follows the cut
	before := len(r.load.pause())
	r.nyala("connector", "seek", "events", "--to", "latest", "--yes")
	r.kill()
	r.load.resume()
	r.nyala("connector", "resume", "events")
	m.row = func(rec record, _ map[string]any) bool { return rec.offset < from[rec.partition] || rec.seq >= before }
	r.expect(m)

	cut := r.pauseConnector()
	if out := r.nyala("gaps", "--json"); strings.Count(out, `"seek"`) != partitions {
		t.Errorf("want a gap in each partition:\n%s", out)
	}
	r.nyala("verify", "events")
	r.load.setFields(nil)
	second := r.mirror(cut)
	rig.Check(r, r.cluster.Replace(broker.Addr(), second))
	for range r.cluster.Nodes {
		r.kill()
	}
	r.load.resume()
	r.nyala("connector", "seek", "events", "--to", "group", "--yes")
	r.nyala("connector", "resume", "events")
	r.expect(m)
	r.cluster.AwaitHealthy(r)
}

// pauseConnector returns the offsets of the cut.
func (r *trial) pauseConnector() (cut [partitions]int64) {
	var at api.Checkpoints
	rig.Check(r, json.Unmarshal([]byte(r.nyala("connector", "pause", "events", "--json")), &at))
	for _, p := range at.Partitions {
		cut[p.Partition] = p.Offset
	}
	return cut
}

// mirror starts a second Kafka cluster, copies the topic without its first batch, and commits the
// translated cut. It directs the paused load there, and returns the address.
func (r *trial) mirror(cut [partitions]int64) string {
	records := r.load.pause()
	second := rig.Kafka(r, kafka.Options{HeapBytes: 384 << 20})
	rig.Check(r, kafka.CreateTopic(r.Context(), second.Addr(), r.topic, partitions))
	r.load.connect(second.Addr())
	for _, rec := range records[:batchRecords] {
		cut[rec.partition]--
	}
	var copies []*kgo.Record
	for _, rec := range records[batchRecords:] {
		value, err := json.Marshal(rec.fields)
		rig.Check(r, err)
		copies = append(copies, &kgo.Record{Topic: r.topic, Partition: rec.partition, Value: value})
	}
	rig.Check(r, r.load.client.ProduceSync(r.Context(), copies...).FirstErr())
	var commits kadm.Offsets
	for p, offset := range cut { // a mirror copies the metadata, which names the old topic
		commits.Add(kadm.Offset{Topic: r.topic, Partition: int32(p), At: offset, LeaderEpoch: -1, Metadata: "nyala/1 old-id"})
	}
	r.cluster.Await(r, "the commit", func() error { return kadm.NewClient(r.load.client).CommitAllOffsets(r.Context(), r.topic, commits) })
	return second.Addr()
}
