package sequences_test

// What happens to the Kafka of the connector app: it moves to a mirror and back, or loses records. The
// model has no offsets, so neither may change what the records do to the rows.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

// otherSite has the two entries of kafka_clusters that mirror each other.
var otherSite = map[string]string{"home": "away", "away": "home"}

// sourceTopics are those of the connector app.
var sourceTopics = []string{"app", "old"}

// moveToMirror draws records that only the mirror delivers, because the connector is paused.
func (s *sequence) moveToMirror(t *rapid.T) {
	if s.lostTopic || len(s.letters) > 0 {
		t.Skip("a removed topic has a record in flight, or a replay would order the dead letters of two topics in any way")
	}
	unread, shift := s.drawRecords(t), pick(t, "shift", 0, 1, 100)
	s.site, s.backup = otherSite[s.site], nil // a restore would need another seek
	s.step(fmt.Sprint("move to ", s.site, " with the shift ", shift, ", before the records ", unread), func(c *cluster) {
		c.moveToMirror(unread, shift)
	})
}

// truncateLog draws records that Kafka loses after they were stored, and others for their offsets.
func (s *sequence) truncateLog(t *rapid.T) {
	s.finishRemovedTopic()
	var lost []write
	for range pick(t, "lost", 1, 4) {
		record, trial := s.drawRecord(t), s.model.clone()
		trial.consume(record)
		if len(trial.letters) == len(s.letters) { // two dead letters cannot have one offset
			s.consume(record)
			lost = append(lost, record)
		}
	}
	if len(lost) == 0 {
		return
	}
	next := s.drawRecords(t)
	s.backup = nil // a restore would not get the lost records back
	s.step(fmt.Sprint("Kafka loses ", lost, ", and continues with ", next), func(c *cluster) { c.truncateLog(lost, next) })
}

func (c *cluster) startSites() {
	c.sites, c.mirrored = map[string]*clustertest.DurableKafka{}, map[string]int64{}
	for name, port := range map[string]int{"home": 9292, "away": 9392} {
		c.sites[name] = c.StartDurableKafka(name, port, kfake.SeedTopics(1, "app", "old", "letters"))
	}
	c.site = c.sites["home"]
}

// moveToMirror follows the manual's planned move. A mirror that is new starts at the offset shift.
func (c *cluster) moveToMirror(unread []write, shift int) {
	c.pause()
	c.produce("app", unread...)
	to := c.sites[c.want.site]
	for _, topic := range sourceTopics {
		if to.End(topic, 0) == 0 && c.ends[topic] > 0 && shift > 0 {
			to.Append(topic, slices.Repeat([]*kgo.Record{{Timestamp: clustertest.ChangeDay(1)}}, shift))
			check(to.DeleteRecords(topic, 0, int64(shift)))
		}
		to.Append(topic, c.site.Records(topic, 0, c.mirrored[topic], c.ends[topic]))
		c.ends[topic], c.mirrored[topic] = to.End(topic, 0), to.End(topic, 0)
	}
	c.site = to
	c.apply()
	c.call(http.MethodPost, "connectors/app/seek", jsonOf(api.SeekRequest{To: api.SeekMirror}), nil)
	c.resume("app")
}

// truncateLog runs the seek that the status prints after an unclean election.
func (c *cluster) truncateLog(lost, next []write) {
	lose, kept := c.site.SaveLog("app", 0), c.ends["app"]
	c.produce("app", lost...)
	c.drain("app")
	lose(true)
	c.ends["app"] = kept
	c.produce("app", next...)
	var reasons string
	c.await("the status advises a seek", func() bool {
		reasons = strings.Join(c.Nodes["n1"].Cluster.Status(c.T.Context()).Reasons, "\n")
		return strings.Contains(reasons, "nyala connector seek app ")
	})
	c.pause()
	remedytest.Run(c.Cluster, reasons, "nyala connector seek app ")
	c.resume("app")
}
