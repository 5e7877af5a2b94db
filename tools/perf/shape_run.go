package perf

// The runs of perf ingest with node processes: each binary in turn, on the same backlog.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/tools/broker"
)

// backlogRun is the number of consecutive events of a backlog in the same partition.
const backlogRun = 4000

// ingestShape measures a shape. If a run fails, the result contains the earlier ones.
func ingestShape(ctx context.Context, o options, p *progress) (_ result, err error) {
	defer p.end()
	r := newShapeReport(o)
	if r.Binaries, err = binaries(ctx, o.binaries); err != nil {
		return nil, err
	}
	if len(o.brokers) == 0 {
		if need, free := o.events*brokerBytes, memoryAvailable(); free > 0 && need > free/2 {
			return nil, fmt.Errorf("perf: %s events need %s of memory in the embedded broker, but this machine has %s: use --brokers",
				perSecond(float64(o.events)), bytesText(need), bytesText(free))
		}
		embedded, err := broker.Start(broker.Options{})
		if err != nil {
			return nil, err
		}
		defer embedded.Close()
		o.brokers = embedded.Addresses()
	}
	o.left = &leftovers{}
	switch o.shape {
	case shapeTables:
		err = r.inTurn(o.runs, p, func(binary string) (figures, error) { return manyTables(ctx, o, p, binary) })
	case shapeSteady:
		err = r.inTurn(o.runs, p, func(binary string) (figures, error) { return steady(ctx, o, p, binary) })
	default:
		err = withBacklog(ctx, o, p, func(topic string) error {
			return r.inTurn(o.runs, p, func(binary string) (figures, error) { return drain(ctx, o, p, binary, topic) })
		})
	}
	err = errors.Join(err, o.left.removeAll())
	if len(r.Binaries[0].Runs) == 0 {
		return nil, err
	}
	r.Machine.LoadEnd = loadAverage()
	return r, err
}

// binaries returns the programs to measure with their versions. The default is this program.
func binaries(ctx context.Context, files []string) (all []*binaryRuns, err error) {
	if len(files) == 0 {
		self, err := os.Executable()
		if err != nil {
			return nil, fmt.Errorf("perf: cannot locate this executable, which is needed to run the nodes: %w", err)
		}
		files = []string{self}
	}
	for _, file := range files {
		version, err := exec.CommandContext(ctx, file, "version").Output()
		if err != nil {
			return nil, fmt.Errorf("perf: --binary %s: cannot read its version: %w", file, err)
		}
		all = append(all, &binaryRuns{Binary: file, Version: strings.TrimSpace(string(version))})
	}
	return all, nil
}

// inTurn alternates between the binaries, so that a change in the machine's load affects all alike.
func (r *shapeReport) inTurn(runs int, p *progress, one func(binary string) (figures, error)) error {
	for i := range runs {
		for _, b := range r.Binaries {
			p.name = fmt.Sprintf("run %d of %d, %s: ", i+1, runs, b.Binary)
			f, err := one(b.Binary)
			if f != nil {
				b.add(f)
			}
			if err != nil {
				return fmt.Errorf("%w (run %d of %s)", err, i+1, b.Binary)
			}
		}
	}
	return nil
}

// withBacklog calls do with a temporary topic that contains the shape's events.
func withBacklog(ctx context.Context, o options, p *progress, do func(topic string) error) error {
	name := uniqueName()
	return withTopics(ctx, o.brokers, []string{name}, o.partitions, 20*time.Millisecond, func(client *kgo.Client) error {
		p.begin("loading the broker", o.events, "events")
		value := o.values(time.Now())
		if err := produceAll(ctx, client, o.events, func(i int64) *kgo.Record {
			if i%backlogRun == 0 {
				p.at(i)
			}
			return &kgo.Record{Topic: name, Partition: int32(i / backlogRun % int64(o.partitions)), Value: value()}
		}); err != nil {
			return err
		}
		return do(name)
	})
}

// kafkaSection returns the configuration's section for the brokers.
func (o *options) kafkaSection() string {
	return fmt.Sprintf("kafka: {brokers: ['%s']}\n", strings.Join(o.brokers, "', '"))
}

// eventSections returns the configuration that reads a topic of events into their table.
func (o *options) eventSections(topic string) string {
	return o.kafkaSection() + o.table() +
		fmt.Sprintf("connectors:\n  - {name: %s, topics: [%s], table: events, format: json, timestamp_unit: us}\n", uniqueName(), topic)
}
