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
// Another does so for two source tables that share Maxwell's topic.

const mirrorConnector = `connectors:
  - {name: all, topics_regex: '^db\.[0-9]$', table: "{topic}", create_tables: true, format: influx, on_unknown_field: evolve,
     add: {part: partition, at: offset, line: index}}
  - {name: shop, topics_regex: '^maxwell$', table: "{topic}", create_tables: true, envelope: maxwell}`

func (s *simulation) mirrors() bool { return s.online && !s.healing && !*simCold && s.Seed%3 == 2 }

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
	_ = s.Broker.CreateTopic("maxwell", 1, nil)
	change := clustertest.MaxwellInsert(fmt.Sprint("t", 2*step/simSteps), step, step, "id")
	change.Topic = "maxwell"
	if err := s.producer().ProduceSync(context.Background(), r, change).FirstErr(); err != nil {
		s.T.Fatalf("produce to %s: %v", topic, err)
	}
}

func (s *simulation) checkMirror() {
	if !s.mirrors() {
		return
	}
	s.awaitSteps(2, "step", "db_0", "db_1")
	s.awaitSteps(1, "n", "maxwell_shop_t0", "maxwell_shop_t1")
}

// awaitSteps waits until a column of the tables has each step a number of times.
func (s *simulation) awaitSteps(times int, column string, tables ...string) {
	var want []string
	for step := range times * simSteps {
		want = append(want, fmt.Sprint(step/times))
	}
	s.await(time.Now().Add(endLimit), func() error {
		var got []string
		for _, table := range tables {
			rows, err := s.Table("n1", table, column)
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
