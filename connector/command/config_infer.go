package command

// The nyala config infer command.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector"
	"nyala/connector/infer"
	"nyala/ingest"
	"nyala/internal/kafkaname"
	"nyala/internal/topicpattern"
)

type inferOptions struct {
	topic, pattern, config, kafka, registry string
	brokers, key                            []string
	complete                                bool
}

// defaultKafkaPort completes a host name in --brokers.
const defaultKafkaPort = "9092"

// oneNode is the cluster section of a complete file.
const oneNode = `cluster:
  name: local
  nodes:  # one node has no redundancy; list three for production
    - {id: n1, peer: 127.0.0.1:7401, http: 127.0.0.1:7481, data: data/n1}
`

func (p *program) inferCommand() *cobra.Command {
	var o inferOptions
	c := &cobra.Command{
		Use:   "infer (--topic TOPIC | --topics-regex RE)",
		Short: "Infer a table and a connector from a topic",
		Long: `Reads the last 1,000 records of a topic and their schemas, and prints the tables and connectors
sections for it. A comment explains each guess, and warnings go to stderr. Needs no running node,
and changes nothing in Kafka. If source tables share a topic, as with Maxwell and Canal, it prints a
table and a connector for each.

Unless the topic is compacted or has change events, each record becomes a row. If records replace
each other, pass --key with the columns that identify a row.

With --topics-regex, it prints a table for each matching topic, and one connector for those that
agree in their settings. Each topic that is left out is named on stderr.`,
		Example: `  nyala config infer --topic shop.orders --brokers kafka:9092 --schema-registry http://registry:8081
  nyala config infer --topic shop.orders --config cluster.yaml
  nyala config infer --topic shop.orders --config cluster.yaml --key order_id
  nyala config infer --topic shop.orders --config cluster.yaml --kafka west
  nyala config infer --topic shop.orders --brokers kafka:9092 --whole > nyala.yaml
  nyala config infer --topics-regex 'pg\.public\..*' --config cluster.yaml | nyala apply - --add --yes`,
		Args: arguments(),
		RunE: func(c *cobra.Command, _ []string) error { return p.infer(c.Context(), o) },
	}
	c.Flags().StringVar(&o.topic, "topic", "", "`name` of the topic")
	c.Flags().StringVar(&o.pattern, "topics-regex", "", "all topics whose entire names match this `pattern`, instead of --topic")
	c.Flags().StringVar(&o.config, "config", "", "configuration `file`; only its Kafka clusters are read; also NYALA_CONFIG")
	c.Flags().StringVar(&o.kafka, "kafka", "", "`name` of the cluster in the file's kafka_clusters; by default its kafka section")
	c.Flags().StringSliceVar(&o.brokers, "brokers", nil, "Kafka brokers as `host:port`, instead of --config; the default port is 9092")
	c.Flags().StringVar(&o.registry, "schema-registry", "", "`URL` of the schema registry, used with --brokers")
	c.Flags().StringSliceVar(&o.key, "key", nil, "keep one row for each value of these `columns`, separated by commas")
	c.Flags().BoolVar(&o.complete, "whole", false, "print a complete configuration file for one node; needs --brokers")
	return c
}

func (p *program) infer(ctx context.Context, o inferOptions) error {
	o.topic = strings.TrimSpace(o.topic)
	if o.topic == "" && o.pattern == "" {
		return usageError("the topic is missing: pass --topic TOPIC or --topics-regex RE")
	} else if o.topic != "" && o.pattern != "" {
		return usageError("got both --topic and --topics-regex, want one of them")
	}
	if o.key != nil && o.pattern != "" {
		return usageError("--key is for one topic: pass --topic instead of --topics-regex")
	}
	if o.complete && len(o.brokers) == 0 {
		return usageError("--whole needs --brokers HOST:PORT; with --config, omit it and append the output to that file")
	}
	text, err := p.propose(ctx, o)
	if err != nil {
		return err
	}
	if o.kafka != "" {
		text = infer.WithKafka(text, o.kafka)
	}
	if o.complete {
		text = oneNode + o.kafkaText() + text
	}
	_, err = fmt.Fprint(p.stdout, text)
	return err
}

// propose samples the topics, and returns the tables and connectors sections. It prints the warnings.
func (p *program) propose(ctx context.Context, o inferOptions) (text string, _ error) {
	pattern, err := topicpattern.Parse(o.pattern)
	if err != nil {
		return "", usageError("--topics-regex: %w", err)
	}
	if o.key != nil && len(o.key) == 0 {
		return "", usageError("--key is empty, want the names of columns")
	}
	config, err := p.kafkaSection(o)
	if err != nil {
		return "", err
	}
	kafka, err := connector.KafkaOf(config, "infer")
	if err != nil {
		return "", err
	}

	var warnings []string
	finish := watchSilence(ctx, &kafka, p.stderr)
	if o.topic == "" {
		text, warnings, err = infer.ProposeAll(ctx, kafka, pattern)
	} else {
		err = ingest.EachSample(ctx, kafka, []string{o.topic}, infer.Records, func(_ int, s *ingest.Sample) (err error) {
			unsearched, err := infer.FindSources(ctx, kafka, s)
			if err == nil {
				text, warnings, err = infer.Propose(ctx, s, kafka.Registry, o.key)
				warnings = append(warnings, unsearched...)
			}
			return err
		})[0]
	}
	err = finish(err)

	for _, w := range warnings {
		fmt.Fprintln(p.stderr, "warning: "+w)
	}
	if errors.Is(err, infer.ErrKey) {
		return "", usageError("--key: %w", err)
	}
	return text, err
}

// kafkaSection returns a configuration that has only a kafka section, with the cluster that the
// flags select or describe.
func (p *program) kafkaSection(o inferOptions) (*configs.Config, error) {
	if o.config == "" && len(o.brokers) == 0 {
		o.config, _ = p.env("NYALA_CONFIG")
	}
	switch {
	case o.config == "" && len(o.brokers) == 0:
		return nil, usageError("Kafka's address is missing: pass --brokers HOST:PORT or --config FILE")
	case o.config == "" && o.kafka != "":
		return nil, usageError("--kafka names a cluster in a file: pass --config FILE instead of --brokers")
	case o.config == "":
		return kafkaOfFlags(o)
	case len(o.brokers) > 0 || o.registry != "":
		return nil, usageError("got addresses both in flags and in %s: pass either --brokers and --schema-registry, or the file", o.config)
	}
	config, err := configs.Load(o.config, configs.OnlyKafka())
	if err != nil {
		return nil, err
	}
	switch names := slices.Sorted(maps.Keys(config.KafkaClusters)); {
	case config.KafkaNamed(o.kafka) != nil:
		return &configs.Config{Kafka: config.KafkaNamed(o.kafka)}, nil
	case len(names) > 0:
		return nil, usageError("%s has no section %s: pass --kafka %s", o.config, kafkaname.Section(o.kafka),
			cmp.Or(configs.Nearest(o.kafka, names), strings.Join(names, " or ")))
	case o.kafka != "":
		return nil, usageError("%s has no kafka_clusters section: add one, or omit --kafka", o.config)
	}
	return nil, usageError("%s has no kafka section: add kafka: {brokers: [host:9092]}", o.config)
}

// kafkaText returns the flags as a kafka section.
func (o inferOptions) kafkaText() string {
	text := "kafka:\n  brokers:\n"
	for _, b := range o.brokers {
		b = strings.TrimSpace(b)
		if b != "" && !strings.Contains(b, ":") {
			b += ":" + defaultKafkaPort
		}
		text += "    - " + configs.Written(b) + "\n"
	}
	if o.registry != "" {
		text += "  schema_registry: {url: " + configs.Written(o.registry) + "}\n"
	}
	return text
}

// kafkaOfFlags validates the flags in the same way as the values in a file.
func kafkaOfFlags(o inferOptions) (*configs.Config, error) {
	config, err := configs.Parse("", []byte(o.kafkaText()), nil, nil, configs.OnlyKafka())
	if faults := (configs.Faults{}); errors.As(err, &faults) {
		return nil, usageError("%s", strings.TrimSuffix(faults[0].Message+"; "+faults[0].Hint, "; "))
	}
	return config, err
}
