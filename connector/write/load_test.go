package write_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/arrowio"
	"nyala/connector/internal/clustertest"
	"nyala/connector/load"
	"nyala/connector/rowfile"
	"nyala/store/batch"
	"nyala/store/schema"
)

// stringsFile returns an Arrow stream of text columns. Each row's values are separated by commas.
func stringsFile(t *testing.T, names string, rows ...string) *io.SectionReader {
	var columns []schema.Column
	for name := range strings.SplitSeq(names, ",") {
		columns = append(columns, schema.Column{Name: name, Type: schema.Type{Kind: schema.String}})
	}
	b := batch.NewBuilder(columns, len(rows))
	for _, row := range rows {
		for i, value := range strings.Split(row, ",") {
			b.Columns[i].AppendBytes([]byte(value))
		}
	}
	var out bytes.Buffer
	w := arrowio.NewWriter(columns, &out)
	if w.Write(new(b.View())) != nil || w.Close() != nil {
		t.Fatal("cannot write the stream")
	}
	return io.NewSectionReader(bytes.NewReader(out.Bytes()), 0, int64(out.Len()))
}

// beforeRequest is a transport that passes each request to a function first.
type beforeRequest struct {
	http.RoundTripper
	see func(*http.Request)
}

func (b beforeRequest) RoundTrip(r *http.Request) (*http.Response, error) {
	b.see(r)
	return b.RoundTripper.RoundTrip(r)
}

func TestLoadOfTypedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		see := func(*http.Request) {}
		run := func(path string, file *io.SectionReader) error {
			l, err := load.New(t.Context(), load.Options{
				Table: "events", File: rowfile.Options{Path: path}, Progress: func(_, _ int64) {},
				Connect: func(context.Context) (*api.Client, error) {
					return &api.Client{Server: "n1:7481", HTTP: &http.Client{Transport: beforeRequest{c.Outsider().Transport, see}}}, nil
				},
			})
			if err == nil {
				_, err = l.Load(t.Context(), file)
			}
			return err
		}

		const names = "tenant,id,kafka_partition,kafka_offset"
		err := run("", stringsFile(t, names, "0,1,0,0", "0,NA,0,0"))
		if err == nil || !strings.HasPrefix(err.Error(), `row 2: column id: got "NA"`) {
			t.Errorf("a word that is null in CSV: got %v", err)
		}

		for _, path := range []string{"/d/id=1/text=a/x", "/d/id=2/text=b/x"} { // equal bytes, two sources
			if err := run(path, stringsFile(t, "tenant,kafka_partition,kafka_offset", "0,0,0")); err != nil {
				t.Fatal(err)
			}
		}
		c.AwaitTexts("n1", "1|a", "2|b")

		// An older release has bound the part's sequence number to the same rows as CSV.
		see = func(r *http.Request) {
			if r.URL.Query().Has("sequence") && r.Header.Get("Content-Type") == arrowio.ContentType {
				const csv = `"tenant","id","kafka_partition","kafka_offset","text"` + "\n" + `"0","3","0","0","c"` + "\n"
				c.Post("n1", r.URL.RawQuery, csv, "Content-Type", "text/csv")
			}
		}
		if err := run("", stringsFile(t, names+",text", "0,3,0,0,c")); err != nil {
			t.Errorf("a part that was begun as CSV: %v", err)
		}
		c.AwaitTexts("n1", "1|a", "2|b", "3|c")
	})
}
