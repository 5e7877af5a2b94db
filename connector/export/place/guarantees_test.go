package place_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
)

var everything = place.Guarantees{Exclusive: true, Fenced: true}

func (s *site) probe(to string, need place.Guarantees) error {
	ctx, cancel := context.WithTimeout(s.Context(), 15*time.Second)
	defer cancel()
	_, err := place.Probe(ctx, to, s.options, need)
	return err
}

func TestProbeLeavesOnlyWhatWasThere(t *testing.T) {
	withSite(t, func(s *site) {
		for _, to := range []string{"/exports/events", inBucket, inHDFS} {
			s.must(s.open(to).Put(s.Context(), "file", []byte("foreign")))
			s.must(s.probe(to, everything))
			s.must(s.probe(to+"/new/deep", everything))
			s.wantContent(s.open(to), "file", "foreign")
		}
		s.must(s.probe("/elsewhere", everything))
		s.must(s.probe("webhdfs://lake/elsewhere", everything))

		inRoot, _ := s.options.FS.List("/")
		inDirectory, _ := s.options.FS.List("/exports/events")
		got := slices.Concat(inRoot, inDirectory, s.s3.Keys(), s.hdfs.Paths())
		want := []string{"exports", ".nyala.lock", "file", "exports/events/file", "/exports", "/exports/events", "/exports/events/file"}
		if !slices.Equal(got, want) {
			s.Errorf("the destinations have %q, want %q", got, want)
		}
	})
}

func TestProbeTellsAnUnfitDestinationFromAnUnreachableOne(t *testing.T) {
	const unreachable = "it is unreachable"
	denied := placetest.Respond(http.StatusForbidden, "<Error><Code>AccessDenied</Code></Error>")
	ignoresRenameOptions := placetest.Respond(http.StatusOK, `{"boolean": false}`)
	for _, c := range []struct {
		to    string
		where string // a part of the method and the URL of the requests that get the fault
		fault placetest.Fault
		need  place.Guarantees
		want  string
	}{
		{inBucket, "", placetest.IgnoreHeader("If-None-Match"), place.Guarantees{}, ""},
		{inBucket, "", placetest.IgnoreHeader("If-None-Match"), place.Guarantees{Exclusive: true}, "ignores If-None-Match,"},
		{inBucket, "", placetest.IgnoreHeader("If-Match"), place.Guarantees{Exclusive: true}, ""},
		{inBucket, "", placetest.IgnoreHeader("If-Match"), everything, "ignores If-Match,"},
		{inBucket, "uploadId", placetest.IgnoreHeader("If-Match"), everything, "ignores If-Match in multipart uploads"},
		{inBucket, "uploadId", placetest.IgnoreHeader("If-None-Match"), everything, "ignores If-None-Match in multipart uploads"},
		{inBucket, "PUT", denied, everything, "need permission"},
		{inBucket, "DELETE", denied, everything, "need permission"},
		{inBucket, "DELETE", placetest.Respond(http.StatusNoContent, ""), everything, "still lists a file"},
		{inBucket, "list-type", placetest.Respond(http.StatusOK, "<ListBucketResult/>"), everything, "consistent reads"},
		{"s3://missing", "", nil, everything, "create the bucket"},
		{inBucket, "", placetest.Respond(http.StatusServiceUnavailable, ""), everything, unreachable},
		{inBucket, "", placetest.Reset, everything, unreachable},
		{inBucket, "", placetest.Hang, everything, unreachable},
		{inHDFS, "op=CREATE", placetest.Throw("AccessControlException", "denied"), everything, "needs permission"},
		{inHDFS, "op=RENAME", ignoresRenameOptions, everything, "as HttpFS does"},
		{inHDFS, "op=CREATE", placetest.Throw("SafeModeException", ""), everything, unreachable},
		{inHDFS, "", placetest.Reset, everything, unreachable},
	} {
		withSite(t, func(s *site) {
			s.SetFaults(func(r *http.Request) placetest.Fault {
				if strings.Contains(r.Method+" "+r.URL.String(), c.where) {
					return c.fault
				}
				return nil
			})
			err := s.probe(c.to, c.need)
			if c.want == "" {
				s.must(err)
			} else {
				s.wantError(err, c.want)
			}
			if errors.Is(err, place.ErrUnreachable) != (c.want == unreachable) {
				s.Errorf("want %q, got %v", c.want, err)
			}
			if left := append(s.s3.Keys(), s.hdfs.Paths()...); len(left) > 0 && c.where != "DELETE" && c.where != "list-type" {
				s.Errorf("after %q, the probe has left %q", c.want, left)
			}
		})
	}
}

func TestLostResponsesDoNotFailAProbe(t *testing.T) {
	withSite(t, func(s *site) {
		writes := 0
		s.SetFaults(func(r *http.Request) placetest.Fault {
			if r.Method != http.MethodPut {
				return nil
			}
			writes++
			return []placetest.Fault{nil, placetest.LoseResponse}[writes%2]
		})
		s.must(s.probe(inBucket, everything))
	})
}
