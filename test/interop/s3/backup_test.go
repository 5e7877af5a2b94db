//go:build external

package s3

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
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
	*rig.Cluster
}

func newSite(t testing.TB, broker string, nodes int, destination, definition string) site {
	s := site{t, rig.StartCluster(t, rig.Options{Binary: self.Binary(t), Nodes: nodes, Memory: "1GiB", Destinations: []string{destination},
		Kafka: broker, Definition: definition})}
	s.until("status")
	return s
}

func (s site) try(line string) (string, error) {
	out, err := s.Nodes[0].CLI().Command(s.Context(), strings.Fields(line)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("nyala %s: %w\n%s", line, err, out)
	}
	return string(out), err
}

func (s site) until(line string) (out string) {
	s.Await(s, "nyala "+line, func() (err error) { out, err = s.try(line); return err })
	return out
}

// onThisSite adapts the commands of the manual, which continue the tutorial.
var onThisSite = strings.NewReplacer(" backups\n", " "+vault+"\n", "--from backups ", "--from "+vault+" ",
	"resume orders", "resume app-events", "verify orders", "verify events")

// follow runs the nyala commands of a section of the manual. The test starts the nodes and counts
// the rows itself.
func (s site) follow(heading string) {
	_, text, _ := strings.Cut(string(rig.Must(os.ReadFile("../../../docs/operate/backup.md"))), "\n## "+heading+"\n")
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
			s.Logf("%s\n%s", l[0], rig.Must(s.try(l[2])))
		}
	}
}

func blob(id int) []byte {
	raw := make([]byte, 32<<10)
	rand.Read(raw)
	return rig.Must(json.Marshal(row{"id": id, "raw": raw}))
}

// TestBackupAndRestore kills a node during a backup and during a restore, and loses all disks between.
func TestBackupAndRestore(t *testing.T) {
	address := rig.Loopback(rig.FreePort(t))
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey,
		"AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL_S3": "http://" + address, "AWS_EC2_METADATA_DISABLED": "true",
		"MINIO_KMS_SECRET_KEY": "backups:" + strings.Repeat("A", 43) + "="} {
		t.Setenv(name, value)
	}
	startS3(t, t.TempDir(), address)
	faulty := newProxy(address)
	server := httptest.NewServer(faulty)
	t.Cleanup(server.Close)
	broker := rig.Kafka(t, kafka.Options{HeapBytes: 384 << 20})
	rig.Must(0, kafka.CreateTopic(t.Context(), broker.Addr(), "events", 3))
	producer := rig.KafkaClient(t, broker.Addr(), kgo.DefaultProduceTopic("events"), kgo.ProducerLinger(0))
	produce := func(from, to int) {
		for id := from; id < to; id++ {
			rig.Must(0, producer.ProduceSync(t.Context(), &kgo.Record{Value: blob(id)}).FirstErr())
		}
	}
	to := fmt.Sprintf("{to: '%s', endpoint: '%s', encryption: 'aws:kms', kms_key: backups}", vault, server.URL)
	s := newSite(t, broker.Addr(), 1, to, blobTable+"connectors: [{name: app-events, topics: [events], table: events}]\n")
	produce(0, 700)
	s.AwaitCount(s, "events", 700)
	s.backUpThroughAKill(faulty)
	produce(700, 800)
	s.AwaitCount(s, "events", 800)
	rig.Must(0, s.Nodes[0].Stop())
	rig.Must(0, os.RemoveAll(s.Nodes[0].Data))

	s = newSite(t, broker.Addr(), 3, to, "")
	s.checkObjects(address)
	s.restoreThroughAKill(faulty)
	s.follow("Restore")
	s.AwaitCount(s, "events", 800)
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
	rig.Must(0, s.Nodes[0].Start())
	faulty.mu.Unlock()
	s.until("status")
	s.follow("Take a backup")
	var second api.BackupEvent
	rig.Must(0, json.Unmarshal([]byte(s.until("backup create --json --to "+vault)), &second))
	s.Logf("the second backup uploads %d of %d bytes", second.Bytes, second.Backup.Bytes)
	if second.Bytes*100 > second.Backup.Bytes {
		s.Error("want under 1 %")
	}
}

// restoreThroughAKill kills the command and all nodes at the first download after the restore has begun.
func (s site) restoreThroughAKill(faulty *proxy) {
	killed, command := make(chan struct{}), s.Nodes[0].CLI().Command(s.Context(), "restore", "--from", vault, "--yes")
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
	rig.Must(0, command.Start())
	faulty.mu.Unlock()
	err := command.Wait()
	select {
	case <-killed:
	default:
		s.Fatalf("no kill interrupted the restore: %v", err)
	}
	s.Start(s, s.Nodes...)
}

// checkObjects checks that all objects are encrypted, and that a damaged or missing one is named.
func (s site) checkObjects(address string) {
	ctx, client := s.Context(), rig.Must(minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, "")}))
	all := slices.Collect(client.ListObjectsIter(ctx, "lake", minio.ListObjectsOptions{Recursive: true}))
	for _, o := range all {
		if info := rig.Must(client.StatObject(ctx, "lake", o.Key, minio.StatObjectOptions{})); info.Metadata.Get(sseHeader) != "aws:kms" {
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
	rig.Must(0, client.FGetObject(ctx, "lake", key, saved, minio.GetObjectOptions{}))
	rig.Must(client.FPutObject(ctx, "lake", key, s.Config, minio.PutObjectOptions{}))
	wantNamed("damaged")
	rig.Must(0, client.RemoveObject(ctx, "lake", key, minio.RemoveObjectOptions{}))
	wantNamed("missing")
	rig.Must(client.FPutObject(ctx, "lake", key, saved, minio.PutObjectOptions{}))
}
