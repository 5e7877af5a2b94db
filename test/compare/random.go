package main

// Gets, short scans and puts on a flushed table, beside Kudu's (RandomAccess.java).

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/test/internal/rig"
	"nyala/tools/child"
)

const (
	randomRows    = 2_000_000
	randomSeconds = 3
	randomTable   = `tables:
  - name: t
    columns: [{name: id, type: int64}, {name: user, type: int64}, {name: name, type: string}, {name: url, type: string},
              {name: value, type: float64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 4}
`
)

// operation is a row of the table. RandomAccess.java uses the same names.
type operation struct {
	name    string
	clients int
	run     func(c caller, id int) error
}

var operations = []operation{
	{"get, 16 clients", 16, func(c caller, id int) error { return c.get(id, 1) }},
	{"get, 1 client", 1, func(c caller, id int) error { return c.get(id, 1) }},
	{"100 keys", 1, func(c caller, id int) error { return c.get(id, 100) }},
	{"50 rows by key range", 1, func(c caller, id int) error { return c.scan(50, fmt.Sprint("id >= ", id, " and id < ", id+50)) }},
	{"10 rows by another column", 1, func(c caller, id int) error { return c.scan(10, fmt.Sprint("user = ", id/10)) }},
	{"put, 16 clients", 16, func(c caller, id int) error { return c.put(id, 1) }},
	{"put, 1 client", 1, func(c caller, id int) error { return c.put(id, 1) }},
}

// rates are the operations per second of each run, by operation.
type rates map[string][]float64

// caller sends the requests of one client to its node.
type caller struct {
	ctx    context.Context
	client *api.Client
}

// call fails unless the response has want rows.
func (c caller) call(method, route string, query url.Values, body []byte, want int) error {
	res, err := c.client.Send(c.ctx, method, "/api/v1/tables/t/"+route, query, "", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if got := bytes.Count(text, []byte(`"url"`)); err == nil && got != want {
		return fmt.Errorf("got %d rows, want %d", got, want)
	}
	return err
}

func (c caller) get(id, keys int) error {
	body := []byte(`{"keys":[`)
	for i := range keys {
		body = fmt.Appendf(body, `{"id":%d},`, (id+i*(randomRows/100))%randomRows)
	}
	return c.call(http.MethodPost, "get", nil, append(body[:len(body)-1], "]}"...), keys)
}

func (c caller) scan(want int, where string) error {
	return c.call(http.MethodGet, "rows", url.Values{"where": {where}}, nil, want)
}

func (c caller) put(first, rows int) error {
	var body []byte
	for id := first; id < first+rows; id++ {
		body = fmt.Appendf(body, `{"id":%d,"user":%d,"name":"page_%d","url":"https://shop.example/p/%d","value":%g}`+"\n",
			id, id*7919%(randomRows/10), id%20, id*31%50_000, float64(id%9973)/4)
	}
	return c.call(http.MethodPost, "rows", nil, body, 0)
}

// measureNyala runs each operation once on a new cluster of three node processes.
func (r rates) measureNyala(ctx context.Context, binary, broker string) error {
	dir, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c, err := rig.Configure(rig.Options{Binary: binary, Dir: dir, Timeout: time.Minute, Nodes: 3, Memory: "2GiB", Kafka: broker,
		Definition: randomTable})
	if err != nil {
		return err
	}
	defer c.Close()
	if err := launch.Each(c.Nodes, (*rig.Node).Start); err != nil {
		return err
	}
	pool := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	callerOf := func(i int) caller { return caller{ctx, &api.Client{Server: c.Nodes[i%len(c.Nodes)].HTTP, HTTP: pool}} }
	err = c.Wait().Until(ctx, func(context.Context) error { return callerOf(0).put(0, 1) })
	for id := 0; id < randomRows && err == nil; id += 100_000 {
		err = callerOf(0).put(id, 100_000)
	}
	if err == nil {
		_, err = c.Nodes[0].Run(ctx, "tablet", "flush", "t")
	}
	for i := 0; i < len(operations) && err == nil; i++ {
		err = r.measure(operations[i], callerOf)
	}
	return err
}

// measure counts operations after a second of warm-up.
func (r rates) measure(op operation, callerOf func(int) caller) error {
	var clients errgroup.Group
	var count atomic.Int64
	begin := time.Now().Add(time.Second)
	for i := range op.clients {
		clients.Go(func() (err error) {
			for c := callerOf(i); time.Since(begin) < randomSeconds*time.Second && err == nil; {
				if time.Since(begin) > 0 {
					count.Add(1)
				}
				err = op.run(c, rand.IntN(randomRows-50))
			}
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		return fmt.Errorf("%s: %w", op.name, err)
	}
	r[op.name] = append(r[op.name], float64(count.Load())/randomSeconds)
	return nil
}

// measureKudu does the same on a new Kudu cluster, which syncs its log like Nyala.
func (r rates) measureKudu(ctx context.Context, k *kudu) error {
	return k.withCluster(ctx, []string{"--log_force_fsync_all"}, func(_, master string, _ []*child.Process, flush func() error) error {
		java := func(step string) (string, error) {
			out, err := exec.CommandContext(ctx, "java", "-Xmx2g", "-cp", filepath.Join(k.jars, "*"), sources+"RandomAccess.java", master,
				step, strconv.Itoa(randomRows), strconv.Itoa(randomSeconds)).CombinedOutput()
			if err != nil {
				return "", fmt.Errorf("RandomAccess.java %s: %w\n%s", step, err, out)
			}
			return string(out), nil
		}
		if _, err := java("load"); err != nil {
			return err
		}
		if err := flush(); err != nil {
			return err
		}
		out, err := java("measure")
		if err != nil {
			return err
		}
		return r.parse(out)
	})
}

// parse adds the output of RandomAccess.java.
func (r rates) parse(out string) error {
	for _, op := range operations {
		var rate float64
		_, rest, _ := strings.Cut(out, "rate "+op.name+": ")
		if _, err := fmt.Sscan(rest, &rate); err != nil {
			return fmt.Errorf("RandomAccess.java printed no rate of %q: %w", op.name, err)
		}
		r[op.name] = append(r[op.name], rate)
	}
	return nil
}
