//go:build external

package hdfs

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
	"nyala/test/internal/hdfsserver"
	"nyala/test/internal/rig"
)

func TestTwoNameNodesWithKerberosAndTLS(t *testing.T) {
	server := hdfsserver.Start(t, hdfsserver.Options{Standby: true, Secure: true})
	settings := server.Settings

	t.Run("conformance", func(t *testing.T) { placetest.Conforms(t, open(t, server.URL+"/conformance", settings)) })

	t.Run("errors", func(t *testing.T) {
		with := func(change func(*configs.HDFS)) error {
			changed := settings
			change(&changed)
			return probe(t, server.URL, changed)
		}
		wantError(t, with(func(h *configs.HDFS) { h.CAFile = "" }), "name its CA in ca_file")
		wantError(t, with(func(h *configs.HDFS) { h.User = hdfsserver.User }), "needs Kerberos")
		wantError(t, with(func(h *configs.HDFS) { h.Principal = "other@EXAMPLE.COM" }), "has no key for other@EXAMPLE.COM")
		wantError(t, with(func(h *configs.HDFS) { h.NameNodes = strings.ReplaceAll(h.NameNodes, "localhost", "127.0.0.1") }),
			"no Kerberos ticket for the service HTTP/127.0.0.1")
		wantError(t, probe(t, "swebhdfs://lake/forbidden", settings), "the user needs permission")
		wantError(t, probe(t, "webhdfs://"+server.HTTP[0]+"/lake", configs.HDFS{User: hdfsserver.User}), "usually 9871")
	})

	t.Run("tickets", func(t *testing.T) { checkTickets(t, settings) })

	t.Run("failover", func(t *testing.T) {
		writeThrough(t, open(t, server.URL+"/graceful", settings), func() {
			server.Do(t, "standby", "0")
			time.Sleep(time.Second) // without an active NameNode
			server.Do(t, "active", "1")
		})
		writeThrough(t, open(t, server.URL+"/crash", settings), func() {
			server.Do(t, "stop", "1")
			server.Do(t, "active", "0")
		})
	})

	t.Run("commands", func(t *testing.T) {
		for name, value := range map[string]string{
			"NYALA_HDFS_NAMENODES": server.HTTP[1] + "," + server.HTTP[0], "NYALA_HDFS_CA_FILE": settings.CAFile,
			"NYALA_HDFS_PRINCIPAL": settings.Principal, "NYALA_HDFS_KEYTAB_FILE": settings.KeytabFile,
			"KRB5_CONFIG": settings.KerberosConfigFile,
		} {
			t.Setenv(name, value)
		}
		useFromACluster(t, server)
	})
}

// writeThrough has a large file open during a failover, and keeps creating small ones. No write may fail.
func writeThrough(t *testing.T, p place.Place, failover func()) {
	ctx, data := t.Context(), placetest.Content(placetest.LargeBytes)
	upload := rig.Must(p.Create(ctx, "large"))
	rig.Must(upload.Write(data[:len(data)/2]))

	var over atomic.Bool
	var files int
	failed := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && !over.Load(); files++ {
			err = p.PutNew(ctx, fmt.Sprint("small/", files), nil)
		}
		failed <- err
	}()
	began := time.Now()
	failover()
	took := time.Since(began)
	over.Store(true)

	_, err := upload.Write(data[len(data)/2:])
	rig.Check(t, errors.Join(err, upload.Commit(), <-failed))
	t.Logf("the failover took %s, and the writes %s", took, time.Since(began))
	if !bytes.Equal(rig.Must(place.Read(ctx, p, "large")), data) {
		t.Error("the large file has other bytes")
	}
	if found := rig.Must(place.Walk(ctx, p, "small", 0)); len(found) != files {
		t.Errorf("after %d writes, there are %v", files, found)
	}
}

// checkTickets uses the real KDC with a NameNode in memory, because a real one accepts an expired ticket
// for five more minutes.
func checkTickets(t *testing.T, settings configs.HDFS) {
	var rejections atomic.Int32
	network := placetest.NewNetwork(t)
	network.Serve("localhost:9870", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if rejections.Add(-1) >= 0 || !strings.HasPrefix(r.Header.Get("Authorization"), "Negotiate ") {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.Redirect(w, r, "http://localhost:9864/file", http.StatusTemporaryRedirect)
	}))
	network.Serve("localhost:9864", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("a DataNode has got the NameNode's ticket")
		}
	}))

	keys := rig.Must(os.ReadFile(settings.KeytabFile))
	settings.NameNodes, settings.KeytabFile = "", filepath.Join(t.TempDir(), "keytab")
	options := optionsWith(settings)
	options.Dial = network.Dial
	p := rig.Must(place.Open("webhdfs://localhost", options))
	defer p.Close()
	read := func(keytab []byte, rejected int32) error {
		rig.Check(t, os.WriteFile(settings.KeytabFile, keytab, 0o600))
		rejections.Store(rejected)
		_, err := place.Read(t.Context(), p, "file")
		return err
	}

	rig.Check(t, read(keys, 0))
	rig.Check(t, read(nil, 0)) // the ticket is kept
	wantError(t, read(nil, 1), "is not a complete keytab")
	rig.Check(t, read(keys, 1))
	wantError(t, read(keys, 2), "to the ticket of nyala@EXAMPLE.COM")
}
