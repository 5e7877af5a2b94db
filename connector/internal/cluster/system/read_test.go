package system_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/clustertest"
	"nyala/internal/wait"
	"nyala/raftlog"
)

var histories = flag.Int("histories", 3, "seeds of the tests of linearizability")

var shapes = [][2]int{{3, 3}, {4, 3}, {5, 5}} // nodes and replicas

const config = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:
  - name: hashed
    columns: [{name: id, type: int64}, {name: value, type: int64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 2}
  - name: ranged
    columns: [{name: id, type: int64}, {name: value, type: int64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 1}
    range: {column: id, every: 10}
`

// registers is a cluster whose rows are used as registers. An absent row reads as 0.
type registers struct {
	*clustertest.Cluster
	ticks atomic.Int64 // orders calls and returns, because virtual time stands still between them
	mu    struct {
		sync.Mutex
		history map[register][]porcupine.Operation
	}
}

type register struct {
	table string
	id    int64
}

// access is a put, or a get and its result.
type access struct {
	put       bool
	value     int64
	node      string
	timestamp string
}

func start(t *testing.T, nodes, replicas int, seed uint64) *registers {
	r := &registers{Cluster: clustertest.NewOf(t, nodes, replicas, seed, config, kfake.NumBrokers(1), kfake.Ports(9092))}
	r.mu.history = map[register][]porcupine.Operation{}
	r.StartAll()
	for _, id := range r.IDs() {
		r.AwaitThat("a put succeeds", func() bool { return r.put(id, register{"hashed", 0}, 1) && r.put(id, register{"ranged", 0}, 1) })
	}
	return r
}

// call sends a request as a client that gives up after a while. It can reach an isolated node.
func (r *registers) call(node, method, path, body string, out any) (timestamp string, ok bool) {
	ctx, cancel := context.WithTimeout(r.T.Context(), 700*time.Millisecond)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, method, "http://"+node+":7481/api/v1/tables/"+path, strings.NewReader(body))
	res, err := r.Outsider().Do(req)
	if err != nil {
		return "", false
	}
	defer res.Body.Close()
	return res.Header.Get(api.TimestampHeader), res.StatusCode == http.StatusOK && json.NewDecoder(res.Body).Decode(out) == nil
}

func (r *registers) note(key register, a access, call, returned int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.history[key] = append(r.mu.history[key], porcupine.Operation{Input: a, Call: call, Return: returned})
}

// put writes a register. After a failure it may still take effect, at any time.
func (r *registers) put(node string, key register, value int64) bool {
	call, returned := r.ticks.Add(1), int64(math.MaxInt64)
	timestamp, ok := r.call(node, http.MethodPost, key.table+"/rows", fmt.Sprintf(`{"id":%d,"value":%d}`, key.id, value), &api.Written{})
	if ok {
		returned = r.ticks.Add(1)
	}
	r.note(key, access{true, value, node, timestamp}, call, returned)
	return ok
}

// get reads registers of one table, now or at a timestamp, through the get route or as a scan.
func (r *registers) get(node, table string, ids []int64, at string, scan bool) (values []int64, timestamp string, ok bool) {
	var out struct{ Rows []*struct{ ID, Value int64 } }
	var keys, list []string
	for _, id := range ids {
		keys, list = append(keys, fmt.Sprintf(`{"id":%d}`, id)), append(list, fmt.Sprint(id))
	}
	if scan {
		q := url.Values{"where": {"id in (" + strings.Join(list, ",") + ")"}, "format": {"json"}, "at": {at}}
		timestamp, ok = r.call(node, http.MethodGet, table+"/rows?"+q.Encode(), "", &out.Rows)
	} else {
		timestamp, ok = r.call(node, http.MethodPost, table+"/get?at="+at, `{"keys":[`+strings.Join(keys, ",")+`]}`, &out)
	}
	values = make([]int64, len(ids))
	for _, row := range out.Rows {
		if row != nil {
			values[slices.Index(ids, row.ID)] = row.Value
		}
	}
	return values, timestamp, ok
}

// read is a current get that joins the history.
func (r *registers) read(node, table string, scan bool, ids ...int64) bool {
	call := r.ticks.Add(1)
	values, timestamp, ok := r.get(node, table, ids, "", scan)
	for i := 0; ok && i < len(ids); i++ {
		r.note(register{table, ids[i]}, access{false, values[i], node, timestamp}, call, r.ticks.Add(1))
	}
	return ok
}

// check verifies that the history is linearizable, and that the timestamps of gets are repeatable.
// Only the last get of each value is repeated: a later row would have to change that one first.
func (r *registers) check() (gets, puts int) {
	r.T.Helper()
	model := porcupine.Model{
		Init: func() any { return int64(0) },
		Step: func(state, input, _ any) (bool, any) { a := input.(access); return a.put || state == a.value, a.value },
	}
	for key, history := range r.mu.history {
		last := map[int64]access{}
		for _, op := range history {
			if a := op.Input.(access); !a.put {
				gets++
				if a.timestamp > last[a.value].timestamp {
					last[a.value] = a
				}
			} else if op.Return != math.MaxInt64 {
				puts++
			}
		}
		// A failed put that nobody saw can be ordered last, and only slows the search down.
		history = slices.DeleteFunc(history, func(op porcupine.Operation) bool {
			return op.Return == math.MaxInt64 && last[op.Input.(access).value] == access{}
		})
		if !porcupine.CheckOperations(model, history) {
			r.T.Fatalf("%v is not linearizable: %+v", key, history)
		}
		for _, a := range last {
			var again []int64
			r.AwaitThat("a get is repeated", func() (ok bool) {
				again, _, ok = r.get(r.IDs()[r.Rand.IntN(len(r.IDs()))], key.table, []int64{key.id}, a.timestamp, false)
				return ok
			})
			if again[0] != a.value {
				r.T.Fatalf("%v is not repeatable: got %d after %+v, in %+v", key, again[0], a, history)
			}
		}
	}
	return gets, puts
}

// led returns the groups that a node leads.
func (r *registers) led(node string) (groups []*raftlog.Group) {
	n := r.Nodes[node]
	for _, t := range n.Catalog.Snapshot().Tablets {
		if g := n.Raft.Group(raftlog.GroupID(t.ID)); g != nil && g.IsLeader() {
			groups = append(groups, g)
		}
	}
	return groups
}

// depose makes other replicas the leaders of a node's groups, the catalog's first. The node then
// hears everything late, so that it still believes to lead its tablets while the others write.
func (r *registers) depose(node string, late, span time.Duration) {
	delay := func(by time.Duration) {
		for _, other := range r.IDs() {
			r.Net.SetDistance(other+":7401", node+":7401", by)
		}
	}
	var transfers sync.WaitGroup
	for _, g := range r.led(node) {
		others := slices.DeleteFunc(g.Members(), func(m raftlog.Member) bool { return m.Node == node })
		to := others[r.Rand.IntN(len(others))].Node
		transfers.Go(func() { _ = g.TransferLeadership(r.T.Context(), to) }) // a failed one is a fault, too
		if g.ID() == system.ID {
			transfers.Wait()
		}
	}
	delay(late)
	time.Sleep(span)
	delay(0)
	transfers.Wait()
}

func TestGetsAndPutsAreLinearizable(t *testing.T) {
	for seed := range uint64(*histories) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shape := shapes[seed%3]
				r := start(t, shape[0], shape[1], seed)
				defer r.StopAll()
				ctx, stop := context.WithCancel(t.Context())
				var clients sync.WaitGroup
				r.Net.SetLatency(time.Millisecond, 8*time.Millisecond)
				for i, node := range slices.Repeat(r.IDs(), 2) {
					random := rand.New(rand.NewPCG(seed, uint64(i)))
					clients.Go(func() { r.client(ctx, node, random, i < shape[0]) })
				}
				for _, fault := range r.Rand.Perm(6) {
					r.disturb(fault)
				}
				stop()
				clients.Wait()
				if gets, puts := r.check(); gets < 300 || puts < 100 {
					t.Errorf("only %d gets and %d puts succeeded", gets, puts)
				}
			})
		})
	}
}

// client uses one node until ctx is done. The keys of the ranged table move on to new ranges. A client
// that only reads keeps its node busy while the other waits for a put.
func (r *registers) client(ctx context.Context, node string, random *rand.Rand, writes bool) {
	for began := time.Now(); wait.Sleep(ctx, time.Duration(random.Int64N(int64(60*time.Millisecond)))); {
		table, first := "hashed", int64(0)
		if writes && random.IntN(3) == 0 {
			table, first = "ranged", int64(time.Since(began)/(4*time.Second))*10
		}
		switch id, dice := first+random.Int64N(3), random.IntN(8); {
		case writes && dice < 5:
			r.put(node, register{table, id}, r.ticks.Add(1))
		case dice == 7:
			r.read(node, table, random.IntN(2) == 0, first, first+1, first+2)
		default:
			r.read(node, table, random.IntN(2) == 0, id)
		}
	}
}

// disturb changes the clocks, and then injects a fault and ends it. The cluster follows a clock that
// is wrong by less than a second, and overrules one that is wrong by more.
func (r *registers) disturb(fault int) {
	for _, id := range r.IDs() {
		r.Clocks[id].Set(time.Duration(r.Rand.Int64N(int64(600*time.Millisecond))), 0)
	}
	node := slices.MaxFunc(r.IDs(), func(a, b string) int { return len(r.led(a)) - len(r.led(b)) })
	switch fault {
	case 0:
		r.Kill(node, 0.5)
		time.Sleep(time.Second)
		r.Start(node)
	case 1:
		r.Net.Isolate(node + ":7401")
		time.Sleep(2 * time.Second)
		r.Net.Rejoin(node + ":7401")
	case 2:
		r.Clocks[node].Set(time.Duration(r.Rand.IntN(2)*2-1)*time.Hour, 0)
		r.depose(node, 0, time.Second)
	default:
		r.Clocks[node].Set(-300*time.Millisecond, 0) // its reservations last longer
		r.depose(node, 400*time.Millisecond, 1500*time.Millisecond)
	}
	time.Sleep(time.Second)
}

// entries returns the applied index of each group.
func (r *registers) entries() map[catalog.TabletID]uint64 {
	last := map[catalog.TabletID]uint64{}
	for _, n := range r.Nodes {
		for _, t := range n.Catalog.Snapshot().Tablets {
			if g := n.Raft.Group(raftlog.GroupID(t.ID)); g != nil {
				last[t.ID] = max(last[t.ID], g.Applied())
			}
		}
	}
	return last
}

func TestGetsNeedFewLogEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, 4, 3, 1)
		defer r.StopAll()
		time.Sleep(30 * time.Second) // until all tables exist, and the leaders are balanced
		before, began := r.entries(), time.Now()
		for i := range 300 {
			if !r.read(r.IDs()[i%4], []string{"hashed", "ranged", "ranged"}[i%3], i%5 == 0, 0, 1, 2, 3) {
				t.Fatalf("get %d failed", i)
			}
		}
		for id, last := range r.entries() {
			if most := uint64(5 + 3*time.Since(began).Seconds()); last-before[id] > most {
				t.Errorf("group %d got %d entries in %s, want at most %d", id, last-before[id], time.Since(began), most)
			}
		}
	})
}

// A leader that needs one confirmation queries one follower, but does not wait for a silent one.
func TestGetsPassASilentFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, 3, 3, 1)
		defer r.StopAll()
		r.Net.SetLatency(time.Millisecond, time.Millisecond)
		time.Sleep(30 * time.Second)
		leader := r.IDs()[slices.IndexFunc(r.IDs(), func(id string) bool { return r.Nodes[id].System.Leads() })]
		for _, follower := range slices.Repeat(slices.DeleteFunc(r.IDs(), func(id string) bool { return id == leader }), 2) {
			r.Net.Block(follower+":7401", leader+":7401")
			began := time.Now()
			if _, err := r.Nodes[leader].System.Current(t.Context()); err != nil || time.Since(began) > 20*time.Millisecond {
				t.Errorf("without %s: got %v after %s", follower, err, time.Since(began))
			}
			r.Net.Unblock(follower+":7401", leader+":7401")
		}
	})
}

// A leader that is cut off cannot know whether it has a successor, so it must not confirm a read even
// before it steps down. A history rarely shows this, because a get waits for two groups.
func TestIsolatedLeaderConfirmsNoRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, 3, 3, 1)
		defer r.StopAll()
		time.Sleep(30 * time.Second)
		leader := r.IDs()[slices.IndexFunc(r.IDs(), func(id string) bool { return r.Nodes[id].System.Leads() })]
		if _, err := r.Nodes[leader].System.Current(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.Net.Isolate(leader + ":7401")
		defer r.Net.Rejoin(leader + ":7401")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := r.Nodes[leader].System.Current(ctx); err == nil {
			t.Error("the isolated leader confirmed a read")
		}
	})
}

// A timestamp that a leader has promised stays final, although the clocks of writers and of its
// successor are behind.
func TestPromiseSurvivesItsLeader(t *testing.T) {
	for _, transfer := range []bool{false, true} {
		t.Run(fmt.Sprint("transfer=", transfer), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, 3, 3, 1)
				defer r.StopAll()
				for _, ahead := range []time.Duration{500 * time.Millisecond, 900 * time.Millisecond} { // reserves, then is promised
					r.Clocks["n1"].Set(ahead, 0)
					if !r.read("n1", "hashed", false, 0, 1, 2) || !r.read("n1", "ranged", false, 10) {
						t.Fatal("a get failed")
					}
				}
				r.SetClocks(0)
				for _, id := range r.IDs() {
					if transfer {
						r.depose(id, 0, 20*time.Millisecond)
					}
				}
				for _, key := range []register{{"hashed", 0}, {"hashed", 1}, {"hashed", 2}, {"ranged", 10}} {
					r.AwaitThat("a put succeeds", func() bool { return r.put("n2", key, 2) })
				}
				r.SetClocks(time.Second)
				r.check()
			})
		})
	}
}
