//go:build foreign

package s3

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/test/acceptance"
	"nyala/test/kafka"
)

const (
	sseHeader = "X-Amz-Server-Side-Encryption"
	vault     = "s3://lake/tracking"
	blobTable = `tables:
  - {name: events, columns: [{name: id, type: int64}, {name: raw, type: binary}], primary_key: [id], hash: {columns: [id], buckets: 2}}
`
)

// site is a cluster of processes of the test binary.
type site struct {
	testing.TB
	*acceptance.Cluster
}

func newSite(t testing.TB, broker string, nodes int, destination, definition string) site {
	s := site{t, must(acceptance.New(must(os.Executable()), t.TempDir(), broker, nodes))}
	t.Cleanup(s.Close)
	t.Setenv(runVariable, "1")
	t.Setenv("NYALA_SERVER", s.Nodes[0].HTTP)
	must(0, s.Replace(acceptance.Config[strings.Index(acceptance.Config, "tables:"):], definition))
	must(0, s.Replace("\nnode:\n", "\nnode:\n  destinations: ["+destination+"]\n"))
	for _, p := range s.Nodes {
		must(0, p.Start())
	}
	s.until("status")
	return s
}

func (s site) try(line string) (string, error) {
	out, err := exec.Command(s.Binary, strings.Fields(line)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("nyala %s: %w\n%s", line, err, out)
	}
	return string(out), err
}

func (s site) until(line string) (out string) {
	await(s, func() (err error) { out, err = s.try(line); return err })
	return out
}

// onThisSite adapts the commands of the manual, which continue the tutorial.
var onThisSite = strings.NewReplacer(" backups\n", " "+vault+"\n", "--from backups ", "--from "+vault+" ",
	"resume orders", "resume app-events", "verify orders", "verify events")

// follow runs the nyala commands of a section of the manual. The test starts the nodes and counts
// the rows itself.
func (s site) follow(heading string) {
	_, text, _ := strings.Cut(string(must(os.ReadFile("../../../docs/operate/backup.md"))), "\n## "+heading+"\n")
	text, _, _ = strings.Cut(onThisSite.Replace(text), "\n## ")
	lines := regexp.MustCompile(`(?m)^(until )?nyala ([^;\n]*)`).FindAllStringSubmatch(text, -1)
	lines = slices.DeleteFunc(lines, func(l []string) bool { return strings.HasPrefix(l[2], "run ") || strings.HasPrefix(l[2], "scan ") })
	if len(lines) < 3 {
		s.Fatalf("section %q has %d commands, want at least 3", heading, len(lines))
	}
	for _, l := range lines {
		if l[1] != "" {
			s.until(l[2])
		} else {
			s.Logf("%s\n%s", l[0], must(s.try(l[2])))
		}
	}
}

func (s site) awaitRows(want int) {
	await(s, func() error {
		if out, err := s.try("scan events --count"); strings.TrimSpace(out) != fmt.Sprint(want) {
			return fmt.Errorf("got %s rows, %v, want %d", out, err, want)
		}
		return nil
	})
}

func blob(id int) []byte {
	raw := make([]byte, 32<<10)
	rand.Read(raw)
	return must(json.Marshal(row{"id": id, "raw": raw}))
}

// TestBackupAndRestore kills a node during a backup and during a restore, and loses all disks between.
func TestBackupAndRestore(t *testing.T) {
	address := fmt.Sprint("127.0.0.1:", must(launch.FreePorts(1))[0])
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey,
		"AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL_S3": "http://" + address, "AWS_EC2_METADATA_DISABLED": "true",
		"MINIO_KMS_SECRET_KEY": "backups:" + strings.Repeat("A", 43) + "="} {
		t.Setenv(name, value)
	}
	startS3(t, t.TempDir(), address)
	faulty := newProxy(address)
	server := httptest.NewServer(faulty)
	t.Cleanup(server.Close)
	broker := must(kafka.Start(t.Context(), kafka.Options{HeapBytes: 384 << 20}))
	defer broker.Close()
	must(0, kafka.CreateTopic(t.Context(), broker.Addr(), "events", 3))
	producer := must(kgo.NewClient(kgo.SeedBrokers(broker.Addr()), kgo.DefaultProduceTopic("events"), kgo.ProducerLinger(0)))
	defer producer.Close()
	produce := func(from, to int) {
		for id := from; id < to; id++ {
			must(0, producer.ProduceSync(t.Context(), &kgo.Record{Value: blob(id)}).FirstErr())
		}
	}
	to := fmt.Sprintf("{to: '%s', endpoint: '%s', encryption: 'aws:kms', kms_key: backups}", vault, server.URL)
	s := newSite(t, broker.Addr(), 1, to, blobTable+"connectors: [{name: app-events, topics: [events], table: events}]\n")
	produce(0, 700)
	s.awaitRows(700)
	s.backUpThroughAKill(faulty)
	produce(700, 800)
	s.awaitRows(800)
	must(0, s.Nodes[0].Stop())
	must(0, os.RemoveAll(s.Nodes[0].Data))

	s = newSite(t, broker.Addr(), 3, to, "")
	s.checkObjects(address)
	s.restoreThroughAKill(faulty)
	s.follow("Restore")
	s.awaitRows(800)
	s.until("verify events")
}

func (s site) backUpThroughAKill(faulty *proxy) {
	faulty.mu.Lock()
	faulty.mu.inUpload = s.Nodes[0].Kill
	faulty.mu.Unlock()
	if out, err := s.try("backup create --to " + vault); err == nil {
		s.Fatalf("no kill interrupted the backup: %s", out)
	}
	if out, err := s.try("backup list --from " + vault); err == nil {
		s.Fatalf("an incomplete backup is listed: %s", out)
	}
	faulty.mu.Lock() // the kill has ended
	must(0, s.Nodes[0].Start())
	faulty.mu.Unlock()
	s.until("status")
	s.follow("Take a backup")
	var second api.BackupEvent
	must(0, json.Unmarshal([]byte(s.until("backup create --json --to "+vault)), &second))
	s.Logf("the second backup uploads %d of %d bytes", second.Bytes, second.Backup.Bytes)
	if second.Bytes*100 > second.Backup.Bytes {
		s.Error("want under 1 %")
	}
}

// restoreThroughAKill kills the command and all nodes at the first download after the restore has begun.
func (s site) restoreThroughAKill(faulty *proxy) {
	killed, command := make(chan struct{}), exec.Command(s.Binary, "restore", "--from", vault, "--yes")
	faulty.mu.Lock()
	faulty.mu.inRequest = func() {
		var r api.RestoreProgress
		client := api.Client{Server: s.Nodes[0].HTTP, HTTP: http.DefaultClient}
		if client.Get(s.Context(), "/api/v1/restore", nil, &r) == nil && r.Backup != "" {
			faulty.mu.inRequest = nil
			s.Close()
			close(killed)
			command.Process.Kill()
		}
	}
	must(0, command.Start())
	faulty.mu.Unlock()
	err := command.Wait()
	select {
	case <-killed:
	default:
		s.Fatalf("no kill interrupted the restore: %v", err)
	}
	for _, p := range s.Nodes {
		must(0, p.Start())
	}
}

// checkObjects checks that all objects are encrypted, and that a damaged or missing one is named.
func (s site) checkObjects(address string) {
	ctx, client := s.Context(), must(minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, "")}))
	all := slices.Collect(client.ListObjectsIter(ctx, "lake", minio.ListObjectsOptions{Recursive: true}))
	for _, o := range all {
		if info := must(client.StatObject(ctx, "lake", o.Key, minio.StatObjectOptions{})); info.Metadata.Get(sseHeader) != "aws:kms" {
			s.Errorf("%s is not encrypted", o.Key)
		}
	}
	key, saved := slices.MaxFunc(all, func(a, b minio.ObjectInfo) int { return int(a.Size - b.Size) }).Key, s.Dir+"/saved"
	wantNamed := func(what string) {
		for _, command := range []string{"backup verify", "restore --yes"} {
			if out, err := s.try(command + " --from " + vault); err == nil || !strings.Contains(out, key+" is "+what) {
				s.Fatalf("%s does not say that %s is %s: %s", command, key, what, out)
			}
		}
	}
	must(0, client.FGetObject(ctx, "lake", key, saved, minio.GetObjectOptions{}))
	must(client.FPutObject(ctx, "lake", key, s.Config, minio.PutObjectOptions{}))
	wantNamed("damaged")
	must(0, client.RemoveObject(ctx, "lake", key, minio.RemoveObjectOptions{}))
	wantNamed("missing")
	must(client.FPutObject(ctx, "lake", key, saved, minio.PutObjectOptions{}))
}
