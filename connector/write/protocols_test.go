package write_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/write"
	"nyala/ingest"
)

// The table has a sum, so that a row which is applied twice shows.
const countersDefinition = `tables:
  - name: events
    columns: [{name: id, type: int64}, {name: n, type: int8, default: 0, merge: sum}]
    primary_key: [id]
    hash: {buckets: 2}
    range: {column: id, every: 100}
`

const (
	asPut      = "op=merge"
	withSource = "op=merge&source=s&sequence=1"
	succeeds   = "status 200"
)

var errInjected = errors.New("injected failure")

// increments returns rows that add 1 for each id.
func increments(ids ...int) (rows string) {
	for _, id := range ids {
		rows += fmt.Sprintf(`{"id":%d,"n":1}`+"\n", id)
	}
	return rows
}

// tracedNode records the steps of a node's direct writes: "read" for a read of the current catalog,
// "prepare" for each time that the rows are decoded, and the type of each proposed command.
type tracedNode struct {
	clustertest.OneNode
	server *write.Server
	mu     struct {
		sync.Mutex
		steps     []string
		heldBytes int64
	}
}

// withLease runs a test after a first put, which sets row 1 to 1 and obtains the table's lease.
func withLease(t *testing.T, test func(c *tracedNode)) {
	clustertest.OnOneNode(t, countersDefinition, func(_ *testing.T, n clustertest.OneNode) {
		n.AwaitHealthy("n1")
		c := &tracedNode{OneNode: n, server: n.Nodes["n1"].Routes.Writer}
		c.trace()
		c.wantSteps(asPut, increments(1), succeeds, "read prepare NotePuts SetPutLease")
		test(c)
	})
}

func (c *tracedNode) trace() {
	plain := c.server.Options
	record := func(bytes int64, steps ...string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.mu.heldBytes += bytes
		c.mu.steps = append(c.mu.steps, steps...)
	}
	c.server.Barrier = func(ctx context.Context, at int64) (*catalog.Snapshot, error) {
		record(0, "read")
		return plain.Barrier(ctx, at)
	}
	c.server.Writer = func(view *catalog.Snapshot) ingest.TableWriter {
		record(0, "prepare")
		return plain.Writer(view)
	}
	c.server.Propose = func(ctx context.Context, command catalog.Command) (*catalog.Snapshot, error) {
		record(0, strings.TrimPrefix(fmt.Sprintf("%T", command), "catalog."))
		return plain.Propose(ctx, command)
	}
	c.server.Acquire = func(ctx context.Context, bytes int64) error {
		record(bytes)
		return plain.Acquire(ctx, bytes)
	}
	c.server.Release = func(bytes int64) {
		record(-bytes)
		plain.Release(bytes)
	}
}

// wantSteps sends a request, and checks its response, its steps, and that it releases its memory.
func (c *tracedNode) wantSteps(query, body, response, steps string) {
	c.T.Helper()
	c.mu.steps = nil
	got := c.PostRows(query, body)
	if taken := strings.Join(c.mu.steps, " "); taken != steps || !strings.Contains(got, response) {
		c.T.Errorf("%s: got the steps %q and %s, want %q and %s", query, taken, got, steps, response)
	}
	if c.mu.heldBytes != 0 {
		c.T.Errorf("%s: got %d reserved bytes after the response, want none", query, c.mu.heldBytes)
	}
}

func (c *tracedNode) wantCounts(rows ...string) {
	c.T.Helper()
	c.WantEvents("n1", rows, "id", "n")
}

// freezeView makes all later requests start from the view that the node has now.
func (c *tracedNode) freezeView() {
	view := c.server.View()
	c.server.View = func() *catalog.Snapshot { return view }
}

// revokeLease revokes the table's lease, and fences the tablets of the first range.
func (c *tracedNode) revokeLease() {
	system, table := c.Nodes["n1"].System, c.EventsTable()
	view, err := system.Commit(c.T.Context(), catalog.SetPutLease{Table: table.ID, State: catalog.LeaseRevoked})
	c.Must(err)
	for _, id := range table.Partitions[0].Tablets {
		c.Must(system.Fence(c.T.Context(), id, view.PutFloor()))
	}
}

// afterNextCommand calls f when the next command is committed. The proposer gets the error of f, or
// else a view that includes what f has done.
func (c *tracedNode) afterNextCommand(f func() error) {
	propose := c.server.Propose
	c.server.Propose = func(ctx context.Context, command catalog.Command) (*catalog.Snapshot, error) {
		c.server.Propose = propose
		_, err := propose(ctx, command)
		c.Must(err)
		if err := f(); err != nil {
			return nil, err
		}
		return c.Nodes["n1"].Catalog.Snapshot(), nil
	}
}

// beforeNextRead delays the next read of the catalog until a leased put has been applied, and then
// calls f. An error of f fails the read.
func (c *tracedNode) beforeNextRead(f func() error) {
	barrier := c.server.Barrier
	c.server.Barrier = func(ctx context.Context, at int64) (*catalog.Snapshot, error) {
		c.server.Barrier = barrier
		time.Sleep(time.Second)
		if err := f(); err != nil {
			return nil, err
		}
		return barrier(ctx, at)
	}
}

func runWithLease(t *testing.T, tests map[string]func(c *tracedNode)) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { withLease(t, test) })
	}
}

func TestStepsOfEachProtocol(t *testing.T) {
	large := increments(1) + strings.Repeat(" ", 64<<10)
	runWithLease(t, map[string]func(*tracedNode){
		"a leased put is applied before the catalog answers": func(c *tracedNode) {
			c.beforeNextRead(func() error {
				if rows := textOfTable(c.Cluster, "events"); !strings.Contains(rows, `"n":2`) {
					return fmt.Errorf("the put is not among the rows %s", rows)
				}
				return nil
			})
			c.wantSteps(asPut, increments(1), succeeds, "prepare read")
			c.wantCounts("1|2")
		},
		"a large request reads the catalog first": func(c *tracedNode) {
			c.wantSteps(asPut, large, succeeds, "read prepare")
			c.wantSteps(withSource, large, succeeds, "read prepare BeginWrite FinishWrite")
			c.wantCounts("1|3")
		},
		"a confirmed put continues across all fences": func(c *tracedNode) {
			afterAdmission(c.Cluster, func() { c.revokeLease() })
			c.wantSteps(asPut, large, succeeds, "read prepare read")
			c.wantCounts("1|2")
		},
		"the catalog answers the retry of a finished request": func(c *tracedNode) {
			c.wantSteps(withSource, increments(1), succeeds, "prepare BeginWrite FinishWrite")
			c.wantSteps(withSource, increments(1), `"rows": 1`, "read")
			c.wantCounts("1|2")
		},
		"a retry finishes an interrupted request": func(c *tracedNode) {
			c.InterruptWrite(c.T.Context(), "n1", "/api/v1/tables/events/rows?"+withSource, increments(1))
			c.wantSteps(withSource, increments(1), succeeds, "read prepare FinishWrite")
			c.wantCounts("1|2")
		},
		"a retry overtakes its request": func(c *tracedNode) {
			c.afterNextCommand(func() error {
				c.PostRows(withSource, increments(1), succeeds)
				return nil
			})
			c.wantSteps(withSource, increments(1), succeeds, "prepare BeginWrite read prepare FinishWrite")
			c.wantCounts("1|2")
		},
		"a dry run changes nothing": func(c *tracedNode) {
			c.wantSteps(withSource+"&dry_run=true", increments(1, 100), `"rows": 2`, "read prepare")
			c.wantCounts("1|1")
			if got := len(c.EventsTable().Partitions); got != 1 {
				c.T.Errorf("got %d ranges, want 1", got)
			}
		},
	})
}

func TestRequestStartsAgain(t *testing.T) {
	runWithLease(t, map[string]func(*tracedNode){
		"its body is rejected": func(c *tracedNode) {
			c.wantSteps(asPut, `{"id":1,"new_column":1}`, "bad_row", "prepare read prepare")
			c.wantSteps(asPut, "PAR1", "unsupported_format", "read")
		},
		"its rows are not in one existing range": func(c *tracedNode) {
			for _, body := range []string{"", increments(100), increments(1, 100)} {
				c.wantSteps(asPut, body, succeeds, "prepare read prepare")
			}
			c.wantSteps(withSource, increments(200), succeeds, "prepare read prepare BeginWrite FinishWrite")
			c.wantCounts("1|2", "100|2", "200|1")
		},
		"the view lacks the previous request of its source": func(c *tracedNode) {
			c.freezeView()
			c.PostRows("op=merge&source=s&sequence=0", increments(1), succeeds)
			c.wantSteps(withSource+"&contiguous=true", increments(1), succeeds, "read prepare BeginWrite FinishWrite")
			c.wantCounts("1|3")
		},
		"all its rows are fenced": func(c *tracedNode) {
			afterAdmission(c.Cluster, func() { c.revokeLease() })
			c.wantSteps(asPut, increments(1), succeeds, "prepare read read prepare")
			c.wantCounts("1|2")
		},
		"its rows are dropped with their table": func(c *tracedNode) {
			c.beforeNextRead(func() error {
				dropEvents(c.Cluster)
				replaceDefinition(c.Cluster, countersDefinition)
				return nil
			})
			c.wantSteps(asPut, increments(2), succeeds, "prepare read read prepare NotePuts SetPutLease")
			c.wantCounts("2|1")
		},
		"the catalog rejects its first step": func(c *tracedNode) {
			c.freezeView()
			c.PostRows(withSource, increments(1), succeeds)
			c.wantSteps(withSource, increments(1), succeeds, "prepare BeginWrite read")
			c.wantCounts("1|2")
		},
		"the answer to its first step is lost": func(c *tracedNode) {
			c.afterNextCommand(func() error { return errInjected })
			c.wantSteps(withSource, increments(1), succeeds, "prepare BeginWrite read prepare FinishWrite")
			c.wantCounts("1|2")
		},
	})
}

func TestRequestDoesNotStartAgain(t *testing.T) {
	runWithLease(t, map[string]func(*tracedNode){
		"the answers of its tablet are lost": func(c *tracedNode) {
			writerOf := c.server.Writer
			c.server.Writer = func(view *catalog.Snapshot) ingest.TableWriter {
				w := writerOf(view)
				send := w.Write
				w.Write = func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
					_, _ = send(ctx, tablet, entry)
					return ingest.Answer{}, errInjected
				}
				return w
			}
			c.wantSteps(asPut, increments(1), "write_unfinished", "prepare read")
			c.wantCounts("1|2")
		},
		"only some of its rows stay fenced": func(c *tracedNode) {
			floor := c.server.View().PutFloor()
			floor.Version++
			c.Must(c.Nodes["n1"].System.Fence(c.T.Context(), c.EventsTable().Partitions[0].Tablets[0], floor))
			c.wantSteps(asPut, increments(2, 3, 4, 5, 6, 7, 8, 9), "write_unfinished", "prepare read read")
			if rows := textOfTable(c.Cluster, "events"); strings.Contains(rows, `"n":2`) {
				c.T.Errorf("got %s, want no row applied twice", rows)
			}
		},
		"the catalog cannot confirm its view": func(c *tracedNode) {
			c.beforeNextRead(func() error { return errInjected })
			c.wantSteps(asPut, increments(1), "write_unfinished", "prepare")
			c.wantCounts("1|2")
		},
		"one of its rows overflows": func(c *tracedNode) {
			c.wantSteps(asPut, increments(2)+`{"id":1,"n":127}`, "overflow", "prepare read")
			c.wantCounts("1|1", "2|1")
		},
		"its source is deleted before it finishes": func(c *tracedNode) {
			propose := c.server.Propose
			c.server.Propose = func(ctx context.Context, command catalog.Command) (*catalog.Snapshot, error) {
				if finish, ok := command.(catalog.FinishWrite); ok {
					_, err := c.Nodes["n1"].System.Commit(ctx, catalog.ForgetWriter{Table: finish.Table, Writer: "s", First: finish.First})
					c.Must(err)
				}
				return propose(ctx, command)
			}
			c.PostRows(withSource, increments(1), "sequence_cancelled")
			c.wantCounts("1|2")
		},
		"it is cancelled": func(c *tracedNode) {
			ctx, cancel := context.WithCancelCause(c.T.Context())
			defer cancel(nil)
			c.server.Acquire = func(ctx context.Context, _ int64) error {
				cancel(errInjected)
				<-ctx.Done()
				return errInjected
			}
			c.mu.steps = nil
			c.Serve(ctx, "n1", http.MethodPost, "/api/v1/tables/events/rows", increments(1))
			if len(c.mu.steps) != 1 || c.mu.heldBytes != 0 {
				c.T.Errorf("got the steps %q and %d reserved bytes, want only prepare, and none", c.mu.steps, c.mu.heldBytes)
			}
		},
	})
}
