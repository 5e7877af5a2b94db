package read_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
)

func TestBrowsersGetCSVThatIsSafeForSpreadsheets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.PostUntilAnswered("n1", "source=s&sequence=1", `{"tenant":0,"id":-1,"text":"=1+1","kafka_partition":0,"kafka_offset":0}`)
		const raw, safe = "id,text\n-1,=1+1\n", "id,text\n-1,'=1+1\n"
		for _, k := range []struct{ format, headers, want string }{
			{"csv", "", raw},
			{"csv", "Accept: */*\nSec-Fetch-Mode: cors", raw},
			{"csv", "Accept: text/html, image/gif, */*\nUser-Agent: Java/17", raw},
			{"csv", "Accept: text/html,application/xhtml+xml", safe},
			{"csv", "Sec-Fetch-Mode: navigate", safe},
			{"csv-safe", "", safe},
			{"csv-raw", "Sec-Fetch-Mode: navigate", raw},
		} {
			req, _ := http.NewRequest(http.MethodGet, "http://n1:7481/api/v1/tables/events/rows?columns=id,text&format="+k.format, nil)
			for line := range strings.Lines(k.headers) {
				name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
				req.Header.Set(name, value)
			}
			res, err := c.Outsider().Do(req)
			if err != nil {
				t.Fatal(err)
			}
			got, _ := io.ReadAll(res.Body)
			res.Body.Close()
			if string(got) != k.want {
				t.Errorf("%s with %q: got %q, want %q", k.format, k.headers, got, k.want)
			}
		}
	})
}
