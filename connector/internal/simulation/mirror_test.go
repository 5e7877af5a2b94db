package simulation

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
)

// In a third of the seeds with online applies, a connector creates the tables of two topics of line
// protocol that appear during the faults. No definition that is applied later has these tables.

const mirrorConnector = `connectors:
  - {name: all, topics_regex: '^db\.[0-9]$', table: "{topic}", create_tables: true, format: influx, on_unknown_field: evolve,
     add: {part: partition, at: offset, line: index}}`

func (s *simulation) mirrors() bool { return s.online && s.Seed%3 == 2 }

func (s *simulation) prepareMirror() {
	if !s.mirrors() {
		return
	}
	more, err := configs.ParseStoredDefinition(mirrorConnector)
	if err != nil {
		s.T.Fatal(err)
	}
	s.Config.Creators = more.Creators
	s.Happened("created tables")
}

// produceMirror writes two rows in each step. The second half of the steps has the second topic.
func (s *simulation) produceMirror(step int) {
	if !s.mirrors() {
		return
	}
	topic := fmt.Sprint("db.", 2*step/simSteps)
	_ = s.Broker.CreateTopic(topic, 1, nil) // it may exist, and any other failure fails the record
	r := &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "m,t=a step=%di\nm,t=b step=%[1]di", step)}
	if err := s.producer().ProduceSync(context.Background(), r).FirstErr(); err != nil {
		s.T.Fatalf("produce to %s: %v", topic, err)
	}
}

func (s *simulation) checkMirror() {
	if !s.mirrors() {
		return
	}
	var want []string
	for step := range 2 * simSteps {
		want = append(want, fmt.Sprint(step/2))
	}
	s.await(time.Now().Add(endLimit), func() error {
		var got []string
		for _, table := range []string{"db_0", "db_1"} {
			rows, err := s.Table("n1", table, "step")
			got = append(got, rows...)
			if err != nil {
				return err
			}
		}
		if clustertest.JSON(got) != clustertest.JSON(want) {
			return fmt.Errorf("the created tables have the steps %v, want %v", got, want)
		}
		return nil
	})
}
