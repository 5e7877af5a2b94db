package demo

// The nyala demo produce command: its flags, and the check or creation of its topic.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	brokerTimeout = 15 * time.Second // for preparing the topic, and for each record
	partitionsMax = 1000             // the demo broker keeps files open for each partition
)

// topicName matches the names that Kafka accepts.
var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)

// produceOptions are the argument and the flags of nyala demo produce.
type produceOptions struct {
	topic      string
	brokers    []string
	create     bool
	partitions int32  // 0: one for a new topic, and any number for an existing one
	separator  string // "": records have no key
}

func produceCommand() *cobra.Command {
	var o produceOptions
	c := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Send lines from standard input to a Kafka topic",
		Long: `Sends each line of standard input as one record, and skips blank lines. It works with nyala demo
broker, and with any Kafka that needs neither TLS nor a login.

The topic must exist unless you pass --create, so a mistyped name does not create a topic.

With --key-separator, the text before the first separator is the record's key. Records with equal
keys go to one partition, in order. A key with nothing after the separator is a tombstone.`,
		Example: `  nyala demo produce orders --create < orders.ndjson
  echo '7|{"name":"Ann"}' | nyala demo produce users --key-separator '|'
  nyala demo produce events --create --partitions 4 < /dev/null`,
		PreRunE: o.parse,
		RunE: func(c *cobra.Command, _ []string) error {
			return o.run(c.Context(), c.InOrStdin(), c.ErrOrStderr())
		},
	}
	f := c.Flags()
	f.StringSliceVar(&o.brokers, "brokers", []string{fmt.Sprint("127.0.0.1:", kafkaPort)}, "Kafka's addresses, as host:port")
	f.BoolVar(&o.create, "create", false, "create the topic if it does not exist")
	f.Int32Var(&o.partitions, "partitions", 0, "with --create, the number of partitions (default 1)")
	f.StringVar(&o.separator, "key-separator", "", `the text between key and value; \t is a tab (default: no keys)`)
	return c
}

// parse completes and validates the options.
func (o *produceOptions) parse(c *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("%s takes one TOPIC, and reads the records from standard input; got %q", c.CommandPath(), args)
	}
	o.topic = args[0]
	o.separator = strings.ReplaceAll(o.separator, `\t`, "\t")
	for i, address := range o.brokers {
		o.brokers[i] = strings.TrimSpace(address)
	}
	switch {
	case !topicName.MatchString(o.topic), o.topic == ".", o.topic == "..":
		return fmt.Errorf("demo: invalid topic %q: want up to 249 letters, digits, dots, underscores and hyphens", o.topic)
	case len(o.brokers) == 0, slices.Contains(o.brokers, ""):
		return errors.New("demo: --brokers has an empty address: want host:port")
	case c.Flags().Changed("key-separator") && o.separator == "":
		return errors.New("demo: --key-separator is empty: omit it for records without keys")
	case !c.Flags().Changed("partitions"):
		return nil
	case !o.create:
		return errors.New("demo: --partitions needs --create")
	case o.partitions < 1 || o.partitions > partitionsMax:
		return fmt.Errorf("demo: --partitions %d: want 1 to %d", o.partitions, partitionsMax)
	}
	return nil
}

func (o *produceOptions) run(ctx context.Context, in io.Reader, messages io.Writer) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(o.brokers...), kgo.DefaultProduceTopic(o.topic),
		kgo.ProducerBatchMaxBytes(batchBytesMax), kgo.MaxBufferedBytes(bufferedBytesMax),
		// Without the cancellation, a record that was in flight when the broker stopped never fails.
		kgo.RecordDeliveryTimeout(brokerTimeout), kgo.AllowIdempotentProduceCancellation())
	if err != nil {
		return fmt.Errorf("demo: --brokers: %w", err)
	}
	defer client.Close()
	if err := o.prepareTopic(ctx, client, messages); err != nil {
		return fmt.Errorf("demo: Kafka at %s: %w", strings.Join(o.brokers, ","), err)
	}
	if f, ok := in.(*os.File); ok && isatty.IsTerminal(f.Fd()) {
		fmt.Fprintln(messages, "type one record on each line, and end with Ctrl-D")
	}
	acked, err := produceLines(ctx, client, in, o.separator)
	fmt.Fprintf(messages, "produced %s to %s\n", english.Plural(acked, "record", ""), o.topic)
	return err
}

// prepareTopic checks that the topic exists, or creates it if the options allow that.
func (o *produceOptions) prepareTopic(ctx context.Context, client *kgo.Client, messages io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	switch err := client.Ping(ctx); {
	case errors.Is(err, syscall.ECONNREFUSED):
		return errors.New("no broker is listening: run nyala demo broker in another terminal, or pass --brokers")
	case err != nil:
		return fmt.Errorf("%w: check that --brokers is a Kafka listener without TLS or a login", err)
	}
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the topics: %w", err)
	}
	if topics.Has(o.topic) {
		if got := len(topics[o.topic].Partitions); o.partitions != 0 && got != int(o.partitions) {
			return fmt.Errorf("topic %s already exists with %s: omit --partitions", o.topic, english.Plural(got, "partition", ""))
		}
		return nil
	}
	if !o.create {
		return fmt.Errorf("topic %s does not exist: check the name, or pass --create", o.topic)
	}
	const defaultReplication = -1
	_, err = admin.CreateTopic(ctx, cmp.Or(o.partitions, 1), defaultReplication, nil, o.topic)
	if errors.Is(err, kerr.TopicAlreadyExists) { // another producer has just created it
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot create topic %s: %w", o.topic, err)
	}
	fmt.Fprintln(messages, "created topic", o.topic)
	return nil
}
