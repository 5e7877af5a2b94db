package ingest

// Connector runs one session at a time, and can be restarted.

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
	"nyala/offsets"
	"nyala/store/schema"
)

// Connector consumes topics into a table, as this node's member of its consumer group. All methods
// are safe for concurrent use.
type Connector struct {
	options  Options
	made     time.Time
	counters counters
	ctx      context.Context // cancelled by Close
	cancel   context.CancelFunc
	survey   atomic.Pointer[Survey]
	done     chan struct{} // closed when the supervisor has returned
	restart  chan struct{} // requests a new session; capacity 1
	closing  sync.Once
	watch    *watch // of Options.Lookout, or nil; owned by the supervisor
	// fetches wait for remoteWait; set once, after short fetches returned nothing
	longFetchWait atomic.Bool
	// fetches wait for fetchWait, however many connectors there are; set once, by shortenFetchWait
	shortFetchWait atomic.Bool
	idle           atomic.Bool // set while watchIdle runs
	otherKafka     atomic.Bool // set while the brokers belong to another cluster than the checkpoints
	skipsDrain     atomic.Bool // set once, by SkipDrain
	// when a connection to a broker in Kafka's metadata last failed; nil: never
	unreachable atomic.Pointer[time.Time]
	// the newest settings version that a tablet has rejected, or nil; written by the tablets' queues
	stale atomic.Pointer[staleSettings]
	// when the supervisor last found another cluster in the group; zero: the group is free
	otherClusterSeen time.Time
	pauseMarks       map[string]string // of other clusters, by group, at the supervisor's last check
	longerSessions   atomic.Int32      // how many of sessionTimeouts were needed; only grows

	// Owned by the survey, of which one runs at a time.
	traces      map[offsets.TopicID]*topicTrace
	missedTopic bool // a topic was found deleted for the first time; reset by watchIdle

	mu struct {
		sync.Mutex
		session       *session
		pool          *decodedPool
		started       bool      // partitions have been assigned at least once
		startingSince time.Time // when started was last reset
		closed        bool
		failure       string // why the client could not be created, or empty
		excluded      string // why the group is not joined, or empty
		reason        string // what currently blocks progress, or empty
		broker        string // the last connection error; cleared by a successful connection
		notices       map[subject]notice
		closeCtx      context.Context
	}
}

// New starts a connector. Unreachable brokers are not an error. The caller must call Close.
func New(o Options) (*Connector, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	c := &Connector{options: o, made: time.Now(), done: make(chan struct{}), restart: make(chan struct{}, 1)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.survey.Store(&Survey{})
	c.pauseMarks = map[string]string{}
	c.traces = map[offsets.TopicID]*topicTrace{}
	c.mu.startingSince = c.made
	go c.supervise()
	return c, nil
}

// Close drains, checkpoints, commits and leaves the group, for as long as ctx allows, and waits for
// all goroutines. If ctx is already done, nothing is published, as after a crash.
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

// SkipDrain tells Close to leave the group without waiting for in-flight rows. The next owner reads
// them again.
func (c *Connector) SkipDrain() { c.skipsDrain.Store(true) }

// Life returns Options.Life.
func (c *Connector) Life() uint32 { return c.options.Life }

// Restart replaces the client with a new one, which joins the group and starts at the checkpoints.
// This also restarts failed partitions. It does not block.
func (c *Connector) Restart() {
	wait.Signal(c.restart)
}

// supervise runs one session at a time until Close.
func (c *Connector) supervise() {
	defer close(c.done)
	if o := &c.options; o.Lookout != nil && o.Connectors > unstretchedConnectorsMax {
		var release func()
		c.watch, release = o.Lookout.use(o.Kafka)
		defer release()
	}
	for c.runSession() {
		if !c.options.Host.Idle() {
			wait.Sleep(c.ctx, c.options.RestartDelay)
		}
	}
}

// runSession runs a session until it ends, and reports whether another one should follow.
func (c *Connector) runSession() bool {
	for c.ctx.Err() == nil && c.options.Host.Idle() {
		if err := c.watchIdle(); err != nil {
			c.setReason(err.Error())
			wait.Sleep(c.ctx, c.options.RestartDelay)
		}
	}
	if c.ctx.Err() != nil {
		return false
	}

	select {
	case <-c.restart: // the new session satisfies this request
	default:
	}

	// A session's client joins the group as soon as it exists, so these checks come first. Each
	// blocks until it is worth repeating.
	if !c.mayReadKafka() {
		return true
	}
	if !c.standBy() {
		return true
	}
	if !c.mayJoinGroup() {
		return true
	}

	// The client does not connect yet, so only its options can be wrong. Another attempt would fail
	// in the same way, and is left to Restart.
	s, err := newSession(c)
	c.mu.Lock()
	c.mu.session = s
	c.mu.failure, c.mu.reason = "", ""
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

	// The caller of Close decides how long the session may drain. Any other end is followed by a
	// new session, which must not wait for longer than DrainTimeout.
	ctx := context.Background()
	again := true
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

// chunks returns the chunk pool for a schema. Workers that still use an older schema keep its pool.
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

// subject identifies a notice: a kind of problem, for one partition or for the connector.
type subject struct {
	what string
	topicPartition
}

type notice struct {
	text  string
	until time.Time // zero: until it is removed
}

// notice shows a text in the status until it is replaced, or cleared by an empty one. It is for
// problems that need an operator but may not stop ingestion. Each text is logged once.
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

// reasonLocked returns what blocks progress or, if nothing does, the notices in a fixed order.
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
	return abridged(all, "; ")
}

// abridged joins the first noticesShown items, and counts the others.
func abridged(items []string, separator string) string {
	if n := len(items); n > noticesShown {
		items = append(items[:noticesShown:noticesShown], fmt.Sprintf("and %d more", n-noticesShown))
	}
	return strings.Join(items, separator)
}

// noticesShown bounds the notices in a reason: a topic may have hundreds of partitions.
const noticesShown = 3

func (c *Connector) setBroker(failure string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.broker = failure
}

// assigned records a successful partition assignment.
func (c *Connector) assigned() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.started = true
	c.mu.reason = ""
}
