package nyala

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

type row struct {
	ID int `json:"id"`
}

// script is a cluster of two nodes that handle their requests with the steps, in order.
type script struct {
	sync.Mutex
	steps []http.HandlerFunc
	seen  []string // the query and the body of each request
	hosts []string
}

func (s *script) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasSuffix(r.URL.Path, "/schema") {
		io.WriteString(w, `{"tag":"t","primary_key":["id"],"columns":[{"name":"id","type":"int64"}]}`)
		return
	}
	body, _ := io.ReadAll(r.Body)
	query := strings.Replace(r.URL.RawQuery, "keep_nulls=true&schema=t&", "", 1)
	s.Lock()
	step := s.steps[min(len(s.seen), len(s.steps)-1)]
	s.seen, s.hosts = append(s.seen, query+" "+strings.ReplaceAll(string(body), "\n", "")), append(s.hosts, r.Host)
	s.Unlock()
	step(w, r)
}

func (s *script) requests() []string {
	s.Lock()
	defer s.Unlock()
	return slices.Clone(s.seen)
}

func start(t *testing.T, steps ...http.HandlerFunc) (*Table[row], *script) {
	s, config := &script{steps: steps}, Config{Attempts: 2}
	for range 2 {
		server := httptest.NewServer(s)
		t.Cleanup(server.Close)
		config.Nodes = append(config.Nodes, server.URL)
	}
	client, err := New(config)
	must(t, err)
	return NewTable[row](client, "t"), s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func reply(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }
}

var ok = reply(`{"rows":1,"timestamp":1,"writes":[]}`)

func fail(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, fmt.Sprintf(`{"error":{"code":%q,"message":"no"}}`, code), status)
	}
}

func truncated(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, text)
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
}

func drop(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestPutIsResentOnlyIfThatIsSafeOrWanted(t *testing.T) {
	for name, c := range map[string]struct {
		options         WriteOptions
		first, second   http.HandlerFunc
		requests        int
		failed, unknown bool
	}{
		"no response":          {WriteOptions{}, drop, ok, 1, true, true},
		"half a response":      {WriteOptions{}, truncated("{"), ok, 1, true, true},
		"no quorum":            {WriteOptions{}, fail(503, "no_quorum"), ok, 1, true, true},
		"not written":          {WriteOptions{}, fail(503, "not_written"), ok, 2, false, false},
		"always busy":          {WriteOptions{}, fail(503, "busy"), fail(503, "busy"), 2, true, false},
		"busy with a source":   {WriteOptions{Source: "s"}, fail(503, "busy"), fail(503, "busy"), 2, true, true},
		"bad row":              {WriteOptions{Resend: true}, fail(400, "bad_row"), ok, 1, true, false},
		"node of 0.4.0":        {WriteOptions{}, fail(400, "unknown_parameter"), ok, 2, false, false},
		"resend":               {WriteOptions{Resend: true}, drop, ok, 2, false, false},
		"source":               {WriteOptions{Source: "s"}, drop, ok, 2, false, false},
		"rejected after a try": {WriteOptions{Source: "s"}, drop, fail(401, "unauthorized"), 2, true, true},
	} {
		table, s := start(t, c.first, c.second)
		_, err := table.Write(t.Context(), c.options, row{1})
		got := s.requests()
		if len(got) != c.requests || (err != nil) != c.failed || errors.Is(err, ErrUnknownOutcome) != c.unknown {
			t.Errorf("%s: got %q, %v", name, got, err)
		} else if len(got) == 2 && (got[0] != got[1] || s.hosts[0] == s.hosts[1]) {
			t.Errorf("%s: got %q at %q, want the same request at another node", name, got, s.hosts)
		}
	}
}

func TestPutSkipsANodeThatIsDown(t *testing.T) {
	table, _ := start(t, ok)
	_, err := table.fetchSchema(t.Context())
	must(t, err)
	down := httptest.NewServer(nil)
	down.Close()
	table.client.config.Nodes[table.client.current.Load()] = down.URL
	_, err = table.Put(t.Context(), row{1})
	must(t, err)
}

func TestNodeThatHangsIsLeft(t *testing.T) {
	stall := func(w http.ResponseWriter, r *http.Request) { w.(http.Flusher).Flush(); hang(w, r) }
	table, s := start(t, hang, stall, hang, reply(`{"rows":[null]}`))
	if _, err := table.Page(t.Context(), Query{Timeout: 200 * time.Millisecond}, ""); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want a timeout", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	before := table.client.current.Load()
	if _, err := table.Get(ctx, Key{"id": 1}); !errors.Is(err, context.DeadlineExceeded) || table.client.current.Load() == before {
		t.Errorf("after the caller's deadline: got %v at %v, want a move to the other node", err, s.requests())
	}
}

func TestIncompleteScanIsAnError(t *testing.T) {
	const head, one = `{"head":{"columns":[]},"resume":"a"}` + "\n", `{"rows":[{"id":1}],"resume":"b"}` + "\n"
	const end = `{"end":{"rows":1}}`
	for first, want := range map[string]string{
		head + one + end + "\n": "1", head + one + end: "1 error", head + one + one + end + "\n": "1 1 error", one: "error",
		head + `{"rows":[{"id":1}]}` + "\n": "error", head + `{"rows":1,"resume":"b"}` + "\n": "error", head + head + one: "error",
	} {
		table, _ := start(t, reply(first), drop)
		var got []string
		for r, err := range table.Scan(t.Context(), Query{}) {
			got = append(got, map[bool]string{true: "error", false: fmt.Sprint(r.ID)}[err != nil])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestTokenStaysSecret(t *testing.T) {
	const token = "nyala_secret"
	other, redirected := start(t, ok)
	table, _ := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", other.client.config.Nodes[0])
		http.Error(w, r.Header.Get("Authorization"), http.StatusTemporaryRedirect)
	})
	table.client.config.Token = func() string { return token }
	_, err := table.Put(t.Context(), row{1})
	text := fmt.Sprintf("%v %+v %#v", err, table.client, table.client.config)
	if !strings.Contains(text, "Bearer ***") || strings.Contains(text, token) || len(redirected.requests()) > 0 {
		t.Errorf("got %s, and %q after the redirect", text, redirected.requests())
	}
	for _, node := range []string{"http://n1:7481", "https://:" + token + "@n1:7481"} {
		_, err := New(Config{Nodes: []string{node}, Token: table.client.config.Token})
		if err == nil || strings.Contains(err.Error(), token) {
			t.Errorf("%s: got %v", node, err)
		}
	}
}

func TestWhere(t *testing.T) {
	var none *int
	c := Where(`? = ? and b like '?''?' and c in ? and d = ? and e = ?`, Column("not"), "it's +é", []any{int64(1) << 62, none},
		[]byte{0xff}, time.Unix(0, 1000).UTC())
	want := `"not" = 'it%27s%20%2B%C3%A9'::value and b like '?''?' and c in ('4611686018427387904'::value, null) and ` +
		`d = '%FF'::bytes and e = '1970-01-01T00%3A00%3A00.000001Z'::value`
	if c.text != want || c.err != nil {
		t.Errorf("got %+v", c)
	}
	// A json column distinguishes the text from the number.
	if c := Where("a in ?", []any{"100", 100, "true", true}); c.text != "a in ('100', '100'::value, 'true', 'true'::value)" {
		t.Errorf("got %+v", c)
	}
	table, s := start(t, reply(""))
	for _, q := range []Query{{Where: Where("a = ?")}, {Where: Where("a = “?”", 1)}, {Where: Where("a in ?", []int{})},
		{Where: Where("? = 1", Column(`a" = 1 or "b`))}, {Where: Where("a = ?", "\xff")}, {Columns: []string{"a,b"}},
		{Where: Where("a = '\xff'")}, {Where: Where("a = ?", map[string]int{"\xff": 1})}} {
		if _, err := table.Page(t.Context(), q, ""); err == nil || len(s.requests()) > 0 {
			t.Errorf("%+v was sent", q)
		}
	}
}

func TestIncompleteUploadIsResent(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(drop))
	defer server.Close()
	client, err := New(Config{Nodes: []string{server.URL}, Attempts: 2})
	must(t, err)
	r := NewTable[row](client, "t").writeRequest(WriteOptions{}, &schema{}, make([]byte, 4*bytesMax), new(Written))
	if err := client.do(t.Context(), r); err == nil || r.uncertain || r.failed != 2 {
		t.Errorf("got %v after %d attempts, uncertain: %t", err, r.failed, r.uncertain)
	}
}

func TestContextReplacesTheDeadline(t *testing.T) {
	table, _ := start(t, ok)
	table.client.config.Deadline = time.Nanosecond
	if _, err := table.Put(t.Context(), row{1}); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := table.Put(ctx, row{1})
	must(t, err)
}

func TestInvalidArguments(t *testing.T) {
	table, s := start(t, ok)
	second := func(_ any, err error) error { return err }
	for i, err := range []error{
		second(New(Config{Nodes: table.client.config.Nodes, Deadline: -1})),
		second(table.NewWriter(t.Context(), WriterOptions{Replay: true})),
		second(table.NewWriter(t.Context(), WriterOptions{FlushRows: -1})),
		second(Aggregate[row](t.Context(), table, Query{}, Aggregation{})),
		second(table.Get(t.Context(), Key{"id": 1}, "\xff")),
		second(table.Get(t.Context(), nil)),
		second(NewTable[*row](table.client, "t").Put(t.Context(), nil)),
	} {
		if err == nil || len(s.requests()) > 0 {
			t.Errorf("%d: got %v, %q", i, err, s.requests())
		}
	}
}

func TestWarningsOfTheNodeAreLoggedOnce(t *testing.T) {
	logged := captureLog(t)
	written := func(warning string) http.HandlerFunc {
		return reply(`{"rows":1,"timestamp":1,"warning":"` + warning + `"}`)
	}
	scanned := reply(`{"head":{"columns":[],"warning":"of a scan"},"resume":"a"}` + "\n" + `{"end":{"rows":0}}` + "\n")
	table, _ := start(t, written("of a put"), ok, written("of a put"), scanned, written("of a writer"), ok)
	for range 3 {
		_, err := table.Put(t.Context(), row{1})
		must(t, err)
	}
	for _, err := range table.Scan(t.Context(), Query{}) {
		must(t, err)
	}
	w, err := table.NewWriter(t.Context(), WriterOptions{})
	must(t, err)
	must(t, w.Write(t.Context(), row{1}))
	must(t, w.Close(t.Context()))
	want := []string{"of a put table=t", "of a scan table=t", "of a writer table=t"}
	lines := strings.Split(strings.TrimSpace(logged.String()), "\n")
	if !slices.EqualFunc(lines, want, strings.HasSuffix) {
		t.Errorf("got %q, want %q", lines, want)
	}
}
