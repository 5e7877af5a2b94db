package seek

// Seeks that leave a Kafka cluster or its topics.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/position"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
)

const (
	// searchTimeout bounds the search of a seek to the mirror, and checkTimeout that of a seek to any
	// other position in another Kafka cluster, which it merely checks.
	searchTimeout = 5 * time.Minute
	checkTimeout  = 30 * time.Second
)

func notMirrored(format string, args ...any) error {
	return web.Errorf(http.StatusBadRequest, "mirror_not_found", "nothing was changed: "+format, args...)
}

func timeText(millis int64) string {
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z")
}

func joinOffsets(list []int64) string {
	var texts []string
	for _, offset := range list {
		texts = append(texts, strconv.FormatInt(offset, 10))
	}
	return strings.Join(texts, ", ")
}

// isOtherKafka reports whether the logs are in another Kafka cluster than the connector's checkpoints.
// A connector that has not adopted a cluster yet is known only by the ids of its topics.
func (s *Server) isOtherKafka(k *catalog.Connector, logs *ingest.Logs) bool {
	if k.Kafka != "" {
		return k.Kafka != logs.Kafka
	}
	read := position.TopicsRead(k, s.System.Catalog)
	return len(read) > 0 && !slices.ContainsFunc(logs.Partitions, func(p ingest.Log) bool { return slices.Contains(read, p.Source.Topic) })
}

// checkVotes rejects a Kafka cluster that only this node, or a minority, reaches.
func checkVotes(ctx context.Context, record position.Record, kafka string) error {
	view, err := record.Report(ctx, kafka)
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "nothing was changed: the catalog did not respond: %v", err)
	}
	if votes := view.VotesFor(record.KafkaName, kafka); !votes.Wins() {
		return web.Errorf(http.StatusBadRequest, "other_kafka", "nothing was changed: %s", position.Disagreement(votes))
	}
	return nil
}

// findMove searches the logs for the stored records, if the seek leaves their topics. Otherwise it
// returns nil. A seek to other positions than the mirror's continues even if the search fails.
func (s *Server) findMove(ctx context.Context, k *catalog.Connector, t targets, o ingest.Options, logs *ingest.Logs) (*mirror, error) {
	record, ok := o.Positions.(position.Record)
	if !ok || !record.Kept() {
		if t.toMirror() {
			return nil, web.Errorf(http.StatusConflict, "not_ready", "a seek to the mirror needs data format %d: finish the upgrade of "+
				"all nodes", catalog.FeaturePositions.Format())
		}
		return nil, nil
	}
	if logs.Kafka != k.Kafka {
		if err := checkVotes(ctx, record, logs.Kafka); err != nil {
			return nil, err
		}
	}
	other := s.isOtherKafka(k, logs)
	if !other && !t.toMirror() {
		return nil, nil
	}
	timeout := checkTimeout
	if t.toMirror() {
		timeout = searchTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	m := &mirror{catalog: s.System.Catalog, connector: k, logs: logs, renamed: t.renamed}
	err := m.search(ctx)
	if _, rejected := errors.AsType[*web.Error](err); !rejected {
		err = kafkaError(o, err)
	}
	switch {
	case t.toMirror() && err != nil:
		return nil, err
	case t.toMirror():
		if err := m.checkComplete(t, other); err != nil {
			return nil, err
		}
	case err != nil:
		m.found, m.warnings = nil, nil
	default:
		m.keepEvidence()
	}
	if other {
		for _, id := range position.TopicsRead(k, s.System.Catalog) {
			listed := slices.ContainsFunc(logs.Partitions, func(p ingest.Log) bool { return p.Source.Topic == id })
			if !listed && !slices.Contains(m.left, id) {
				m.left = append(m.left, id)
			}
		}
	}
	return m, nil
}

// keepEvidence forgets the positions in topics that no stored record has shown to be a copy or not to
// be one. Only a seek to the mirror says that they hold nothing but new records.
func (m *mirror) keepEvidence() {
	maps.DeleteFunc(m.found, func(p partition, _ catalog.Copy) bool { return slices.Contains(m.fresh, p.topic) })
}

// checkComplete rejects a seek to the mirror unless each partition has a certain position, or one from
// the request.
func (m *mirror) checkComplete(t targets, otherKafka bool) error {
	name := m.connector.Name
	switch {
	case len(m.uncopied) > 0 && !t.force && (otherKafka || len(m.fresh) > 0):
		return notMirrored("none of the topics of connector %s is a copy of %s. If the copy has another name, make the connector's topics "+
			"or topics_regex match it, and add --map %s=%s. If that topic is not mirrored, add --force",
			name, strings.Join(m.uncopied, ", "), m.uncopied[0], append(slices.Clone(m.fresh), "NEW")[0])
	case len(m.left) == 0 && !otherKafka && len(m.found)+len(m.doubts) == 0:
		return nil // the seek was already applied, or there is nothing to leave
	}
	for _, topic := range m.fresh {
		m.warnings = append(m.warnings, fmt.Sprintf("topic %s is not a copy of a topic that was read, so it is read from its start", topic))
	}
	var doubtful []partition
	for p := range m.doubts {
		if to := t.each[p]; to == nil || to.isMirror() {
			doubtful = append(doubtful, p)
		}
	}
	if len(doubtful) == 0 {
		return nil
	}
	slices.SortFunc(doubtful, func(a, b partition) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.number, b.number))
	})
	why, command := m.doubts[doubtful[0]].why, "nyala connector seek "+name+" --to mirror"
	if len(doubtful) > 1 {
		why += fmt.Sprintf(". The positions in %d more partitions are unknown too", len(doubtful)-1)
	}
	for _, old := range slices.Sorted(maps.Keys(m.renamed)) {
		command += fmt.Sprintf(" --map %s=%s", old, m.renamed[old])
	}
	for _, p := range doubtful {
		command += fmt.Sprintf(" --to %s:%d", p, m.doubts[p].estimate)
	}
	return notMirrored("%s. If the mirror is still copying, run the command again later. Otherwise this continues at an estimate, "+
		"which may repeat or skip records: %s --force", why, command)
}

// complete adds the move to a command.
func (m *mirror) complete(ctx context.Context, c *catalog.Seek, t targets) error {
	c.Left = m.left
	for _, to := range c.To {
		if found, ok := m.found[partition{to.Name, to.Partition}]; ok {
			c.Copies = append(c.Copies, found)
		}
	}
	unfinished := m.connector.Unfinished(m.left, m.catalog.Checkpoint)
	if len(unfinished) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	carried, err := m.carry(ctx, *c, unfinished)
	if err != nil || carried != nil {
		c.Carried = carried
		return err
	}
	var inFlight int64
	for _, span := range unfinished {
		inFlight += span.Limit - span.Next
	}
	what := fmt.Sprintf("table %s has only some of the %d records that were in flight when connector %s lost its topics, and they "+
		"cannot be told apart in a copy", m.connector.Table, inFlight, m.connector.Name)
	if !t.force {
		return web.Errorf(http.StatusBadRequest, "connector_pausing", "nothing was changed: %s. If the original topics still exist, "+
			"point the connector at them again, resume and pause it, and then repeat the move. Otherwise add --force to read them all "+
			"again, which adds some of them to a sum twice", what)
	}
	m.warnings = append(m.warnings, what+": some of them are stored twice")
	return nil
}

// carry translates the positions of the tablets that a backup saved above the checkpoints
// (catalog.Ahead). It returns nil unless that covers all unfinished sources.
func (m *mirror) carry(ctx context.Context, c catalog.Seek, unfinished []catalog.Span) (carried []catalog.Ahead, _ error) {
	if !m.canCarry(unfinished) {
		return nil, nil
	}
	for _, span := range unfinished {
		key := partition{m.copyOf[span.Topic], span.Partition}
		start, found := m.found[key]
		wanted := slices.DeleteFunc(slices.Clone(m.connector.Ahead), func(a catalog.Ahead) bool { return a.Source("") != span.Source("") })
		goesThere := slices.ContainsFunc(c.To, func(to catalog.Move) bool { return to.Position == start.Position })
		if !found || !goesThere || len(wanted) == 0 || wanted[len(wanted)-1].Next != span.Limit {
			return nil, nil
		}
		take := func(all offsets.Stretch, next int64) bool {
			for len(wanted) > 0 && wanted[0].Records == all {
				wanted[0].Position = catalog.Position{Topic: start.Topic, Partition: start.Partition, Next: next}
				carried, wanted = append(carried, wanted[0]), wanted[1:]
			}
			return len(wanted) > 0 && wanted[0].Records.Records > all.Records
		}
		log := m.logs.Partitions[slices.IndexFunc(m.logs.Partitions, func(p ingest.Log) bool { return partitionOf(p) == key })]
		if take(offsets.Stretch{}, start.Next) {
			if err := m.logs.Stretches(ctx, log, start.Next, take); err != nil {
				return nil, web.Errorf(http.StatusServiceUnavailable, "kafka_unavailable", "nothing was changed: %v", err)
			}
		}
		if len(wanted) > 0 {
			return nil, nil
		}
	}
	if slices.ContainsFunc(carried, func(a catalog.Ahead) bool { return a.Letters }) {
		m.warnings = append(m.warnings, "bad records that arrived during the backup become dead letters again, with the offsets of the "+
			"copy: replay only those of the copy")
	}
	return carried, nil
}

// canCarry reports whether the new run would send the records in flight to the same tablets, and whether
// no other source has any.
func (m *mirror) canCarry(unfinished []catalog.Span) bool {
	k, active := m.connector, m.connector.InForce()
	var all []offsets.TopicID
	for _, p := range active.From {
		if !k.Topic(p.Topic).Deleted {
			all = append(all, p.Topic)
		}
	}
	oldest := k.OldestNeeded(m.catalog.Checkpoint)
	changed := slices.ContainsFunc(k.Versions, func(v catalog.SettingsVersion) bool {
		return v.Version >= oldest && (v.Settings != active.Settings || v.Schema != active.Schema)
	})
	truncates := slices.ContainsFunc(k.Truncations, func(t catalog.Truncation) bool {
		next, _ := m.catalog.Checkpoint(t.Source(k.Name))
		return next < t.Next
	})
	return !changed && !truncates && len(k.Unfinished(all, m.catalog.Checkpoint)) <= len(unfinished)
}
