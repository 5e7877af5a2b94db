package place_test

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
)

func opOf(r *http.Request) string { return r.URL.Query().Get("op") }

// failAt gives a fault to all requests to a server.
func (s *site) failAt(server string, fault placetest.Fault) {
	s.SetFaults(func(r *http.Request) placetest.Fault {
		if r.Host == server {
			return fault
		}
		return nil
	})
}

// failOnce gives a fault to the next request of an operation to a server.
func (s *site) failOnce(server, op string, fault placetest.Fault) {
	s.SetFaults(func(r *http.Request) (chosen placetest.Fault) {
		if r.Host == server && opOf(r) == op {
			chosen, fault = fault, nil
		}
		return chosen
	})
}

func (s *site) wantContent(p place.Place, name, want string) {
	s.Helper()
	if got, err := place.Read(s.Context(), p, name); err != nil || string(got) != want {
		s.Errorf("%s has %.20q (%v), want %.20q", name, got, err, want)
	}
}

func (s *site) wantError(err error, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			s.Errorf("got %v, want an error with %q", err, part)
		}
	}
}

func TestHDFSConformsThroughFailoversAndLostResponses(t *testing.T) {
	faults := []placetest.Fault{placetest.LoseResponse, placetest.Reset, placetest.Truncate,
		placetest.Throw("RetriableException", "NameNode still not started"), placetest.Throw("SafeModeException", "Cannot delete"),
		placetest.Throw("NullPointerException", "")}
	withSite(t, func(s *site) {
		requests := 0
		s.SetFaults(func(r *http.Request) placetest.Fault {
			requests++
			if requests%29 == 0 {
				s.hdfs.SetActive([]string{placetest.NameNode1, placetest.NameNode2}[requests%2])
			}
			if requests%7 != 0 || (r.Host == placetest.DataNode && strings.Contains(r.URL.Path, "/large/")) { // a stream is not repeated
				return nil
			}
			return faults[requests/7%len(faults)]
		})
		placetest.Conforms(s.T, s.open(inHDFS))
	})
}

func TestRenameWhoseResponseIsLostHasItsTrueResult(t *testing.T) {
	withSite(t, func(s *site) {
		p := s.open(inHDFS)
		s.failOnce(placetest.NameNode1, "RENAME", placetest.LoseResponse)
		s.must(p.PutNew(s.Context(), "file", []byte("first")))

		s.failOnce(placetest.NameNode1, "RENAME", placetest.LoseResponse)
		if err := p.PutNew(s.Context(), "file", []byte("other")); !errors.Is(err, fs.ErrExist) {
			s.Errorf("got %v, want that the file exists", err)
		}

		// The temporary file is gone here too, but not because it was renamed.
		s.failOnce(placetest.NameNode1, "RENAME", func(http.ResponseWriter, *http.Request, http.Handler) {
			s.must(p.(place.Aborter).AbortUploads(s.Context(), "", func(name string) bool { return name == "file" }))
			panic(http.ErrAbortHandler)
		})
		s.wantError(p.Put(s.Context(), "file", []byte("swept")), "another writer has removed the temporary file")
		s.wantContent(p, "file", "first")
	})
}

func TestHDFSWaitsForAnActiveNameNode(t *testing.T) {
	withSite(t, func(s *site) {
		p := s.open(inHDFS)
		s.hdfs.SetActive("")
		s.failAt(placetest.NameNode1, placetest.Hang)
		time.AfterFunc(time.Minute, func() { s.hdfs.SetActive(placetest.NameNode2) })
		s.must(p.Put(s.Context(), "file", nil))

		began := time.Now()
		s.wantContent(p, "file", "")
		if took := time.Since(began); took > 0 {
			s.Errorf("the next request waited %s for the NameNode that hangs", took)
		}

		s.hdfs.SetActive("")
		s.wantError(p.Put(s.Context(), "file", nil), "HDFS is unavailable", "namenode-1:9870: no response", "namenode-2:9870: Standby")
	})
}

func TestLargeUploadToHDFSIsCompleteOrFails(t *testing.T) {
	data := placetest.Content(placetest.LargeBytes)
	reading := func(bytes int64, then placetest.Fault) placetest.Fault {
		return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			r.Body = io.NopCloser(io.LimitReader(r.Body, bytes))
			then(w, r, server)
		}
	}
	stall := func(http.ResponseWriter, *http.Request, http.Handler) { time.Sleep(time.Hour) }
	storeLess := func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		_, _ = io.CopyN(io.Discard, r.Body, 1)
		server.ServeHTTP(w, r)
	}
	for name, c := range map[string]struct {
		fault placetest.Fault
		want  string
	}{
		"early reset": {reading(1<<20, placetest.LoseResponse), ""},
		"late reset":  {reading(6<<20, placetest.LoseResponse), "HDFS is unavailable: DataNode"},
		"stall":       {stall, "no progress for 2m"},
		"no response": {placetest.Hang, "no progress for 2m"},
		"lost byte":   {storeLess, "HDFS has stored"},
		"quota":       {placetest.Throw("DSQuotaExceededException", "over"), "setSpaceQuota"},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s *site) {
				defer time.Sleep(time.Hour)
				p := s.open(inHDFS)
				s.failOnce(placetest.DataNode, "CREATE", c.fault)
				err := place.Write(s.Context(), p, "file", bytes.NewReader(data))
				if c.want == "" {
					s.must(err)
					s.wantContent(p, "file", string(data))
					return
				}
				s.wantError(err, c.want)
				if left, err := place.Walk(s.Context(), p, "", 0); err != nil || left != nil {
					s.Errorf("the upload has left %v, %v", left, err)
				}
			})
		})
	}
}

func TestReadersSkipUploadsToHDFSAndSweepRemovesThem(t *testing.T) {
	withSite(t, func(s *site) {
		p := s.open(inHDFS)
		ctx, crash := context.WithCancel(s.Context())
		s.SetFaults(func(r *http.Request) placetest.Fault {
			if op := opOf(r); op == "RENAME" || op == "DELETE" {
				crash()
				return placetest.Reset
			}
			return nil
		})
		s.wantError(p.Put(ctx, "a.parquet", nil), "canceled")
		s.SetFaults(nil)
		if left := s.hdfs.Paths()[2]; !strings.HasPrefix(left, "/exports/events/.a.parquet") || !strings.HasSuffix(left, ".tmp") {
			s.Errorf("the temporary file is %s", left)
		}

		s.must(p.Put(s.Context(), ".a.parquet~foreign.tmp", nil))
		s.must(p.Sweep(s.Context(), "", func(name string) bool { return name == "a.parquet" }))
		if left := s.hdfs.Paths()[2:]; !slices.Equal(left, []string{"/exports/events/.a.parquet~foreign.tmp"}) {
			s.Errorf("the sweep has left %q", left)
		}
	})
}

func TestOpenFileInHDFSNeverMixesVersions(t *testing.T) {
	withSite(t, func(s *site) {
		p := s.open(inHDFS)
		s.must(p.Put(s.Context(), "file", []byte("9")))
		file, _, err := p.Open(s.Context(), "file")
		s.must(err)
		s.must(p.Put(s.Context(), "file", []byte("10")))
		_, err = file.ReadAt(make([]byte, 1), 0)
		s.wantError(err, "was replaced")

		rest, err := place.Stream(s.Context(), p, "file", 2)
		s.must(err)
		if got, err := io.ReadAll(rest); err != nil || len(got) > 0 {
			s.Errorf("after the end of a file, got %q, %v", got, err)
		}
	})
}

func TestErrorsOfHDFSNameTheRemedyAndNoToken(t *testing.T) {
	const nameNode, dataNode = placetest.NameNode1, placetest.DataNode
	const quoted = "/file?delegation=" + placetest.DelegationToken
	for _, c := range []struct {
		server string
		fault  placetest.Fault
		want   string
	}{
		{dataNode, placetest.Throw("AccessControlException", "denied: user=nyala\n\tat org.apache"), "user=nyala: the user needs"},
		{dataNode, placetest.Throw("NSQuotaExceededException", "over"), "hdfs dfsadmin -setQuota"},
		{dataNode, placetest.Throw("IOException", quoted), "DataNode datanode:9864: IOException"},
		{dataNode, placetest.Respond(http.StatusBadGateway, quoted), "502 Bad Gateway"},
		{dataNode, placetest.Reset, "DataNode datanode:9864"},
		{nameNode, placetest.Throw("SafeModeException", "Name node is in safe mode"), "safe mode"},
		{nameNode, placetest.Respond(http.StatusNotFound, "an HTTP request to a Hadoop IPC port"), "is the port for RPC"},
		{nameNode, placetest.Respond(http.StatusNotFound, "no such page"), "usually 9870"},
		{nameNode, placetest.Respond(http.StatusOK, "<html>"), "is not WebHDFS"},
		{nameNode, placetest.Respond(http.StatusUnauthorized, ""), "needs Kerberos"},
	} {
		withSite(t, func(s *site) {
			s.failAt(c.server, c.fault)
			p := s.open(inHDFS)
			err := p.Put(s.Context(), "file", []byte("x"))
			s.wantError(err, "write "+inHDFS+"/file", c.want)
			if err != nil && strings.Contains(err.Error(), placetest.DelegationToken) {
				s.Errorf("the error has the token: %v", err)
			}
			if _, err := p.List(s.Context(), ""); c.server == nameNode && err == nil {
				s.Errorf("with %q, a directory seems to be empty", c.want)
			}
		})
	}
	withSite(t, func(s *site) { s.wantError(s.open(inHDFS).Put(s.Context(), "10:00/file", nil), `does not allow ":"`) })
}

func TestHDFSAvoidsADeadDataNodeAndListsWithoutPages(t *testing.T) {
	withSite(t, func(s *site) {
		s.SetFaults(func(r *http.Request) placetest.Fault {
			switch {
			case r.Host == placetest.DataNode && r.URL.Query().Get("excludedatanodes") != "datanode":
				return placetest.Reset
			case opOf(r) == "LISTSTATUS_BATCH":
				return placetest.Throw("IllegalArgumentException", "No enum constant")
			}
			return nil
		})
		p := s.open(inHDFS)
		s.must(p.Put(s.Context(), "file", nil))
		if names, err := p.List(s.Context(), ""); err != nil || !slices.Equal(names, []string{"file"}) {
			s.Errorf("got %q, %v", names, err)
		}
	})
}

func TestEnvironmentCompletesTheSettingsOfHDFS(t *testing.T) {
	withSite(t, func(s *site) {
		var user string
		s.SetFaults(func(r *http.Request) placetest.Fault { user = r.URL.Query().Get("user.name"); return nil })
		s.hdfs.SetActive(placetest.NameNode2)
		s.options.HDFS = configs.HDFS{}
		s.env["HADOOP_USER_NAME"], s.env["NYALA_HDFS_NAMENODES"] = "etl", placetest.NameNode1+", "+placetest.NameNode2
		for _, to := range []string{inHDFS, "webhdfs://" + placetest.NameNode1, "webhdfs://namenode-2/x"} {
			s.must(s.open(to).Put(s.Context(), "file", nil))
		}
		if user != "etl" {
			s.Errorf("the user is %q", user)
		}
		s.wantError(s.open("webhdfs://another-cluster:9870/x").Put(s.Context(), "file", nil), "another-cluster:9870", "refused")

		s.env["NYALA_HDFS_PRINCIPAL"] = "nyala@EXAMPLE.COM"
		_, err := place.Open(inHDFS, s.options)
		s.wantError(err, "NYALA_HDFS_KEYTAB_FILE")
		s.env["NYALA_HDFS_KEYTAB_FILE"] = s.TempDir() + "/missing"
		_, err = s.open(inHDFS).List(s.Context(), "")
		s.wantError(err, "cannot read the keytab")

		s.env["NYALA_HDFS_NAMENODES"] = "http://namenode-1"
		_, err = place.Open(inHDFS, s.options)
		s.wantError(err, "NYALA_HDFS_NAMENODES")
	})
}

func TestSecureHDFSNeverSendsATokenWithoutTLS(t *testing.T) {
	dataNode := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the client has followed") }))
	defer dataNode.Close()
	nameNode := httptest.NewTLSServer(http.RedirectHandler(dataNode.URL+"/file?delegation=secret", http.StatusTemporaryRedirect))
	defer nameNode.Close()

	s := &site{T: t}
	s.options.HDFS = configs.HDFS{User: "nyala", CAFile: filepath.Join(t.TempDir(), "ca.crt")}
	s.options.Env = func(string) (string, bool) { return "", false }
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: nameNode.Certificate().Raw})
	s.must(os.WriteFile(s.options.HDFS.CAFile, authority, 0o644))
	p := s.open("swebhdfs://" + nameNode.Listener.Addr().String())
	s.wantError(p.Put(t.Context(), "file", nil), "without TLS")
}
