package access

// The audit log, and the record of rejected clients.

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	auditedPerSecond = 20        // rejected and anonymous requests in the log; anyone can cause them
	toleratedMax     = 10        // clients that the status lists for a node
	toleratedFor     = time.Hour // after their last request
)

// audit logs a change, a table read, a rejection, and whatever needs Admin, because that may show the
// rows of any table. An engine's read is logged when it gets its keys, not for each object. The query
// is left out, because conditions contain users' data.
func (s *session) audit(r *http.Request, need Need, status int) {
	change := r.Method != http.MethodGet && r.Method != http.MethodHead
	rejected := s.rejection != nil && s.guard.Enforces()
	if !rejected && !change && need != Admin && (s.table == "" || need == Keys) {
		return
	}
	route := s.route
	if strings.HasPrefix(route, "/") {
		route = fmt.Sprintf("%.10s %s", r.Method, route)
	}
	line := []any{"who", cmp.Or(s.user.Name, "anonymous"), "address", s.address, "route", route, "table", fmt.Sprintf("%.200s", s.table),
		"status", cmp.Or(status, http.StatusOK)}
	if s.user.Person != "" {
		line = append(line, "user", s.user.Person)
	}
	if need == Admin {
		line = append(line, "path", fmt.Sprintf("%.200s", r.URL.Path))
	}
	if s.rejection != nil {
		line = append(line, "reason", s.rejection.Error())
	}
	if rejected || s.user.Name == "" && need <= Public {
		omitted, ok := s.guard.rejected.count()
		if !ok {
			return
		}
		line = append(line, "omitted", omitted)
	}
	s.guard.log.Info("audit", line...)
}

// recorder notes the status of a response.
type recorder struct {
	http.ResponseWriter
	status  int
	browser bool // a Basic challenge would open its password dialog
}

// WriteHeader implements http.ResponseWriter.
func (r *recorder) WriteHeader(status int) {
	r.status = status
	if status == http.StatusUnauthorized {
		if !r.browser {
			r.Header().Add("WWW-Authenticate", `Basic realm="nyala"`)
		}
		r.Header().Add("WWW-Authenticate", `Bearer realm="nyala"`)
	}
	r.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// rejections bounds what rejected clients add to the log and to the status.
type rejections struct {
	mu struct {
		sync.Mutex
		second          time.Time // when logged was last reset
		logged, omitted int
		tolerated       []tolerated // the most recent first
	}
}

// tolerated is a client that only enforce: false admits.
type tolerated struct {
	client string
	why    error
	last   time.Time
}

// count reports whether to log a rejection, and how many were omitted since the last one in the log.
func (r *rejections) count() (omitted int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.mu.second) >= time.Second {
		r.mu.second, r.mu.logged = time.Now(), 0
	}
	r.mu.logged++
	if r.mu.logged > auditedPerSecond {
		r.mu.omitted++
		return 0, false
	}
	omitted, r.mu.omitted = r.mu.omitted, 0
	return omitted, true
}

// tolerate notes why a client would be rejected. A nil error removes the client.
func (r *rejections) tolerate(client string, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.DeleteFunc(r.mu.tolerated, func(t tolerated) bool { return t.client == client })
	if why != nil {
		all = slices.Insert(all, 0, tolerated{client, why, time.Now()})
	}
	r.mu.tolerated = all[:min(len(all), toleratedMax)]
}

func (r *rejections) notes() (notes []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.mu.tolerated {
		if age := time.Since(t.last); age < toleratedFor {
			notes = append(notes, fmt.Sprintf("it would reject %s, last seen %s ago: %v", t.client, age.Round(time.Second), t.why))
		}
	}
	return notes
}
