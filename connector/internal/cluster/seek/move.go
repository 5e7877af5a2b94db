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
	record := o.Host.Positions().(position.Record)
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
	table, exists := s.System.Catalog.Snapshot().Table(k.Table)
	versions, err := o.Host.SettingsVersions()
	if !exists || err != nil {
		return nil, web.Errorf(http.StatusConflict, "settings_changing", "connector %s is being changed: run the command again", k.Name)
	}
	m.use = versions.Each[len(versions.Each)-1].Settings.OffsetUse(table.Schema)
	err = m.search(ctx)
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
			"or topics_regex match it, and add --map %s=%s. If that topic will never be mirrored, add --force",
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
		if m.doubts[p].estimate < 0 {
			return notMirrored("%s. Pass a time before the last stored record as the position of %s, such as --to %[2]s:-1h, and add "+
				"--force. The records since then are read again", m.doubts[p].why, p)
		}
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
		} else if lacks := m.doubts[partition{to.Name, to.Partition}].lacks; !lacks.Empty() && t.toMirror() {
			c.Lagging = append(c.Lagging, catalog.Copy{Position: to.Position, Tail: lacks})
			if estimated, ok := m.estimateOfFailback(to); ok && t.force {
				c.Copies = append(c.Copies, estimated)
			}
		}
	}
	c.Order = m.order(c.To)
	unfinished := m.connector.Unfinished(m.left, m.catalog.Checkpoint)
	if len(unfinished) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	if carried, err := m.carry(ctx, c, unfinished); err != nil || carried {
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
			"again, which stores some of them twice", what)
	}
	m.warnings = append(m.warnings, what+": some of them are stored twice")
	return nil
}

// estimateOfFailback returns the position in a topic that the connector returns to, if the mirror back to
// it lagged. The records between its old checkpoint and the estimate were read from the copy, so a move
// past them leaves no gap.
func (m *mirror) estimateOfFailback(to catalog.Move) (_ catalog.Copy, ok bool) {
	own, returns := m.catalog.Checkpoint(to.Source(m.connector.Name))
	to.Next = min(to.Next, m.doubts[partition{to.Name, to.Partition}].estimate)
	return catalog.Copy{Position: to.Position}, returns && m.connector.Topic(to.Topic).Moved && own < to.Next
}

// order lets the copies go first. The other topics have what was produced after the failover: those that
// are no copy, and those to which a failback returns.
func (m *mirror) order(moves []catalog.Move) (order catalog.Order) {
	ends := map[partition]int64{}
	for _, p := range m.logs.Partitions {
		ends[partitionOf(p)] = p.Next
	}
	for _, to := range moves {
		end := to.Position
		end.Next = ends[partition{to.Name, to.Partition}]
		if slices.Contains(m.fresh, to.Name) || m.connector.Topic(to.Topic).Moved {
			order.Then = append(order.Then, to.Topic)
		} else if to.Next < end.Next {
			order.First = append(order.First, end)
		}
	}
	order.Then = slices.Compact(order.Then)
	return order
}
