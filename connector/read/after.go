package read

// Waits for the Kafka record that a read must see.

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/http/params"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// afterLimit is how long after= waits, unless timeout= is set.
const afterLimit = 10 * time.Second

var afterPattern = regexp.MustCompile(`^(\d*|.+:\d+:\d+)$`)

// checkAfter rejects what awaitRecord would not wait for, such as the negative offset by which a
// producer says that it does not know one. Requests of earlier releases may have that.
func checkAfter(after string) error {
	if after == "" || afterPattern.MatchString(after) {
		return nil
	}
	return fmt.Errorf("after %.300q: want a timestamp or topic:partition:offset, without negative numbers", after)
}

// awaitRecord waits until the record named by after=topic:partition:offset is readable. after= may
// also be the timestamp of an earlier response, which every read reaches anyway.
func (r *Reader) awaitRecord(ctx context.Context, table string, q *params.Query) error {
	after := q.Get("after")
	parts := strings.Split(after, ":")
	if after == "" || len(parts) == 1 {
		return nil
	}
	limit := afterLimit
	if q.Get("timeout") != "" {
		limit = q.Duration("timeout")
	}
	if q.Err != nil {
		return web.BadRequest("%v", q.Err)
	}
	last := len(parts) - 1
	partition, err1 := strconv.ParseInt(parts[max(0, last-1)], 10, 32)
	offset, err2 := strconv.ParseInt(parts[last], 10, 64)
	if last < 2 || err1 != nil || err2 != nil {
		return web.BadRequest("after %q: want a timestamp or topic:partition:offset", after)
	}
	wanted := record{strings.Join(parts[:last-1], ":"), int32(partition), offset}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		offsets, connectors := r.Node.Offsets(ctx), r.Node.Catalog().ConnectorsOf(table)
		if same := wanted.namesakes(connectors, offsets); same != nil {
			return web.BadRequest("after %q: table %s reads a topic %s in several Kafka clusters, so write its id instead of its name: %s",
				after, table, wanted.topic, strings.Join(same, ", "))
		}
		if wanted.isIn(connectors, offsets) {
			return nil
		}
		if ctx.Err() != nil {
			return web.Errorf(http.StatusGatewayTimeout, "not_in_yet",
				"the record %s is not readable after %s: `nyala status` shows how far its partition has been read", after, limit)
		}
		wait.Sleep(ctx, 20*time.Millisecond)
	}
}

type record struct {
	topic     string // its name or id
	partition int32
	offset    int64
}

// namesakes describes the topics that the record may be in, if a table's connectors read topics of
// that name in several Kafka clusters. Their offsets have nothing to do with each other.
func (r record) namesakes(connectors []*catalog.Connector, offsets []api.Offset) (topics []string) {
	kafkaOf := map[string]string{}
	for _, o := range offsets {
		kafkaOf[o.Connector] = o.Kafka
	}
	kafkas, ids := map[string]bool{}, map[string]bool{}
	for _, k := range connectors {
		kafka, started := kafkaOf[k.Name]
		for _, t := range k.Known {
			if started && !k.Removed && !t.Deleted && t.Name == r.topic {
				kafkas[kafka], ids[TopicID(t.ID)] = true, true
				topics = append(topics, TopicID(t.ID)+" for connector "+k.Name)
			}
		}
	}
	if len(kafkas) < 2 || len(ids) < 2 {
		return nil
	}
	return topics
}

// isIn reports whether a table's connectors have processed the record: at least one, and all that
// are running. Those of other tables count only if none of them reads the topic, as for dead letters.
func (r record) isIn(connectors []*catalog.Connector, offsets []api.Offset) (processed bool) {
	own := map[string]*catalog.Connector{}
	for _, k := range connectors {
		listed := slices.ContainsFunc(k.Known, func(t catalog.KnownTopic) bool { return t.Name == r.topic || TopicID(t.ID) == r.topic })
		if !k.Removed && (listed || len(k.Known) == 0) { // a new one has not listed its topics yet
			own[k.Name] = k
		}
	}
	for _, o := range offsets {
		k := own[o.Connector]
		isTopic := o.Topic == r.topic || o.TopicID == r.topic
		if !isTopic || o.Partition != r.partition || k == nil && len(own) > 0 {
			continue
		}
		switch {
		case max(o.Checkpoint, o.Watermark) > r.offset:
			processed = true
		case k != nil && k.Desired == catalog.Running:
			return false
		}
	}
	return processed
}
