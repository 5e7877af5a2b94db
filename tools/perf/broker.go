package perf

// The broker process, and the JSON lines protocol that controls it.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"nyala/tools/broker"
	"nyala/tools/child"
)

const (
	topic = "events"
	group = "nyala-events" // the connector's default consumer group
)

// eventsBegin is the time of the first loaded event, in microseconds since 1970. It is the same in
// every run.
const eventsBegin = 1_795_000_000_000_000

// eventsStep is the time between two loaded events.
const eventsStep = 20 * time.Microsecond

// request is one line sent to the broker process.
type request struct {
	Load       int64 `json:"load,omitempty"`    // events to produce as fast as possible
	Release    bool  `json:"release,omitempty"` // resume the consumers
	Hold       bool  `json:"hold,omitempty"`    // pause the consumers again
	Rate       int64 `json:"rate,omitempty"`    // events a second, for Millis
	Millis     int64 `json:"millis,omitempty"`
	Flow       bool  `json:"flow,omitempty"` // keep producing at Rate after the response, until Stop; Millis is an estimate
	Stop       bool  `json:"stop,omitempty"`
	Again      int64 `json:"again,omitempty"`      // events to produce as fast as possible, each with a distinct key from Upserts
	Partitions int   `json:"partitions,omitempty"` // first line only: start a broker with this many partitions
	Upserts    int64 `json:"upserts,omitempty"`    // first line only: number of keys to sample from the first Stored events
	Stored     int64 `json:"stored,omitempty"`
	Year       *year `json:"year,omitempty"` // produce its events for Day as fast as possible
	Day        int64 `json:"day,omitempty"`
}

// response is one line from the broker process. A request gets any number of lines with Done, and a
// final one with End.
type response struct {
	Address string `json:"address,omitempty"`
	Done    int64  `json:"done,omitempty"` // events acknowledged so far
	End     bool   `json:"end,omitempty"`
	Error   string `json:"error,omitempty"`
}

// brokerGarbage is the GOGC value for the broker process. With the default, its heap would grow to
// twice the size of its events, and first-touch page faults are expensive on a virtual machine.
const brokerGarbage = 15

// brokerBallast counts as heap but is never touched. Without it, a broker with few events would
// collect garbage constantly.
const brokerBallast = 512 << 20

// brokerCommand runs the broker process, which exits at the end of its standard input.
func brokerCommand() *cobra.Command {
	return &cobra.Command{
		Use: "broker", Hidden: true, Args: cobra.NoArgs,
		Short: "Run an embedded broker for perf, controlled through standard input and output",
		RunE: func(c *cobra.Command, _ []string) error {
			debug.SetGCPercent(brokerGarbage)
			ballast := make([]byte, brokerBallast)
			defer runtime.KeepAlive(ballast)
			s := &brokerServer{out: json.NewEncoder(c.OutOrStdout())}
			defer s.close()
			in := json.NewDecoder(bufio.NewReader(c.InOrStdin()))
			for {
				var r request
				if err := in.Decode(&r); err == io.EOF {
					return nil
				} else if err != nil {
					return fmt.Errorf("perf: broker: %w", err)
				}
				a, err := s.serve(c.Context(), r)
				a.End = true
				if err != nil {
					a.Error = err.Error()
				}
				if err := s.out.Encode(a); err != nil {
					return fmt.Errorf("perf: broker: %w", err)
				}
			}
		},
	}
}

type brokerServer struct {
	out        *json.Encoder
	broker     *broker.Broker
	partitions int
	produced   int64
	release    func()
	stop       func() (response, error) // stops the flow; nil if there is none
	keys       *keySample
	commits    []int64 // by partition, the offset below which records have been deleted
}

func (s *brokerServer) close() {
	if s.stop != nil {
		_, _ = s.stop() // there is no caller left to report to
	}
	if s.broker != nil {
		s.release()
		s.broker.Close()
	}
}

func (s *brokerServer) serve(ctx context.Context, r request) (a response, err error) {
	switch {
	case r.Partitions > 0:
		s.partitions, s.keys, s.commits = r.Partitions, newKeySample(r.Upserts, r.Stored), make([]int64, r.Partitions)
		if s.broker, err = broker.Start(broker.Options{Topics: []string{topic}, Partitions: r.Partitions}); err != nil {
			return a, err
		}
		s.release = s.broker.Hold()
		a.Address = s.broker.Addresses()[0]
		return a, nil
	case r.Release:
		s.release()
		return a, nil
	case r.Hold:
		s.release = s.broker.Hold()
		return a, nil
	case r.Load > 0:
		return s.produce(ctx, r.Load, s.bulk(s.keys.see))
	case r.Again > 0:
		if err := s.keys.shuffle(r.Again); err != nil {
			return a, err
		}
		return s.produce(ctx, r.Again, s.bulk(s.keys.assign))
	case r.Year != nil:
		if err := s.deleteConsumed(); err != nil { // a day may finish before the first progress tick
			return a, err
		}
		return s.produce(ctx, r.Year.Rows, broker.ProducerOptions{
			Run: int(r.Year.Rows)/s.partitions + 1, Linger: 20 * time.Millisecond, Each: r.Year.keys(r.Day),
		})
	case r.Flow:
		return a, s.flow(ctx, r.Rate*r.Millis/1000, r.Rate)
	case r.Stop:
		return s.stop()
	case r.Rate > 0:
		return s.send(ctx, max(r.Rate*r.Millis/1000, 1), r.Rate)
	}
	return a, errors.New("perf: broker: empty request")
}

// bulk returns the options for loading events. Their times continue from those of the earlier
// events, as in a topic that is read from the beginning.
func (s *brokerServer) bulk(each func(*broker.Event)) broker.ProducerOptions {
	return broker.ProducerOptions{Run: 4000, Linger: 20 * time.Millisecond, Each: each, Step: eventsStep,
		Start: time.UnixMicro(eventsBegin).Add(time.Duration(s.produced) * eventsStep)}
}

// progressEvery is the interval at which a long request reports progress and consumed records are
// deleted.
const progressEvery = 100 * time.Millisecond

// preparedBytes is the memory used by one generated and compressed event. preparedAhead returns how
// many are generated before the first is sent. They may use an eighth of the machine's free memory,
// or 400 MiB if that is unknown.
const preparedBytes = 110

func preparedAhead() int64 {
	if free := memoryAvailable(); free > 0 {
		return max(free/8/preparedBytes, 1)
	}
	return 4_000_000
}

// send produces prepared events at a fixed rate, so that freshness excludes the time to generate
// them.
func (s *brokerServer) send(ctx context.Context, count, rate int64) (a response, err error) {
	p, err := broker.Prepare(s.to(broker.ProducerOptions{}), count, rate, preparedAhead())
	if err != nil {
		return a, err
	}
	defer p.Close()
	return s.await(func() error { return p.Send(ctx) }, p.Acked)
}

func (s *brokerServer) produce(ctx context.Context, count int64, o broker.ProducerOptions) (a response, err error) {
	p, err := broker.NewProducer(s.to(o))
	if err != nil {
		return a, err
	}
	defer p.Close()
	return s.await(func() error { return p.Run(ctx, count, 0) }, p.Acked)
}

// to sets the producer's destination and the id of its first event.
func (s *brokerServer) to(o broker.ProducerOptions) broker.ProducerOptions {
	o.Brokers, o.Topic, o.Partitions = s.broker.Addresses(), topic, s.partitions
	o.Seed, o.FirstID = uint64(s.produced)+1, s.produced
	return o
}

// await runs a producer and reports its progress.
func (s *brokerServer) await(run func() error, acked func() int64) (a response, err error) {
	done := make(chan error, 1)
	go func() { done <- run() }()
	ticker := time.NewTicker(progressEvery)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			a.Done = acked()
			s.produced += a.Done
			return a, err
		case <-ticker.C:
			if err := s.out.Encode(response{Done: acked()}); err != nil {
				return a, errors.Join(fmt.Errorf("perf: broker: %w", err), <-done)
			}
			if err := s.deleteConsumed(); err != nil {
				return a, errors.Join(err, <-done)
			}
		}
	}
}

// deleteConsumed deletes the records that the connector's group has committed, because a long run
// would otherwise exhaust memory. A restart never needs them, since the checkpoint is at or above
// the commit.
func (s *brokerServer) deleteConsumed() error {
	for partition := range s.commits {
		at := s.broker.Commit(group, topic, int32(partition))
		if at <= s.commits[partition] {
			continue
		}
		if err := s.broker.DeleteRecords(topic, int32(partition), at); err != nil {
			return err
		}
		s.commits[partition] = at
	}
	return nil
}

// brokerProcess is the benchmark's handle on the broker process.
type brokerProcess struct {
	address string
	process *child.Process
	in      io.WriteCloser
	out     *json.Decoder
}

// startBroker re-executes this program as the broker. The broker exits with this process, because
// its standard input is closed.
func startBroker(o options) (*brokerProcess, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("perf: cannot locate this executable, which is needed to run the broker: %w", err)
	}
	b := &brokerProcess{}
	cmd := exec.Command(program, "perf", "broker")
	cmd.Stderr = os.Stderr
	var out io.ReadCloser
	b.in, err = cmd.StdinPipe()
	if err == nil {
		out, err = cmd.StdoutPipe()
	}
	if err != nil {
		return nil, fmt.Errorf("perf: broker: %w", err)
	}
	b.out = json.NewDecoder(bufio.NewReader(out))
	if b.process, err = child.Start(cmd); err != nil {
		return nil, fmt.Errorf("perf: broker: %w", err)
	}
	a, err := b.call(request{Partitions: o.partitions, Upserts: o.upserts * o.rounds, Stored: o.stored}, nil)
	if err != nil {
		b.close()
		return nil, err
	}
	b.address = a.Address
	return b, nil
}

// call sends a request and waits for its final response.
func (b *brokerProcess) call(r request, progress func(done int64)) (response, error) {
	if err := json.NewEncoder(b.in).Encode(r); err != nil {
		return response{}, fmt.Errorf("perf: the broker process has exited: %w", err)
	}
	for {
		var a response
		if err := b.out.Decode(&a); err != nil {
			return a, fmt.Errorf("perf: the broker process has exited: %w", err)
		}
		if a.Error != "" {
			return a, errors.New(a.Error)
		}
		if progress != nil && a.Done > 0 {
			progress(a.Done)
		}
		if a.End {
			return a, nil
		}
	}
}

// kill kills the process immediately.
func (b *brokerProcess) kill() { b.process.Signal(syscall.SIGKILL) }

// close stops the process and waits for it to exit.
func (b *brokerProcess) close() {
	_ = b.in.Close() // it may have already exited
	<-b.process.Done()
}
