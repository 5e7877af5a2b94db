package ingest

// Lookout describes the consumer groups of many connectors with one client and one request.

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
	"nyala/internal/wait"
)

// Lookout is a group watcher. It watches Kafka for the connectors of a node, which must have the
// same Options.Kafka. The zero value is ready for use. It has a client and a goroutine only while
// connectors use it.
type Lookout struct {
	mu struct {
		sync.Mutex
		users int
		watch *watch // nil without users
	}
}

// watch is the client of a Lookout, and its goroutine.
type watch struct {
	cancel context.CancelFunc
	done   chan struct{}
	wanted chan struct{} // signals that next has a group; capacity 1
	client *kgo.Client   // set by run; usable once describe has succeeded
	mu     struct {
		sync.Mutex
		next *watchRound
	}
}

// watchRound is one round of requests. Only requested may be used before done is closed.
type watchRound struct {
	requested map[string]bool // the groups; guarded by watch.mu
	done      chan struct{}
	groups    map[string]*kafka.Group
	topics    *kadm.TopicDetails // all topics; the same pointer until they are listed again
	err       error
}

// watchLinger is how long a round waits for more connectors to join it.
const watchLinger = 100 * time.Millisecond

// use returns the watch. The caller must call release, once.
func (l *Lookout) use(k Kafka) (w *watch, release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.users++
	if l.mu.watch == nil {
		ctx, cancel := context.WithCancel(context.Background())
		l.mu.watch = &watch{cancel: cancel, done: make(chan struct{}), wanted: make(chan struct{}, 1)}
		go l.mu.watch.run(ctx, k)
	}
	w = l.mu.watch
	return w, func() {
		l.mu.Lock()
		l.mu.users--
		last := l.mu.users == 0
		if last {
			l.mu.watch = nil
		}
		l.mu.Unlock()
		if last {
			w.cancel()
			<-w.done
		}
	}
}

// run executes rounds until ctx is done. The last release waits for it.
func (w *watch) run(ctx context.Context, k Kafka) {
	defer close(w.done)
	// Without a client, the rounds still run, so that each connector gets the error.
	client, noClient := k.newClient(kgo.WithContext(ctx))
	if noClient == nil {
		w.client = client
		defer client.Close()
	}

	var topics *kadm.TopicDetails
	var listed time.Time
	for {
		select {
		case <-w.wanted:
		case <-ctx.Done():
			return
		}

		// A round is closed to new groups before its requests begin. So a caller never gets a
		// description that is older than its call.
		wait.Sleep(ctx, watchLinger)
		w.mu.Lock()
		round := w.mu.next
		w.mu.next = nil
		w.mu.Unlock()

		// Listing all topics is the costly request, so rounds share its result.
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		if round.err = noClient; round.err == nil && time.Since(listed) >= surveyEvery {
			var all kadm.TopicDetails
			if all, round.err = kadm.NewClient(client).ListTopics(ctx); round.err == nil {
				topics, listed = &all, time.Now()
			}
		}
		round.topics = topics
		if round.err == nil {
			round.groups = kafka.DescribeGroups(ctx, kadm.NewClient(client), slices.Sorted(maps.Keys(round.requested))...)
		}
		cancel()
		close(round.done)
	}
}

// describe describes a group as it is after the call began. The topics may be surveyEvery older.
func (w *watch) describe(ctx context.Context, name string) (*kafka.Group, *kadm.TopicDetails, error) {
	w.mu.Lock()
	if w.mu.next == nil {
		w.mu.next = &watchRound{requested: map[string]bool{}, done: make(chan struct{})}
		wait.Signal(w.wanted)
	}
	round := w.mu.next
	round.requested[name] = true
	w.mu.Unlock()
	select {
	case <-round.done:
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	if round.err != nil {
		return nil, nil, round.err
	}
	return round.groups[name], round.topics, round.groups[name].Err
}
