//go:build external

package openapi

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/tools/broker"
)

var (
	seed     = flag.String("openapi.seed", "1", "the seed of the generated requests")
	examples = flag.String("openapi.examples", "15", "random requests per operation, besides the boundary cases")
	only     = flag.String("openapi.only", "", "test only the operations whose ids match this pattern")
)

const definition = `
tables:
  - name: wide
    columns:
      - {name: tenant, type: int32}
      - {name: id, type: int64}
      - {name: flag, type: bool, nullable: true}
      - {name: tiny, type: int8, nullable: true}
      - {name: small, type: int16, nullable: true}
      - {name: ratio, type: float32, nullable: true}
      - {name: score, type: float64, nullable: true}
      - {name: amount, type: "decimal(38,2)", nullable: true}
      - {name: name, type: string, nullable: true}
      - {name: raw, type: binary, nullable: true}
      - {name: session, type: uuid, nullable: true}
      - {name: day, type: date, nullable: true}
      - {name: at, type: timestamp, nullable: true}
      - {name: details, type: json, nullable: true}
      - {name: tags, type: list<string>, default: []}
      - {name: props, type: "map<string,int64>", nullable: true}
      - {name: geo, type: struct, nullable: true, fields: [{name: country, type: string}, {name: zip, type: int32}]}
    primary_key: [tenant, id]
    hash: {columns: [id], buckets: 2}
  - {name: orders, columns: [{name: id, type: int64}], primary_key: [id], hash: {columns: [id], buckets: 1}}
  - name: events
    columns: [{name: at, type: timestamp}]
    primary_key: [at]
    range: {column: at, every: 1d, cold: {after: 7d, to: '%[1]s/cold'}}
  - name: damaged
    columns: [{name: at, type: timestamp}]
    primary_key: [at]
    range: {column: at, every: 1d, cold: {after: 7d, to: '%[1]s/cold'}}
  - name: former
    columns: [{name: at, type: timestamp}]
    primary_key: [at]
    range: {column: at, every: 1d, cold: {after: 7d, to: '%[1]s/former'}}
connectors: [{name: orders, topics: [orders], table: orders}]
exports: [{table: wide, to: '%[1]s/exports', every: 1d}]
`

const row = `{"tenant": 1, "id": 1, "flag": true, "tiny": -8, "small": 16, "ratio": 0.5, "score": 1e300, "amount": "12.34", ` +
	`"name": "é\n", "raw": "AAE=", "session": "0e9c5b1a-7f00-4c1e-9d55-3a1b2c4d5e6f", "day": "2026-01-02", ` +
	`"at": "2026-01-02T03:04:05Z", "details": {"a": [1]}, "tags": ["a"], "props": {"k": 1}, "geo": {"country": "FR", "zip": 1}}`

// stages are patterns of operation ids. An operation runs in the first stage that matches it, so that
// it finds what it needs before a later stage removes it.
var stages = []string{
	`^(dropRowSet|forgetCold)$`, // first, because the lost object would make other operations fail
	`^(get|list|scan|plan|trace|verify|connect(Get|List))`,
	`^(createBackup|pauseConnector|connectCreate|writeRows|rotateToken|runExports|flushTablet|compactTablet)$`,
	`^(seekConnector|connectStop|beginRestore)$`,
	`^connect(Alter|Reset)Offsets$`,
	`^connect(Resume|Pause|Patch|Put|Restart|Reset|Validate)|` +
		`^(resume|restart|replay|cancel|apply|release|confirm|acknowledge|log)|^deleteRows`,
	`Node$|^(connectDelete|removeConnector|revokeToken|recover|deleteSource)$`,
	`.`,
}

// neverSucceed are the operations whose success the test does not arrange.
var neverSucceed = []string{
	"cancelJob", "cancelRebuild", "cancelRestore", // nothing runs long enough
	"removeNode", "replaceNode", "drainNode", "recover", // all three nodes are needed, and up
	"releaseArchive", // there is none
	"logIn",          // the tokens are random
}

// site is a secured cluster with rows and a dead letter.
type site struct {
	t        *testing.T
	cluster  *rig.Cluster
	url      string
	document []byte
}

func start(t *testing.T, dir string) *site {
	kafka := rig.FakeKafka(t, broker.Options{Partitions: 1, Topics: []string{"orders"}}).Addresses()[0]
	producer := rig.KafkaClient(t, kafka, kgo.DefaultProduceTopic("orders"))
	rig.Must(producer.ProduceSync(t.Context(), kgo.StringRecord(`{"id": 1}`), kgo.StringRecord(`{"id": "x"}`)).First())

	var destinations []string
	for _, name := range []string{"backups", "exports", "cold", "former"} {
		destinations = append(destinations, strconv.Quote(dir+"/"+name))
	}
	c := rig.NewCluster(t, rig.Options{Dir: dir, Timeout: 2 * time.Minute, Nodes: 3, Memory: "1GiB", Kafka: kafka,
		Destinations: destinations, Definition: fmt.Sprintf(definition, dir)})
	c.Secure(t)
	c.NewToken(t, "spare", "monitor")
	c.Token = c.NewToken(t, "tester", "admin")
	c.Start(t, c.Nodes...)
	s := &site{t: t, cluster: c, url: "https://" + c.Nodes[0].HTTP}
	s.awaitResponse("POST", "/api/v1/tables/wide/rows?source=fixes&sequence=1", row+"\n"+`{"tenant": 1, "id": 2}`, "")
	s.awaitResponse("GET", "/api/v1/tables/nyala.dead_letters/rows", "", "orders")
	s.awaitResponse("GET", "/api/v1/status", "", `"healthy": true`)
	s.document = s.awaitResponse("GET", "/openapi.json", "", "")
	return s
}

// loseObject moves a row to cold storage, and removes its object. It returns the path that dropRowSet needs.
func (s *site) loseObject(dir string) string {
	old := time.Now().AddDate(0, 0, -10).Format(time.RFC3339)
	s.awaitResponse("POST", "/api/v1/tables/damaged/rows", `{"at": "`+old+`"}`, "")
	s.cluster.Nyala(s.t, "tablet", "offload", "damaged")

	// No other table has cold rows. The directories are those of the cluster, the table and the tablet.
	objects := rig.Must(filepath.Glob(dir + "/cold/*/*/*/*.parquet"))
	if len(objects) != 1 {
		s.t.Fatalf("got the objects %q, want one", objects)
	}
	rig.Must(0, os.Remove(objects[0]))
	return objects[0]
}

// awaitResponse repeats a request until it succeeds with a response that contains want.
func (s *site) awaitResponse(method, path, body, want string) (text []byte) {
	s.cluster.Await(s.t, method+" "+path, func() error {
		req := rig.Must(http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body)))
		req.Header.Set("Authorization", "Bearer "+s.cluster.Token)
		res, err := s.cluster.Transport.RoundTrip(req)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		text = rig.Must(io.ReadAll(res.Body))
		return rig.Expect(res.StatusCode == http.StatusOK && strings.Contains(string(text), want), "got %s", text)
	})
	return text
}

func (s *site) operations() (ids []string) {
	var document struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	rig.Must(0, json.Unmarshal(s.document, &document))
	for _, methods := range document.Paths {
		for _, o := range methods {
			if rig.Must(regexp.MatchString(*only, o.OperationID)) {
				ids = append(ids, o.OperationID)
			}
		}
	}
	return ids
}

func TestResponsesFollowTheDocument(t *testing.T) {
	python, dir := rig.Must(foreign.Python("requirements.txt")), t.TempDir()
	s := start(t, dir)

	// forgetCold needs a location that no table uses any more. Only dropRowSet can repair a lost object, so
	// none is lost in a run without that operation.
	s.cluster.Nyala(t, "table", "drop", "former", "--yes")
	lost := ""
	if slices.Contains(s.operations(), "dropRowSet") {
		lost = s.loseObject(dir)
	}

	var tablets []api.TabletSummary
	rig.Must(0, json.Unmarshal(s.awaitResponse("GET", "/api/v1/tablets", "", `"events"`), &tablets))
	// An operation's first request names the first tablet, and offloadTablet needs one with cold ranges.
	first := slices.IndexFunc(tablets, func(t api.TabletSummary) bool { return t.Table == "events" })
	tablets[0], tablets[first] = tablets[first], tablets[0]
	env := append(os.Environ(), "OPENAPI_DIR="+dir, "OPENAPI_SEED="+*seed, "OPENAPI_ROW="+row, "NO_PROXY=*",
		"OPENAPI_ADDRESSES="+s.cluster.Nodes[0].Peer+" "+s.cluster.Nodes[0].HTTP, "OPENAPI_LOST_OBJECT="+lost, "OPENAPI_TABLETS=")
	for _, tablet := range tablets {
		env[len(env)-1] += " " + tablet.ID
	}
	rig.Must(0, os.WriteFile(dir+"/openapi.json", s.document, 0o600))
	for _, name := range []string{"hooks.py", "schemathesis.toml"} {
		rig.Must(0, os.WriteFile(filepath.Join(dir, name), rig.Must(os.ReadFile(name)), 0o600))
	}
	run := func(args ...string) {
		cmd := exec.CommandContext(t.Context(), python, append([]string{"-m"}, args...)...)
		cmd.Dir, cmd.Env = dir, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s with seed %s: %v\n%s", args[0], *seed, err, out)
		}
	}
	run("openapi_spec_validator", "openapi.json")

	// fuzz tests the operations that match a stage, and returns the others.
	fuzz := func(ids []string, stage string) (left []string) {
		args := []string{"schemathesis.cli", "--config-file=schemathesis.toml", "run", "openapi.json", "--url", s.url,
			"--tls-verify", s.cluster.CAFile, "--header", "Authorization: Bearer " + s.cluster.Token,
			"--seed", *seed, "--max-examples", *examples,
			"--phases=coverage,fuzzing", "--checks=not_a_server_error,status_code_conformance,content_type_conformance," +
				"response_headers_conformance,response_schema_conformance"}
		for _, id := range ids {
			if rig.Must(regexp.MatchString(stage, id)) {
				args = append(args, "--include-operation-id="+id)
			} else {
				left = append(left, id)
			}
		}
		if len(left) < len(ids) {
			run(args...)
		}
		return left
	}
	left := s.operations()
	for _, stage := range stages {
		left = fuzz(left, stage)
	}
	fuzz(s.operations(), `^(list|connectList$|get(Status|Overview|History|Events|Clock))`) // lists that are now empty must not be null

	responses := string(rig.Must(os.ReadFile(dir + "/responses")))
	t.Logf("%d requests for %d operations", strings.Count(responses, "\n"), len(s.operations()))
	for _, id := range s.operations() {
		want := `(?m)^` + id + ` [23]`
		if slices.Contains(neverSucceed, id) {
			want = `(?m)^` + id + ` `
		}
		if !rig.Must(regexp.MatchString(want, responses)) {
			t.Errorf("%s never succeeded, so its response was not checked: add valid values to hooks.py:\n%s", id,
				strings.Join(regexp.MustCompile(`(?m)^`+id+` .*`).FindAllString(responses, 20), "\n"))
		}
	}
	for _, n := range s.cluster.Nodes {
		log := rig.Must(os.ReadFile(n.Log))
		if cause, died := n.Died(); died {
			t.Errorf("node %s: %s\n%s", n.ID, cause, n.Tail())
		} else if line := regexp.MustCompile(`(?m)panic serving.*(\n.*){0,20}|^.*request failed.*`).Find(log); line != nil {
			t.Errorf("node %s: %s", n.ID, line)
		}
	}
}
