package demo

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

func produceTo(address, input string, args ...string) error {
	c := produceCommand()
	c.SetArgs(append(args, "--brokers", address))
	c.SetIn(strings.NewReader(input))
	c.SetOut(io.Discard)
	c.SetErr(io.Discard)
	return c.Execute()
}

// consume returns all records of a topic with one partition, as "KEY=VALUE KEY=VALUE".
func consume(t *testing.T, address, topic string) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(10*time.Millisecond))
	check(t, err)
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	check(t, err)
	text := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return string(b)
	}
	var records []string
	for int64(len(records)) < ends[topic][0].Offset {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { records = append(records, text(r.Key)+"="+text(r.Value)) })
	}
	return strings.Join(records, " ")
}

func startKafka(t *testing.T, options ...kfake.Opt) (*kfake.Cluster, string) {
	kafka, err := kfake.NewCluster(append(options, kfake.NumBrokers(1))...)
	check(t, err)
	t.Cleanup(kafka.Close)
	return kafka, kafka.ListenAddrs()[0]
}

func TestLinesBecomeRecords(t *testing.T) {
	_, address := startKafka(t)
	longest := strings.Repeat("x", lineBytesMax-1)
	for topic, c := range map[string]struct{ input, separator, records, err string }{
		"empty":    {},
		"windows":  {input: "\ufeffa\r\n\r\n \r\nb", records: "null=a null=b"},
		"utf16":    {input: "\xff\xfe\xe9\x00\r\x00\n\x00", records: "null=é"},
		"latin1":   {input: "caf\xe9\n", records: "null=caf\xe9"},
		"keys":     {input: "7|a|b\n8|\n", separator: "|", records: "7=a|b 8=null"},
		"tab":      {input: "7\ta\n", separator: `\t`, records: "7=a"},
		"no-key":   {input: "7|a\n\nb\n8|c\n", separator: "|", records: "7=a", err: "line 3 has no key separator"},
		"too-long": {input: longest + "\n" + longest + "x\nb\n", records: "null=" + longest, err: "line 2 exceeds 1 MB"},
	} {
		args := []string{topic, "--create"}
		if c.separator != "" {
			args = append(args, "--key-separator", c.separator)
		}
		if err := produceTo(address, c.input, args...); (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: got the error %v, want %q", topic, err, c.err)
		}
		if got := consume(t, address, topic); got != c.records {
			t.Errorf("%s: got %.80q, want %.80q", topic, got, c.records)
		}
	}
}

func TestProduceExplainsWhatIsWrong(t *testing.T) {
	// Like Kafka by default, this broker would create any topic that a producer requests.
	kafka, address := startKafka(t, kfake.AllowAutoTopicCreation())
	check(t, produceTo(address, "", "orders", "--create", "--partitions", "2"))
	check(t, produceTo(address, "", "orders", "--create"))
	check(t, kafka.CreateTopic("tiny", 1, map[string]string{"max.message.bytes": "1"}))
	for args, want := range map[string]string{
		"ordres":                         "topic ordres does not exist",
		"orders orders.ndjson":           "reads the records from standard input",
		"a/b --create":                   "invalid topic",
		"orders --partitions 2":          "needs --create",
		"orders --create --partitions 0": "want 1 to",
		"orders --create --partitions 3": "already exists with 2 partitions",
		"orders --key-separator=":        "--key-separator is empty",
		"tiny":                           "did not acknowledge line 1: MESSAGE_TOO_LARGE",
	} {
		if err := produceTo(address, "a\n", strings.Fields(args)...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
	if kafka.PartitionInfo("ordres", 0) != nil {
		t.Error("the mistyped topic was created")
	}
	kafka.Close()
	if err := produceTo(address, "a\n", "orders"); !strings.Contains(fmt.Sprint(err), "run nyala demo broker") {
		t.Errorf("without a broker: got %v", err)
	}
}
