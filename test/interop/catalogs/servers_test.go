//go:build external

package catalogs

// The REST catalog and the Hive Metastore.

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/internal/spark"
	"nyala/test/kafka"
)

//go:embed catalog.xml
var pom []byte

const startLimit = 3 * time.Minute

// javaServer is a server that can be killed, and started again with its data and its port.
type javaServer struct {
	*rig.Server
	owner   *testing.T // the server runs until this test ends
	address string
	dir     string
	class   string
	args    []string
}

// newJavaServer compiles a class of this folder, because it is started several times.
func newJavaServer(t *testing.T, class string, jars ...string) *javaServer {
	port := rig.FreePort(t)
	s := &javaServer{owner: t, address: rig.Loopback(port), dir: t.TempDir(), class: class}
	classPath := strings.Join(jars, "/*:") + "/*:" + s.dir
	rig.Exec(t, ".", "javac", "-J"+rig.QuickJava, "-proc:none", "-cp", classPath, "-d", s.dir, class+".java")
	s.args = []string{rig.QuickJava, "-XX:+UseSerialGC", "-Xmx1g", "-Djava.io.tmpdir=" + s.dir, "-cp", classPath, class, fmt.Sprint(port)}
	return s
}

func (s *javaServer) start(t *testing.T) {
	t.Helper()
	cmd := exec.Command("java", s.args...)
	cmd.Dir = s.dir
	s.Server = rig.StartServer(s.owner, s.class, cmd)
	s.AwaitListening(t, startLimit, s.address)
}

// catalog is a REST catalog.
type catalog struct {
	*javaServer
	metastore *javaServer // nil on SQLite
}

func catalogJars(t *testing.T) string {
	sum := sha256.Sum256(pom) // a changed list of jars needs a new download
	jars, err := kafka.FetchProject(t.Context(), "", fmt.Sprintf("iceberg-catalog-%x", sum[:4]), pom)
	rig.Check(t, err)
	return jars
}

func startOnSQLite(t *testing.T) *catalog {
	c := &catalog{javaServer: newJavaServer(t, "Catalog", catalogJars(t))}
	c.args = append(c.args, "type=jdbc", "uri=jdbc:sqlite:catalog.db?busy_timeout=30000", "jdbc.schema-version=V1", "warehouse="+c.dir)
	c.start(t)
	return c
}

func startOnHive(t *testing.T) *catalog {
	hive := spark.Jars(t, spark.V33) // they include all of Hive 2.3.9
	c := &catalog{javaServer: newJavaServer(t, "Catalog", catalogJars(t), hive), metastore: newJavaServer(t, "Metastore", hive)}
	c.args = append(c.args, "type=hive", "uri=thrift://"+c.metastore.address, "warehouse="+filepath.Join(c.metastore.dir, "warehouse"))
	c.metastore.start(t)
	c.start(t)
	return c
}

func (c *catalog) url() string { return "http://" + c.address }

type object = map[string]any

// call sends a request as the catalog's owner. body and out may be nil.
func (c *catalog) call(method, route string, body object, out any) error {
	var text []byte
	if body != nil {
		text = rig.Must(json.Marshal(body))
	}
	request := rig.Must(http.NewRequest(method, c.url()+"/v1/"+route, bytes.NewReader(text)))
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: startLimit}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	text, err = io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s answers %d: %.300s", method, route, response.StatusCode, text)
	} else if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(text, out)
}
