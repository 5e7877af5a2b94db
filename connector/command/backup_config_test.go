package command

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackupListTakesItsSettingsFromTheFile(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, `{"RemoteException": {"message": "user `+r.URL.Query().Get("user.name")+`"}}`, http.StatusForbidden)
	}))
	defer server.Close()
	to := "webhdfs://" + strings.TrimPrefix(server.URL, "http://") + "/vault"
	file := filepath.Join(t.TempDir(), "nyala.yaml")
	text := "cluster: {name: c, replicas: 1, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: d}]}\n" +
		"node: {destinations: [{to: '" + to + "', hdfs: {user: archivist}}]}\n" +
		"kafka: {brokers: ['${env:NOT_SET}']}\n"
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	nyala(nil, "backup", "list", "--from", to, "--config", file).want(t, exitFailed, "", "user archivist")
}
