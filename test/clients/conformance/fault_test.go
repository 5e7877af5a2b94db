//go:build external

package conformance

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

// fault is what the proxy does to some requests. By default it applies once.
type fault struct {
	Request     string // a result of kindOf; "" means any
	Node        int    // 1 or 2; 0 means any
	Over        int64  // only bodies of more bytes
	Skip, Times int
	Always      bool

	// Point is how far the exchange gets, as faults.yaml describes. "" passes the complete response.
	Point string
	// Action is reset, stall, end (which looks like a regular one), or trickle (endless heartbeats).
	// Without one, the proxy answers with Status. After the headers, it can only append the body.
	Action  string
	Status  int
	Code    string  // answers with Nyala's error, instead of a proxy's page
	Body    *string // or with this
	Headers map[string]string

	Replace   []string // a pattern in the node's response, and its replacement
	Hold      bool     // keeps the request for step.Release
	Meanwhile []any    // steps that run before the client gets anything

	seen int // matching requests; guarded by the route's lock
}

func (f *fault) String() string {
	if f.Point == "" {
		return ""
	}
	return cmp.Or(f.Action, f.Code, fmt.Sprint(f.Status)) + "/" + f.Point
}

func (f *fault) matches(e *exchange) bool {
	return (f.Request == "" || f.Request == e.kind) && (f.Node == 0 || f.Node == e.node) &&
		(f.Over == 0 || e.request.ContentLength > f.Over)
}

// begun reports whether the client receives the node's headers.
func (f *fault) begun() bool {
	return !slices.Contains([]string{"upload", "received", "answered"}, f.Point)
}

// respond passes the node's response up to the point, and then acts.
func (f *fault) respond(w http.ResponseWriter, response *http.Response, body []byte, ended <-chan struct{}) {
	begun := f.begun()
	if begun {
		if f.Replace != nil {
			body = regexp.MustCompile(f.Replace[0]).ReplaceAll(body, []byte(f.Replace[1]))
		}
		maps.Copy(w.Header(), response.Header)
		w.Header().Del("Content-Length") // the transport must not prove that a response is complete
		w.WriteHeader(response.StatusCode)
		w.Write(body[:f.length(body)])
	}
	switch {
	case f.Point == "", f.Action == "end" && begun:
	case f.Action == "":
		f.answer(w, begun)
	case f.Action == "trickle":
		trickle(w, ended)
	default:
		f.disconnect(w, begun, ended)
	}
}

// length returns how much of a response's body passes.
func (f *fault) length(body []byte) int {
	lineEnd := func(from int) int { return from + bytes.IndexByte(body[from:], '\n') + 1 }
	rows, trimmed := max(bytes.Index(body, []byte(`"rows":[`)), 0), bytes.TrimSpace(body)
	switch f.Point {
	case "":
		return len(body)
	case "headers":
		return 0
	case "head":
		return lineEnd(0)
	case "line":
		return (rows + lineEnd(rows)) / 2
	case "message":
		return min(lineEnd(rows), bytes.LastIndexByte(trimmed, '\n')+1)
	case "last_line":
		return bytes.LastIndexByte(trimmed, '\n') + 1
	case "last_byte":
		return len(trimmed) - 1
	}
	panic("unknown point " + f.Point)
}

func (f *fault) answer(w http.ResponseWriter, begun bool) {
	body := fmt.Sprintf("<html>\r\n<h1>%d %s</h1>\r\n</html>\r\n", f.Status, http.StatusText(f.Status))
	if f.Body != nil {
		body = *f.Body
	} else if f.Code != "" {
		body = fmt.Sprintf(`{"error":{"code":%q,"message":"injected %[1]s"},"status":%d}`+"\n", f.Code, f.Status)
	}
	if strings.HasPrefix(body, "{") {
		w.Header().Set("Content-Type", "application/json")
	}
	for name, value := range f.Headers {
		w.Header().Set(name, value)
	}
	if !begun {
		w.WriteHeader(f.Status)
	}
	io.WriteString(w, body)
}

func trickle(w http.ResponseWriter, ended <-chan struct{}) {
	for http.NewResponseController(w).Flush() == nil {
		select {
		case <-ended:
			return
		case <-time.After(100 * time.Millisecond):
			io.WriteString(w, "{}\n")
		}
	}
}

func (f *fault) disconnect(w http.ResponseWriter, begun bool, ended <-chan struct{}) {
	controller := http.NewResponseController(w)
	if begun {
		controller.Flush()
	}
	connection, _, err := controller.Hijack()
	if err != nil {
		return
	}
	defer connection.Close()
	switch f.Action {
	case "stall":
		<-ended
	case "reset":
		if begun {
			time.Sleep(20 * time.Millisecond) // a reset discards what the client has not read
		}
		connection.(*net.TCPConn).SetLinger(0)
	}
}
