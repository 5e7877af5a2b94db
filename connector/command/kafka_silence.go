package command

// Explains why a command is waiting for Kafka.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"nyala/ingest"
	"nyala/internal/wait"
)

// silenceLimit is how long a command waits for Kafka before it says so. It does not fail then, because a
// broker may just be slow.
const silenceLimit = 2 * time.Second

// silenceWatcher notes which of the addresses that a command dials have not responded. Kafka's client
// retries them until its timeout, and then reports only that timeout.
//
// A request of its own would be simpler. But it would log in once more, and would not find a broker that
// advertises an address which cannot be reached.
type silenceWatcher struct {
	seeds []string
	mu    struct {
		sync.Mutex
		addresses []*dialedAddress // in the order of their first dials
	}
}

// dialedAddress is how far the connections to one address have come. It is guarded by silenceWatcher.mu.
type dialedAddress struct {
	address   string
	since     time.Time // the first dial
	connected bool
	responded bool // with data, or with an error that the client reports by itself
}

// watchSilence replaces the dialer of kafka, and prints to w if an address stays silent. The caller must
// pass the outcome of its requests to finish, which adds the likely cause to a timeout.
func watchSilence(ctx context.Context, kafka *ingest.Kafka, w io.Writer) (finish func(error) error) {
	s := &silenceWatcher{seeds: kafka.Brokers}
	dial := kafka.Dial
	kafka.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		a := s.dialed(address)
		conn, err := dial(ctx, network, address)
		if err != nil {
			if !isTimeout(err) {
				s.set(&a.responded)
			}
			return nil, err
		}
		s.set(&a.connected)
		return watchedConn{Conn: conn, onResponse: func() { s.set(&a.responded) }}, nil
	}

	ctx, cancel := context.WithCancel(ctx)
	var printer sync.WaitGroup
	printer.Go(func() {
		for wait.Sleep(ctx, silenceLimit/4) {
			if cause := s.cause(); cause != "" {
				fmt.Fprintln(w, "waiting for Kafka: "+cause)
				return
			}
		}
	})

	return func(err error) error {
		cancel()
		printer.Wait()
		if cause := s.cause(); cause != "" && isTimeout(err) {
			return fmt.Errorf("%w; %s", err, cause)
		}
		return err
	}
}

func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// dialed returns the entry of an address, which it creates at the first dial.
func (s *silenceWatcher) dialed(address string) *dialedAddress {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.mu.addresses {
		if a.address == address {
			return a
		}
	}
	a := &dialedAddress{address: address, since: time.Now()}
	s.mu.addresses = append(s.mu.addresses, a)
	return a
}

// set sets a field of a dialedAddress.
func (s *silenceWatcher) set(field *bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*field = true
}

// cause describes the first address that has been silent for silenceLimit, or returns "".
func (s *silenceWatcher) cause() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.mu.addresses {
		switch {
		case a.responded || time.Since(a.since) < silenceLimit:
			continue
		case !slices.Contains(s.seeds, a.address):
			return fmt.Sprintf("a broker advertises the address %s, which does not respond: "+
				"check that this machine can reach the broker's advertised.listeners", a.address)
		case a.connected:
			return fmt.Sprintf("%s accepts connections but does not respond, so it is probably not Kafka's port: "+
				"check the port, which is usually %s", a.address, defaultKafkaPort)
		default:
			return fmt.Sprintf("%s does not accept connections: check the host, and any firewall in between", a.address)
		}
	}
	return ""
}

// watchedConn reports each read that returns data.
type watchedConn struct {
	net.Conn
	onResponse func()
}

// Read implements net.Conn.
func (c watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.onResponse()
	}
	return n, err
}
