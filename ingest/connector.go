package ingest

// Connector: it runs one session after the other, and can be paused, resumed and restarted.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nyala/internal/wait"
	"nyala/store/schema"
)

// Connector reads topics into a table, on this node, as one member of its consumer group. All
// methods are safe for concurrent use.
type Connector struct {
	options  Options
	made     time.Time
	counters counters
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	survey   atomic.Pointer[Survey]
	existing atomic.Pointer[[]string] // the topics at its start, under start_from: latest; nil: unknown
	done     chan struct{}            // closed when the supervisor has returned
	restart  chan struct{}            // asks for a new session; room for one
	closing  sync.Once
	// fetches wait for remoteWait; set once, when short ones brought nothing
	longFetchWait atomic.Bool
	skipsDrain    atomic.Bool // set once, by SkipDrain
	// when the supervisor last found another cluster in the group; zero: the group is free
	otherClusterSeen time.Time

	mu struct {
		sync.Mutex
		session  *session
		pool     *decodedPool
		paused   bool
		started  bool // partitions were assigned at least once
		closed   bool
		failure  string // why no client could be made; empty: there is one
		excluded string // why the group is not joined; empty: it is
		reason   string // what stands in the way now; empty: nothing
		broker   string // the last failure to connect; a connection clears it
		notices  map[subject]notice
		closeCtx context.Context
	}
}

// New starts a connector. It is no error if the brokers cannot be reached. Close it in the end.
func New(o Options) (*Connector, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	c := &Connector{options: o, made: time.Now(), done: make(chan struct{}), restart: make(chan struct{}, 1)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.survey.Store(&Survey{})
	go c.supervise()
	return c, nil
}

// Close drains, checkpoints, commits and leaves the group until ctx is done, and waits for every
// goroutine. If ctx is done already, nothing is published, as after a crash.
func (c *Connector) Close(ctx context.Context) {
	c.closing.Do(func() {
		c.mu.Lock()
		c.mu.closeCtx = ctx
		c.mu.closed = true
		c.mu.Unlock()
		c.cancel()
	})
	<-c.done
}

// SkipDrain has Close leave the group without waiting for the rows that are on their way. The next
// owner reads them again.
func (c *Connector) SkipDrain() { c.skipsDrain.Store(true) }

// Life is that of the options.
func (c *Connector) Life() uint32 { return c.options.Life }

// Restart closes the client and makes a new one, which joins the group and begins at the
// checkpoints. It brings failed partitions back. It returns at once.
func (c *Connector) Restart() {
	select {
	case c.restart <- struct{}{}:
	default:
	}
}

// Pause stops fetching; the partitions stay assigned.
func (c *Connector) Pause() { c.setPaused(true) }

// Resume goes on after Pause.
func (c *Connector) Resume() { c.setPaused(false) }

func (c *Connector) setPaused(paused bool) {
	c.mu.Lock()
	c.mu.paused = paused
	s := c.mu.session
	c.mu.Unlock()
	if s == nil {
		return
	}
	topics := map[string]bool{}
	for _, o := range s.all() {
		topics[o.topic] = true
	}
	for topic := range topics {
		if paused {
			s.client.PauseFetchTopics(topic)
		} else {
			s.client.ResumeFetchTopics(topic)
		}
	}
}

func (c *Connector) isPaused() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.paused
}

// supervise runs one session after the other until Close.
func (c *Connector) supervise() {
	defer close(c.done)
	for {
		again := c.runSession()
		if !again {
			return
		}
		wait.Sleep(c.ctx, c.options.RestartDelay)
	}
}

// runSession runs a session to its end and tells whether there is to be another one.
func (c *Connector) runSession() bool {
	if c.ctx.Err() != nil {
		return false
	}
	if !c.mayJoinGroup() {
		return true
	}
	s, err := newSession(c)
	c.mu.Lock()
	c.mu.session, c.mu.failure, c.mu.reason = s, "", ""
	if err != nil {
		c.mu.failure = err.Error()
	}
	c.mu.Unlock()
	if err != nil {
		select {
		case <-c.restart:
			return true
		case <-c.ctx.Done():
			return false
		}
	}
	go s.poll()
	s.spawn(s.checkpointer)
	s.spawn(s.survey)
	s.spawn(s.watchLagging)
	ctx, again := context.Background(), true
	select {
	case <-c.ctx.Done():
		again = false
		c.mu.Lock()
		ctx = c.mu.closeCtx
		c.mu.Unlock()
	case <-c.restart:
	case <-s.ended:
		s.mu.Lock()
		c.options.Logger.Error("session ended", "error", s.mu.err)
		s.mu.Unlock()
	}
	if again {
		bounded, cancel := context.WithTimeout(ctx, c.options.DrainTimeout)
		defer cancel()
		ctx = bounded
	}
	s.close(ctx)
	c.mu.Lock()
	c.mu.session = nil
	c.mu.Unlock()
	return again
}

// chunks is the pool for chunks of a schema. Workers that still use an older schema keep its pool.
func (c *Connector) chunks(s *schema.Schema) *decodedPool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.pool == nil || !sameSchema(c.mu.pool.schema, s) {
		c.mu.pool = newDecodedPool(s, c.options.SessionBytes/chunkPoolShare)
	}
	return c.mu.pool
}

func (c *Connector) setReason(reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.reason = reason
}

// subject is what a notice is about: a kind of trouble, of a partition or of the whole connector.
type subject struct {
	what string
	topicPartition
}

type notice struct {
	text  string
	until time.Time // zero: until it is taken back
}

// notice keeps a text in the status until it is replaced, or removed by an empty one. It is for
// trouble that lasts until somebody acts, while records may go on. The log gets each text once.
func (c *Connector) notice(about subject, text string) { c.noticeUntil(about, notice{text: text}) }

func (c *Connector) noticeUntil(about subject, n notice) {
	c.mu.Lock()
	before := c.mu.notices[about].text
	if n.text == "" {
		delete(c.mu.notices, about)
	} else {
		if c.mu.notices == nil {
			c.mu.notices = map[subject]notice{}
		}
		c.mu.notices[about] = n
	}
	c.mu.Unlock()
	if n.text != "" && n.text != before {
		c.options.Logger.Warn(about.what, "reason", n.text)
	}
}

// reasonLocked is what stands in the way or, if nothing does, the notices in a fixed order.
func (c *Connector) reasonLocked() string {
	if reason := cmp.Or(c.mu.reason, c.mu.broker); reason != "" {
		return reason
	}
	var all []string
	for _, n := range c.mu.notices {
		if n.until.IsZero() || time.Now().Before(n.until) {
			all = append(all, n.text)
		}
	}
	slices.Sort(all)
	if len(all) > noticesShown {
		all = append(all[:noticesShown:noticesShown], fmt.Sprintf("and %d more", len(all)-noticesShown))
	}
	return strings.Join(all, "; ")
}

// noticesShown bounds the notices in a reason: a topic may have hundreds of partitions.
const noticesShown = 3

func (c *Connector) setBroker(failure string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.broker = failure
}

// assigned notes that partitions were assigned without trouble.
func (c *Connector) assigned() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.started = true
	c.mu.reason = ""
}
