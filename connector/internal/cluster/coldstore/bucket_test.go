package coldstore

// A Client with a bucket in memory.

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
	"nyala/store"
	"nyala/store/rowset"
)

const (
	to     = "s3://" + placetest.Bucket
	tablet = "cluster/1-2/3"
)

type bucket struct {
	*testing.T
	*placetest.Network
	*placetest.S3
	view   *catalog.Snapshot
	client *Client
}

func withBucket(t *testing.T, test func(*bucket)) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	synctest.Test(t, func(t *testing.T) {
		b := &bucket{T: t, Network: placetest.NewNetwork(t), view: &catalog.Snapshot{}}
		b.S3 = placetest.StartS3(b.Network)
		b.view.Cluster.ID = "cluster"
		b.restart()
		test(b)
	})
}

// restart replaces the Client with one that remembers nothing.
func (b *bucket) restart() {
	allowed := configs.Destination{To: to, S3: configs.S3{Endpoint: "http://" + placetest.S3Server, Region: "r"}}
	b.client = New(Options{
		File:    func() *configs.Config { return &configs.Config{Destinations: []configs.Destination{allowed}} },
		Catalog: func() *catalog.Snapshot { return b.view }, Dial: b.Dial,
		Attempted: func(string, string, error) {}, Requested: func(string, int64) {},
	})
	b.Cleanup(b.client.Close)
}

func (b *bucket) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bucket) wantError(err error, text string) {
	b.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		b.Fatalf("got %v, want an error with %q", err, text)
	}
}

// fail gives a fault to the requests whose method and URL contain one of some texts.
func (b *bucket) fail(fault placetest.Fault, where ...string) {
	b.SetFaults(func(r *http.Request) placetest.Fault {
		if slices.ContainsFunc(where, func(text string) bool { return strings.Contains(r.Method+" "+r.URL.String(), text) }) {
			return fault
		}
		return nil
	})
}

func rejection(status int, code string) placetest.Fault {
	return placetest.Respond(status, "<Error><Code>"+code+"</Code></Error>")
}

var denied = rejection(http.StatusForbidden, "AccessDenied")

func locationOf(name string) string { return to + "/" + tablet + "/" + name }

func (b *bucket) put(name string, content []byte) error {
	f := store.ColdFile{Location: locationOf(name), Object: store.Object{Size: int64(len(content)), Hash: rowset.HashOf(content).String()}}
	return b.client.Put(b.Context(), f, func(context.Context) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil })
}

func (b *bucket) sweep(names ...string) error {
	return b.client.Sweep(b.Context(), to, tablet, func(name string) bool { return slices.Contains(names, name) })
}

// wantEntries returns the error of the listing.
func (b *bucket) wantEntries(want ...place.Entry) error {
	b.Helper()
	got, err := b.client.Walk(b.Context(), to, tablet, 0)
	if !slices.Equal(got, want) {
		b.Fatalf("got the entries %+v, %v, want %+v", got, err, want)
	}
	return err
}

// wantStored compares the names under which the bucket stores anything.
func (b *bucket) wantStored(want ...string) {
	b.Helper()
	var got []string
	for _, key := range b.Keys() {
		got = append(got, strings.TrimPrefix(key, tablet+"/"))
	}
	if !slices.Equal(got, want) {
		b.Fatalf("the bucket has %q, want %q", got, want)
	}
}
