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
	body, _ := io.ReadAll(r.Body)
	s.Lock()
	step := s.steps[min(len(s.seen), len(s.steps)-1)]
	s.seen, s.hosts = append(s.seen, r.URL.RawQuery+" "+strings.ReplaceAll(string(body), "\n", "")), append(s.hosts, r.Host)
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
	ok := reply("{}")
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
	table, _ := start(t, reply("{}"))
	down := httptest.NewServer(nil)
	down.Close()
	table.client.config.Nodes[table.client.current.Load()] = down.URL
	_, err := table.Put(t.Context(), row{1})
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

func TestTruncatedScanIsAnError(t *testing.T) {
	const one = `{"id":1}` + "\n"
	unframed := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Transfer-Encoding", "identity")
		io.WriteString(w, one)
	}
	for want, first := range map[string]http.HandlerFunc{
		"1 error": truncated(one), "1 1 error": reply(one + one + `{"id":2}`), "error": unframed, "1": truncated(""),
	} {
		table, _ := start(t, first, reply(one))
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
	other, redirected := start(t, reply("{}"))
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
		`d = '%2Fw%3D%3D'::value and e = '1970-01-01T00%3A00%3A00.000001Z'::value`
	if c.text != want || c.err != nil {
		t.Errorf("got %+v", c)
	}
	table, s := start(t, reply(""))
	for _, q := range []Query{{Where: Where("a = ?")}, {Where: Where("a = “?”", 1)}, {Where: Where("a in ?", []int{})},
		{Where: Where("? = 1", Column(`a" = 1 or "b`))}, {Where: Where("a = ?", "\xff")}, {Columns: []string{"a,b"}}} {
		if _, err := table.Page(t.Context(), q, ""); err == nil || len(s.requests()) > 0 {
			t.Errorf("%+v was sent", q)
		}
	}
}

func TestWriterKeepsAFailedBatch(t *testing.T) {
	table, s := start(t, reply(`{"writes":[{"sequence":5,"rows":2,"timestamp":1}]}`), drop, drop, fail(400, "bad_row"), reply("{}"))
	w, err := table.NewWriter(t.Context(), WriterOptions{Source: "s", FlushBytes: 20, FlushAge: time.Hour})
	must(t, err)
	must(t, w.Write(t.Context(), row{1}))
	if err := w.Flush(t.Context()); !errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("got %v", err)
	}
	var rejected *Error
	err = w.Write(t.Context(), row{9})
	if !errors.As(err, &rejected) || rejected.Code != "bad_row" || string(w.Pending()) != "{\"id\":1}\n" {
		t.Errorf("got %v, %s", err, w.Pending())
	}
	must(t, errors.Join(w.Write(t.Context(), row{2}), w.Write(t.Context(), row{3}), w.Write(t.Context(), row{4}), w.Close(t.Context())))
	want := append(slices.Repeat([]string{`sequence=7&source=s {"id":1}`}, 4), `sequence=8&source=s {"id":2}{"id":3}`,
		`sequence=10&source=s {"id":4}`)
	if got := s.requests()[1:]; !slices.Equal(got, want) || w.Position() != 11 || w.Write(t.Context(), row{5}) == nil {
		t.Errorf("got %q at position %d", got, w.Position())
	}
}

func TestWriterFlushesByAgeThroughAnOutage(t *testing.T) {
	stored := make(chan struct{})
	table, _ := start(t, reply("{}"), drop, drop, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}"); close(stored) })
	w, err := table.NewWriter(t.Context(), WriterOptions{Source: "s", FlushAge: time.Millisecond})
	must(t, err)
	must(t, w.Write(t.Context(), row{1}))
	<-stored
	must(t, errors.Join(w.Flush(t.Context()), w.Close(t.Context())))
}

func TestWriterAfterAnInterruptedBatch(t *testing.T) {
	table, s := start(t, reply(`{"writes":[{"sequence":5,"rows":2}]}`))
	if _, err := table.NewWriter(t.Context(), WriterOptions{Source: "s"}); !errors.Is(err, ErrInterrupted) {
		t.Errorf("without Replay: got %v", err)
	}
	w, err := table.NewWriter(t.Context(), WriterOptions{Source: "s", FlushRows: 1, FlushAge: time.Hour, Replay: true})
	must(t, err)
	must(t, w.Write(t.Context(), row{5}))
	if err := w.Flush(t.Context()); !errors.Is(err, ErrInterrupted) {
		t.Errorf("half of the batch: got %v", err)
	}
	must(t, errors.Join(w.Write(t.Context(), row{6}), w.Write(t.Context(), row{7}), w.Close(t.Context())))
	want := []string{`sequence=5&source=s {"id":5}{"id":6}`, `sequence=7&source=s {"id":7}`}
	if got := s.requests()[3:]; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
