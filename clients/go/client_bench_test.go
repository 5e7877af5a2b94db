package nyala_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	nyala "nyala/clients/go"
)

type order struct {
	ID    int64     `json:"id"`
	Name  string    `json:"name"`
	Total float64   `json:"total"`
	At    time.Time `json:"at"`
	Tags  []string  `json:"tags"`
}

// BenchmarkCalls has a server with fixed responses. They include those for the client of 0.4.0, so that
// this file can be copied there.
func BenchmarkCalls(b *testing.B) {
	const row = `{"id":1234567,"name":"Ann O'Neil of 12 Harbour Street","total":59.5,"at":"2026-11-20T09:00:00.123Z","tags":["new","gift"]}`
	const columns = `[{"name":"id","type":"int64"},{"name":"name","type":"string"},{"name":"total","type":"float64"},` +
		`{"name":"at","type":"timestamp"},{"name":"tags","type":"list<string>","fields":[{"name":"element","type":"string"}]}]`
	message := `{"rows":[` + strings.Repeat(row+",", 499) + row + `],"resume":"b"}` + "\n"
	responses := map[string]string{
		"GET schema": `{"tag":"t","primary_key":["id"],"columns":` + columns + `}`,
		"POST rows":  `{"rows":1,"timestamp":1}`,
		"POST get":   `{"rows":[` + row + `]}`,
		"GET rows":   strings.Repeat(row+"\n", 5000),
		"POST scan":  `{"head":{"columns":` + columns + "}}\n" + strings.Repeat(message, 10) + `{"end":{"rows":5000}}` + "\n",
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, responses[r.Method+" "+path.Base(r.URL.Path)])
	}))
	defer server.Close()
	client, err := nyala.New(nyala.Config{Nodes: []string{server.URL}})
	check(b, err)
	b.Run("struct", func(b *testing.B) { benchmarkCalls(b, nyala.NewTable[order](client, "t")) })
	b.Run("map", func(b *testing.B) { benchmarkCalls(b, nyala.NewTable[map[string]any](client, "t")) })
}

func benchmarkCalls[R any](b *testing.B, table *nyala.Table[R]) {
	row, err := table.Get(b.Context(), nyala.Key{"id": 1})
	check(b, err)
	for _, n := range []int{1, 5000} {
		b.Run(fmt.Sprint("put", n), func(b *testing.B) {
			rows := slices.Repeat([]R{*row}, n)
			for b.Loop() {
				_, err := table.Put(b.Context(), rows...)
				check(b, err)
			}
		})
	}
	b.Run("get", func(b *testing.B) {
		for b.Loop() {
			_, err := table.Get(b.Context(), nyala.Key{"id": 1})
			check(b, err)
		}
	})
	b.Run("scan", func(b *testing.B) {
		for b.Loop() {
			for _, err := range table.Scan(b.Context(), nyala.Query{}) {
				check(b, err)
			}
		}
	})
}

func check(b *testing.B, err error) {
	if err != nil {
		b.Fatal(err)
	}
}
