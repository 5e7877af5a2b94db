package clustertest

// Change events for a connector that creates tables.

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Mirror is an element of connectors that creates the tables of the topics db.*.
const Mirror = `  - {name: all, topics_regex: 'db\..*', table: "{topic}", create_tables: true, format: debezium-json, start_from: latest}`

// ProduceTo produces records to a topic, which it creates if necessary.
func (c *Cluster) ProduceTo(topic string, records ...*kgo.Record) {
	c.T.Helper()
	_ = c.Broker.CreateTopic(topic, 1, nil) // it may exist, and any other failure fails the records
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.DefaultProduceTopic(topic),
		kgo.Dialer(c.KafkaNetwork.DialContext))
	c.Must(err)
	defer client.Close()
	c.Must(client.ProduceSync(c.T.Context(), records...).FirstErr())
}

// ProduceChanges produces one of Debezium's inserts for each id in [from, to).
func (c *Cluster) ProduceChanges(topic string, from, to int) {
	c.T.Helper()
	var records []*kgo.Record
	for id := from; id < to; id++ {
		records = append(records, &kgo.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil,
			`{"before":null,"after":{"id":%d,"mail":"m%[1]d","card":"c%[1]d"},"source":{"lsn":%[1]d},"op":"c"}`, id)})
	}
	c.ProduceTo(topic, records...)
}

// AwaitRowCount waits until a table exists, and has a number of rows.
func (c *Cluster) AwaitRowCount(id, table string, want int) {
	c.T.Helper()
	c.AwaitThat(fmt.Sprintf("table %s has %d rows", table, want), func() bool {
		rows, err := c.Table(id, table)
		return err == nil && len(rows) == want
	})
}

// MaxwellInsert returns an event of a table in the database shop. Its row has the columns id and n.
func MaxwellInsert(table string, id, n int, key ...string) *kgo.Record {
	return kgo.StringRecord(fmt.Sprintf(`{"database":"shop","table":%q,"type":"insert","ts":1,"primary_key_columns":%s,`+
		`"data":{"id":%d,"n":%d}}`, table, JSON(key), id, n))
}
