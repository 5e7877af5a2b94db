package clustertest

// Clients that put rows while a node stops.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"nyala/connector/api"
)

// InsertDuring inserts the rows 1, 2, 3 and so on through all nodes until during returns. It reports
// how many were acknowledged, and fails the test unless each other one could not connect.
func (c *Cluster) InsertDuring(table string, row func(id int64) string, during func()) (acknowledged int64) {
	var next, stored atomic.Int64
	var done atomic.Bool
	var clients sync.WaitGroup
	for i, id := range slices.Repeat(c.IDs(), 2) {
		client := c.AsAdmin(id, false)
		client.HTTP.Transport.(*http.Transport).DisableKeepAlives = i < len(c.IDs())
		clients.Go(func() {
			defer client.HTTP.CloseIdleConnections()
			for !done.Load() {
				err := insert(client, table, row(next.Add(1)))
				if err == nil {
					stored.Add(1)
				} else if !errors.Is(err, syscall.ECONNREFUSED) {
					c.T.Errorf("a put through %s has failed: %v", id, err)
				}
				time.Sleep(3 * time.Millisecond)
			}
		})
	}
	during()
	done.Store(true)
	clients.Wait()
	return stored.Load()
}

// insert puts a row. Unlike an upsert, it fails if its leader's response is lost.
func insert(client *api.Client, table, row string) error {
	path, query := "/api/v1/tables/"+table+"/rows", url.Values{"op": {"insert"}}
	res, err := client.Send(context.Background(), http.MethodPost, path, query, "", strings.NewReader(row))
	if err != nil {
		return err
	}
	defer res.Body.Close()
	_, err = io.Copy(io.Discard, res.Body)
	return err
}
