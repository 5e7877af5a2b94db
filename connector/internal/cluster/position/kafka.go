package position

// Which Kafka cluster a connector may read.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/codes"
	"nyala/offsets"
)

// voteTimeout is how long a new connector waits for the nodes that have not reached their Kafka.
const voteTimeout = 10 * time.Second

// Confirm implements ingest.Positions.
//
// A connector that has no Kafka cluster yet adopts one. If it has checkpoints, as after an upgrade, the
// ids of their topics show which one it is. Otherwise most nodes must reach it, so that one node with a
// wrong file cannot decide by being first.
func (r Record) Confirm(ctx context.Context, kafka string, topics func() ([]offsets.TopicID, error)) error {
	view, err := r.Report(ctx, kafka)
	if err != nil {
		return err
	}
	k, err := r.connector(view)
	if err != nil {
		return err
	}
	if k.Kafka == "" && kafka != "" {
		if k, err = r.adopt(ctx, k, kafka, topics); err != nil {
			return err
		}
	}
	if k.Kafka != "" && k.Kafka != kafka {
		return codes.Errorf(codes.OtherKafka, "the brokers belong to another Kafka cluster than its checkpoints: got the id %q, want %q",
			kafka, k.Kafka)
	}
	return nil
}

// Report records which Kafka cluster this node reaches, and returns a view that has the report.
func (r Record) Report(ctx context.Context, kafka string) (*catalog.Snapshot, error) {
	view := r.System.Catalog.Snapshot()
	if last, ok := view.KafkaReportOf(r.System.Self.Node, r.KafkaName); ok && last.ID == kafka {
		return view, nil
	}
	return r.commit(ctx, catalog.ReportKafka{Node: r.System.Self.Node, Name: r.KafkaName, ID: kafka})
}

// adopt returns the connector after it has adopted a Kafka cluster. It stays without one while its topics
// are missing, because nothing then shows whether the cluster is the right one.
func (r Record) adopt(ctx context.Context, k *catalog.Connector, kafka string, topics func() ([]offsets.TopicID, error)) (
	*catalog.Connector, error) {
	read := TopicsRead(k, r.System.Catalog)
	var listed []offsets.TopicID
	if len(read) > 0 {
		var err error
		if listed, err = topics(); err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(listed, func(id offsets.TopicID) bool { return slices.Contains(read, id) }) {
		if err := r.awaitVotes(ctx, kafka); err != nil {
			return nil, err
		}
		if len(read) > 0 && len(listed) == 0 {
			return k, nil
		} else if len(read) > 0 {
			return nil, codes.Errorf(codes.OtherKafka, "none of the topics that it has read is in the Kafka cluster %q, which may be "+
				"another Kafka cluster than before: correct the brokers, or pause the connector and run nyala connector seek %s with "+
				"the position to continue at, such as --to group", kafka, k.Name)
		}
	}
	view, err := r.commit(ctx, catalog.AdoptKafka{Connector: k.Name, Incarnation: r.Incarnation, ID: kafka})
	if err != nil {
		return nil, err
	}
	return r.connector(view)
}

// TopicsRead lists the topics in which a connector has checkpoints, apart from those known to be gone.
func TopicsRead(k *catalog.Connector, c *catalog.Catalog) (ids []offsets.TopicID) {
	at, _ := c.Cut(k.Name)
	for _, p := range at {
		if !k.Topic(p.Topic).Deleted {
			ids = append(ids, p.Topic)
		}
	}
	return slices.Compact(ids)
}

// awaitVotes returns nil once more nodes reach a Kafka cluster than reach others.
func (r Record) awaitVotes(ctx context.Context, kafka string) error {
	for {
		view := r.System.Catalog.Snapshot()
		votes := view.VotesFor(r.KafkaName, kafka)
		own, _ := view.KafkaReportOf(r.System.Self.Node, r.KafkaName)
		left := voteTimeout - r.System.Now().Sub(time.UnixMicro(int64(own.At)))
		switch decided := votes.IsFinal() || left <= 0 || left > 2*voteTimeout; { // the last only if a clock was wrong
		case decided && votes.Wins():
			return nil
		case decided && len(votes.Against) > 0:
			return codes.Errorf(codes.OtherKafka, "%s", Disagreement(votes))
		case ctx.Err() != nil:
			return fmt.Errorf("position: waiting for nodes %s to reach Kafka: %w", strings.Join(votes.Silent, ", "), ctx.Err())
		}
		view.AwaitChange(ctx, time.Second)
	}
}

// Disagreement describes nodes whose files lead to different Kafka clusters, and the remedy.
func Disagreement(votes catalog.KafkaVotes) string {
	return fmt.Sprintf("the brokers of %s belong to another Kafka cluster than those of %s: give all nodes the same brokers, and restart "+
		"those that you change", strings.Join(votes.For, ", "), strings.Join(votes.Against, ", "))
}
