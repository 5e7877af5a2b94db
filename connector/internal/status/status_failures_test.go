package status_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// awaitReason waits until the status of a node is unhealthy for a reason that has all the words.
func awaitReason(c *clustertest.Cluster, id string, within time.Duration, words ...string) {
	c.T.Helper()
	var reasons []string
	for end := time.Now().Add(within); time.Now().Before(end); time.Sleep(time.Second) {
		s := c.Nodes[id].Cluster.Status(c.T.Context())
		reasons = s.Reasons
		if !s.Healthy && slices.ContainsFunc(reasons, func(r string) bool {
			return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(r, w) })
		}) {
			return
		}
	}
	c.T.Errorf("the status does not report %q: its reasons are %q", words, reasons)
}

func TestFailingDiskWorkIsUnhealthy(t *testing.T) {
	for name, test := range map[string]struct {
		rule  vfs.Rule
		words []string
	}{
		"flush": {vfs.Rule{Op: vfs.OpCreate, Path: "*.flush.*", Err: syscall.ENOSPC},
			[]string{"flushing tablet", "no space left", "df -i"}},
		"compact": {vfs.Rule{Op: vfs.OpCreate, Path: "compacted*", Err: syscall.EMFILE},
			[]string{"node n1: compacting tablet", "ulimit -n"}},
		"catalog": {vfs.Rule{Op: vfs.OpCreate, Path: "catalog*", Err: syscall.EIO}, []string{"saving the catalog", "input/output error"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 1, 1, 1)
				c.StartAll()
				defer c.StopAll()
				c.AwaitHealthy("n1")
				c.Disks["n1"].Add(test.rule)
				for i := range 10 {
					c.Produce(i*20, i*20+20)
					time.Sleep(c.Flush.Age + 2*time.Second)
				}
				awaitReason(c, "n1", 2*time.Minute, test.words...)
				c.Disks["n1"].Heal()
				time.Sleep(10 * time.Second)
				c.AwaitHealthy("n1")
				c.Await("n1", 200)
			})
		})
	}
}

// A follower that needs the leader's files and cannot store them runs, but never catches up.
func TestFailingCopyIsUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Isolate("n3", true)
		for i := range 6 {
			c.Produce(i*20, i*20+20)
			time.Sleep(2 * c.Flush.Age)
		}
		c.Disks["n3"].Add(vfs.Rule{Op: vfs.OpCreate, Path: "*.parquet*", Err: syscall.ENOSPC})
		c.Isolate("n3", false)
		awaitReason(c, "n1", 2*time.Minute, "node n3: copying the files of tablet", "no space left")
		c.Disks["n3"].Heal()
		c.AwaitHealthy("n1")
	})
}

func TestFailingKafkaWorkIsUnhealthy(t *testing.T) {
	for name, test := range map[string]struct {
		reject func(kmsg.Request) kmsg.Response
		key    kmsg.Key
		words  []string
	}{
		"fetch": {key: kmsg.Fetch, words: []string{"fetching records for connector app, partition app/", "TOPIC_AUTHORIZATION_FAILED"},
			reject: func(r kmsg.Request) kmsg.Response {
				out := r.ResponseKind().(*kmsg.FetchResponse)
				for _, topic := range r.(*kmsg.FetchRequest).Topics {
					answer := kmsg.FetchResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
					for _, p := range topic.Partitions {
						answer.Partitions = append(answer.Partitions, kmsg.FetchResponseTopicPartition{
							Partition: p.Partition, ErrorCode: kerr.TopicAuthorizationFailed.Code, PreferredReadReplica: -1,
						})
					}
					out.Topics = append(out.Topics, answer)
				}
				time.Sleep(100 * time.Millisecond)
				return out
			}},
		"commit": {key: kmsg.OffsetCommit, words: []string{"committing offsets to Kafka for connector app", "GROUP_AUTHORIZATION_FAILED"},
			reject: func(r kmsg.Request) kmsg.Response {
				out := r.ResponseKind().(*kmsg.OffsetCommitResponse)
				out.Topics = []kmsg.OffsetCommitResponseTopic{
					{Topic: "app", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.GroupAuthorizationFailed.Code}}},
				}
				return out
			}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 1, 1, 1)
				c.StartAll()
				defer c.StopAll()
				c.AwaitHealthy("n1")
				repair := rejectInKafka(c, test.key, test.reject)
				c.Produce(0, 20)
				awaitReason(c, "n1", 2*time.Minute, test.words...)
				repair()
				c.AwaitHealthy("n1")
				c.Await("n1", 20)
			})
		})
	}
}

// rejectInKafka lets reject answer all requests of a kind, until repair is called.
func rejectInKafka(c *clustertest.Cluster, key kmsg.Key, reject func(kmsg.Request) kmsg.Response) (repair func()) {
	var repaired atomic.Bool
	c.Broker.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Broker.KeepControl()
		if repaired.Load() {
			return nil, nil, false
		}
		return reject(r), nil, true
	})
	return func() { repaired.Store(true) }
}

// The password is revoked while the node runs. Its open connections still work, so Kafka is not
// silent.
func TestRejectedLoginIsUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.Config, "tables:", "  sasl: {mechanism: PLAIN, username: u, password: p}\ntables:", 1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"),
			kfake.EnableSASL(), kfake.Superuser("PLAIN", "u", "p"))
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		time.Sleep(5 * time.Second)
		repair := rejectInKafka(c, kmsg.SASLAuthenticate, func(r kmsg.Request) kmsg.Response {
			out := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
			out.ErrorCode = kerr.SaslAuthenticationFailed.Code
			return out
		})
		c.Broker.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			return nil, errors.New("the connection for fetches breaks"), true
		})
		awaitReason(c, "n1", 30*time.Second, "logging in to Kafka for connector app", "SASL_AUTHENTICATION_FAILED", "kafka.sasl")
		repair()
		c.AwaitHealthy("n1")
	})
}

func TestMissingDeadLetterTopicIsUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.Config + "    dead_letter_topic: letters\n"
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"))
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 400)
		c.Await("n1", 400)
		c.ProduceValues("not json")
		awaitReason(c, "n1", 2*time.Minute, "producing dead letters for connector app", "create the dead_letter_topic")
	})
}

func TestFailingClusterWorkIsUnhealthy(t *testing.T) {
	for words, fail := range map[string]func(*clustertest.Cluster){
		"connecting to Kafka for connector app, broker": func(c *clustertest.Cluster) { c.Broker.Close() },
		"deleting the files of tablet": func(c *clustertest.Cluster) {
			c.Disks["n1"].Add(vfs.Rule{Op: vfs.OpRemove, Path: "data/n1/tablets/*/*", Err: syscall.EACCES})
			c.DropNow("n1", "events")
		},
		"writing rows to tablet": func(c *clustertest.Cluster) {
			c.Kill("n2", 1)
			c.Kill("n3", 1)
			c.Produce(100, 200)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, 3, 1)
			c.StartAll()
			defer c.StopAll()
			c.Produce(0, 100)
			c.Await("n1", 100)
			fail(c)
			c.AwaitThat(words, func() bool { return c.IsReported("n1", words) })
		})
	}
}

// TestFailingCheckpointIsUnhealthy: the tablets keep their quorum, and the catalog loses its own.
func TestFailingCheckpointIsUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 5, 3, 1, clustertest.Config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(10, "app"))
		c.Config.Tables[0].Replicas = 5
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.AwaitHealthy("n1")
		time.Sleep(30 * time.Second)
		c.Kill("n2", 1)
		c.Kill("n3", 1)
		c.Produce(100, 200)
		c.AwaitThat("checkpoints fail", func() bool { return c.IsReported("n1", "saving checkpoints of connector app") })
	})
}

func TestFailingExportIsUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.Config + "exports: [{table: events, to: /lake, every: 5m}]\n"
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"))
		c.Shared = vfs.NewFaulty(vfs.NewMem())
		repair := c.Shared.Add(vfs.Rule{Op: vfs.OpCreate, Err: syscall.EROFS})
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.WantWarning("n1", "read-only file system")
		if s := c.Nodes["n1"].Cluster.Status(t.Context()); !s.Healthy {
			t.Errorf("the first failure is unhealthy: %q", s.Reasons)
		}
		awaitReason(c, "n1", 2*time.Minute, "export of events to /lake/events has been failing", "read-only file system")
		repair()
		time.Sleep(10 * time.Second)
		c.AwaitHealthy("n1")
		c.Shared.Add(vfs.Rule{Op: vfs.OpCreate, Err: syscall.ENOSPC})
		c.Produce(0, 10)
		time.Sleep(time.Until(time.Now().Truncate(5 * time.Minute).Add(5*time.Minute + 30*time.Second)))
		if s := c.Nodes["n1"].Cluster.Status(t.Context()); !s.Healthy || !strings.Contains(clustertest.JSON(s.Warnings), "no space left") {
			t.Errorf("half a minute after it was due: got reasons %q and notes %q", s.Reasons, s.Warnings)
		}
		awaitReason(c, "n1", time.Minute, "export of events to /lake/events has been failing", "no space left")
	})
}

func TestFailingBackupStaysUnhealthyThroughARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.Config + "backups: [{to: /lake/vault, every: 1h}]\n"
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.AllowVault()
		repair := c.Shared.Add(vfs.Rule{Op: vfs.OpCreate, Err: syscall.EROFS})
		c.StartAll()
		defer c.StopAll()
		awaitReason(c, "n1", 3*time.Minute, "backup to /lake/vault has been failing", "read-only file system")
		c.Stop("n1")
		c.Start("n1")
		awaitReason(c, "n1", 5*time.Second, "backup to /lake/vault has been failing", "read-only file system")
		repair()
		c.AwaitThat("the backup succeeds", func() bool { return c.Nodes["n1"].Cluster.Status(t.Context()).Healthy })
	})
}

// A rolling change that removes a connector is healthy after each restart, and each state has its note.
func TestChangedFilesAreNotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		if s := c.AwaitHealthy("n1"); strings.Contains(clustertest.JSON(s.Warnings), "configuration file") {
			t.Errorf("equal files: got notes %q", s.Warnings)
		}
		without := *c.Config
		without.Connectors = nil
		for i, note := range []string{
			"files differ (n1 versus n2, n3) in connector app:", "waiting for n3 to be restarted or reloaded",
			"table events gets no rows from Kafka: its connector app is not in the definition",
		} {
			id := c.Config.Cluster.Nodes[i].ID
			if err := c.Nodes[id].Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
			c.Configs[id] = &without
			c.Start(id)
			c.AwaitHealthy("n3")
			c.WantWarning("n3", note)
		}
	})
}

// TestLaggingCatalogIsNotAnotherFile: a node that lacks the latest revision has the same file as the others.
func TestLaggingCatalogIsNotAnotherFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, stall := clustertest.New(t, 3, 3, 1), &clustertest.CatalogStall{Release: make(chan struct{})}
		c.Observers = append(c.Observers, stall)
		c.StartAll()
		defer c.StopAll()
		defer close(stall.Release)
		c.AwaitRevision(1)
		c.AwaitHealthy("n1")
		lagging := stall.Begin(c, false)

		_, err := c.Submit("n1", clustertest.Adding(c.EditedTable("name: events", "name: more")))
		c.Must(err)
		time.Sleep(time.Second)
		s := c.Nodes["n1"].Cluster.Status(t.Context())
		if own := c.Nodes[lagging].Catalog.Snapshot().Definition.Newest().Number; own >= s.Revision {
			t.Fatalf("%s has revision %d of %d", lagging, own, s.Revision)
		}
		if notes := clustertest.JSON(s.Warnings); strings.Contains(notes, "files differ") {
			t.Errorf("got the notes %s", notes)
		}
	})
}

func TestMemoryBeyondTheMachineIsUnhealthy(t *testing.T) {
	const large = "MemTotal:       8388608 kB\n"
	machines := []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{}, ""},
		{map[string]string{"proc/meminfo": large, "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n"}, ""},
		{map[string]string{"proc/meminfo": large, "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "1073741824\n"}, ""},
		{map[string]string{"proc/meminfo": "MemTotal: 524288 kB\nMemFree: 1 kB\n"}, "the machine has only 512 MiB"},
		{map[string]string{"proc/meminfo": large, "proc/self/cgroup": "0::/a/b\n",
			"sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "268435456\n"}, "(cgroup) allows only 256 MiB"},
		{map[string]string{"proc/meminfo": large, "proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/1\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "268435456\n"}, "(cgroup) allows only 256 MiB"},
	}
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		for _, m := range machines {
			root := fstest.MapFS{}
			for name, content := range m.files {
				root[name] = &fstest.MapFile{Data: []byte(content)}
			}
			synctest.Wait()
			c.Nodes["n1"].Local.Machine = root
			if s := c.Nodes["n1"].Cluster.Status(t.Context()); s.Healthy != (m.want == "") ||
				!strings.Contains(clustertest.JSON(s.Reasons), m.want) {
				t.Errorf("machine %q: got reasons %q, want %q", m.files, s.Reasons, m.want)
			}
		}
	})
}
