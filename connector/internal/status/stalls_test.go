package status_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/internal/codes"
)

const securedConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka: {brokers: [%s], sasl: {mechanism: PLAIN, username: nyala, password: secret}}
tables:
  - {name: events, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}}
connectors: [{name: app, TOPICS, table: events}]
`

// The two ways to select the topics app and app-b.
const (
	byPattern = "topics_regex: '^app(-b)?$'"
	byName    = "topics: [app, app-b]"
)

// secured is one node that has read a record from each topic of a Kafka with ACLs.
type secured struct {
	*clustertest.Cluster
	root *kgo.Client // has all rights
	sent int
}

func withSecured(t *testing.T, topics string, test func(c *secured)) {
	synctest.Test(t, func(t *testing.T) {
		all := func(resource kmsg.ACLResourceType) kfake.ACL {
			return kfake.ACL{Resource: resource, Name: "*", Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: kadm.OpAll, Allow: true}
		}
		c := &secured{Cluster: clustertest.NewOf(t, 1, 1, 1, strings.Replace(securedConfig, "TOPICS", topics, 1),
			kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app", "app-b"), kfake.EnableSASL(), kfake.EnableACLs(),
			kfake.Superuser("PLAIN", "root", "secret"),
			kfake.User("PLAIN", "nyala", "secret", all(kmsg.ACLResourceTypeTopic), all(kmsg.ACLResourceTypeGroup)))}
		c.StartAll()
		defer c.StopAll()
		c.root = c.client()
		c.send(c.root, "app")
		c.send(c.root, "app-b")
		c.awaitAll()
		test(c)
	})
}

func (c *secured) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.Dialer(c.KafkaNetwork.DialContext),
		kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism()))...)
	c.Must(err)
	c.T.Cleanup(client.Close)
	return client
}

func (c *secured) send(client *kgo.Client, topic string) {
	c.sent++
	c.Must(client.ProduceSync(c.T.Context(), &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"id":%d}`, c.sent)}).FirstErr())
}

// deny takes a right from the node's user, until allow is called.
func (c *secured) deny(what *kadm.ACLBuilder, right kadm.ACLOperation) (allow func()) {
	acl := what.ResourcePatternType(kadm.ACLPatternLiteral).Operations(right).Deny("User:nyala").DenyHosts("*")
	_, err := kadm.NewClient(c.root).CreateACLs(c.T.Context(), acl)
	c.Must(err)
	return func() {
		_, err := kadm.NewClient(c.root).DeleteACLs(c.T.Context(), acl)
		c.Must(err)
	}
}

func (c *secured) status() api.Status { return c.Nodes["n1"].Cluster.Status(c.T.Context()) }

func rows(s api.Status) (n int) {
	for _, table := range s.Tables {
		if table.Name == "events" {
			n = int(table.Rows)
		}
	}
	return n
}

// awaitStatus waits for up to two minutes.
func (c *secured) awaitStatus(what string, holds func(api.Status) bool) (s api.Status) {
	c.T.Helper()
	for range 60 {
		s = c.status()
		if holds(s) {
			return s
		}
		time.Sleep(2 * time.Second)
	}
	c.T.Fatalf("want %s, got %+v and %+v", what, s.Problems, s.Connectors)
	return s
}

// awaitAll waits until the table has all records, and the status has no problem of the connector.
func (c *secured) awaitAll() {
	c.T.Helper()
	c.awaitStatus("all rows", func(s api.Status) bool {
		return s.Healthy && rows(s) == c.sent && len(s.Connectors[0].Problems) == 0 && s.Connectors[0].LagRecords == 0
	})
}

// awaitProblem waits for a problem with a code, which must be the only reason if it is one.
func (c *secured) awaitProblem(code string, healthy bool, words ...string) api.Connector {
	c.T.Helper()
	var problem api.Problem
	s := c.awaitStatus(code, func(s api.Status) bool {
		i := slices.IndexFunc(s.Problems, func(p api.Problem) bool { return p.Code == code })
		if i >= 0 {
			problem = s.Problems[i]
		}
		return i >= 0 && s.Healthy == healthy && len(s.Reasons) <= 1
	})
	for _, w := range words {
		if !strings.Contains(problem.String(), w) {
			c.T.Errorf("got %q, want %q in it", problem, w)
		}
	}
	return s.Connectors[0]
}

func (c *secured) wantDenied(when string) {
	c.T.Helper()
	time.Sleep(25 * time.Second) // two surveys would record a deletion
	k := c.awaitProblem(codes.TopicDenied, false, "topic app-b", "allow Read and Describe")
	knownLag := slices.ContainsFunc(k.Partitions, func(p api.Partition) bool { return p.Topic == "app-b" && !p.LagUnknown })
	if seconds := c.Metric("n1", "nyala_ingest_lag_seconds"); !k.LagUnknown || k.LagRecords == 0 || knownLag || seconds < 5 {
		c.T.Errorf("%s: got a lag of %.0f s in the metrics, and %+v", when, seconds, k)
	}
	if c.recordedDeleted() {
		c.T.Errorf("%s: the topic is recorded as deleted", when)
	}
}

func (c *secured) recordedDeleted() bool {
	k, _ := c.Nodes["n1"].Catalog.Snapshot().Connector("app")
	return slices.ContainsFunc(k.Known, func(t catalog.KnownTopic) bool { return t.Deleted })
}

func TestDeniedTopicIsNamed(t *testing.T) {
	for name, test := range map[string]struct {
		topics string
		right  kadm.ACLOperation
	}{
		"pattern": {byPattern, kadm.OpAll}, "name": {byName, kadm.OpAll}, "only Read": {byPattern, kadm.OpRead},
	} {
		t.Run(name, func(t *testing.T) {
			withSecured(t, test.topics, func(c *secured) {
				allow := c.deny(kadm.NewACLs().Topics("app-b"), test.right)
				time.Sleep(time.Second) // a waiting fetch was authorized before
				c.send(c.root, "app-b")
				c.wantDenied("running")
				if _, err := c.Verify("n1", "events"); err == nil || !strings.Contains(strings.ToLower(err.Error()), "authoriz") {
					c.T.Errorf("verify: got %v, want the denial", err)
				}
				c.Stop("n1")
				c.Start("n1")
				c.send(c.root, "app")
				c.wantDenied("restarted")
				c.awaitStatus("the row of the other topic", func(s api.Status) bool { return rows(s) == 3 })
				c.SetDesired(catalog.Paused)
				c.wantDenied("paused")
				c.SetDesired(catalog.Running)
				time.Sleep(5 * time.Second)
				allow()
				c.awaitAll()
			})
		})
	}
}

func TestTopicDeletedWithItsRightsIsNotDenied(t *testing.T) {
	withSecured(t, byPattern, func(c *secured) {
		c.deny(kadm.NewACLs().Topics("app-b"), kadm.OpAll)
		c.awaitProblem(codes.TopicDenied, false)
		_, err := kadm.NewClient(c.root).DeleteTopic(c.T.Context(), "app-b")
		c.Must(err)
		c.awaitStatus("a deleted topic", func(s api.Status) bool {
			return c.recordedDeleted() && !slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == codes.TopicDenied })
		})
		_, err = c.Verify("n1", "events")
		c.Must(err)
	})
}

func TestDeniedGroupIsNamed(t *testing.T) {
	for _, right := range []kadm.ACLOperation{kadm.OpAll, kadm.OpRead} {
		withSecured(t, byName, func(c *secured) {
			allow := c.deny(kadm.NewACLs().Groups("nyala-app"), right)
			c.awaitProblem(codes.GroupDenied, false, "nyala-app", "allow Read")
			c.send(c.root, "app")
			allow()
			c.awaitAll()
		})
	}
}

func TestQuotaIsNamed(t *testing.T) {
	withSecured(t, byName, func(c *secured) {
		var throttled atomic.Bool
		throttled.Store(true)
		c.Broker.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.Broker.KeepControl()
			fetch := r.(*kmsg.FetchRequest)
			if fetch.MaxWaitMillis >= 1000 {
				c.T.Error("the fetch wait was raised, as for tiered storage")
			}
			empty := fetch.ResponseKind().(*kmsg.FetchResponse)
			empty.SessionID, empty.ThrottleMillis = fetch.SessionID, 20_000 // longer than the session timeout
			return empty, nil, throttled.Load()
		})
		time.Sleep(30 * time.Second)
		c.awaitAll() // no record waits
		c.send(c.root, "app")
		c.awaitProblem(codes.Quota, true, "client id nyala-n1", "consumer_byte_rate")
		k := c.awaitProblem(codes.Quota, false, "client id nyala-n1", "no records of app/0", "consumer_byte_rate")
		if k.Partitions[0].Code != codes.Quota || k.Partitions[1].Code != "" {
			c.T.Errorf("got %+v", k.Partitions)
		}
		c.Stop("n1")
		c.Start("n1")
		c.awaitProblem(codes.Quota, false, "client id nyala-n1")
		throttled.Store(false)
		c.awaitAll()
	})
}

func TestOpenTransactionIsNamed(t *testing.T) {
	withSecured(t, byName, func(c *secured) {
		producer := c.client(kgo.TransactionalID("billing"), kgo.TransactionTimeout(10*time.Minute))
		c.Must(producer.BeginTransaction())
		c.send(producer, "app")
		for range 10 {
			time.Sleep(5 * time.Second)
			if k := c.status().Connectors[0]; len(k.Problems) > 0 {
				c.T.Fatalf("a short transaction is reported: %+v", k.Problems)
			}
		}
		k := c.awaitProblem(codes.OpenTransaction, true, "partition 0 of app waits at offset 1", "of the producer with the id")
		if k.Partitions[0].Code != codes.OpenTransaction || k.LagRecords == 0 {
			c.T.Errorf("got %+v", k)
		}
		describe := kadm.NewACLs().TransactionalIDs("billing").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe)
		_, err := kadm.NewClient(c.root).CreateACLs(c.T.Context(), describe.Allow("User:nyala"))
		c.Must(err)
		time.Sleep(35 * time.Second)
		c.awaitProblem(codes.OpenTransaction, true, `transactional id "billing"`, "open for at least 2m")
		r := remedytest.FollowStatus(c.Cluster, "let its producer commit or abort it")
		c.Must(producer.EndTransaction(c.T.Context(), kgo.TryCommit))
		c.awaitAll()
		r.WantRows("events", "id", "1", "2", "3")
	})
}

// The fake broker cannot convert a group that has members, so the test describes it as Kafka 4 does.
func TestConsumerWithTheNewProtocolIsNamed(t *testing.T) {
	withSecured(t, byName, func(c *secured) {
		stray := c.client(kgo.ClientID("stray"), kgo.ConsumerGroup("nyala-app"), kgo.ConsumeTopics("app", "app-b"))
		c.awaitProblem(codes.UnreadPartition, false)
		time.Sleep(15 * time.Second) // the rebalance ends
		converted := c.convertedGroup()
		c.Broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Err: kerr.GroupIDNotFound, Count: -1})
		c.Broker.ControlKey(kmsg.ConsumerGroupDescribe.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.Broker.KeepControl()
			resp := r.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
			resp.Groups = append(resp.Groups, converted)
			return resp, nil, true
		})
		time.Sleep(25 * time.Second)
		k := c.awaitProblem(codes.UnreadPartition, false, "another consumer", "client stray")
		if !slices.ContainsFunc(k.Partitions, func(p api.Partition) bool { return p.Code == codes.OtherConsumer }) {
			c.T.Errorf("got %+v", k.Partitions)
		}
		stray.Close()
	})
}

// convertedGroup returns the connector's group in the form of ConsumerGroupDescribe.
func (c *secured) convertedGroup() kmsg.ConsumerGroupDescribeResponseGroup {
	groups, err := kadm.NewClient(c.root).DescribeGroups(c.T.Context(), "nyala-app")
	c.Must(err)
	group := kmsg.ConsumerGroupDescribeResponseGroup{Group: "nyala-app", State: "Stable"}
	for _, m := range groups["nyala-app"].Members {
		member := kmsg.ConsumerGroupDescribeResponseGroupMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID}
		assigned, _ := m.Assigned.AsConsumer()
		for _, t := range assigned.Topics {
			member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
				kmsg.AssignmentTopicPartition{Topic: t.Topic, Partitions: t.Partitions})
		}
		group.Members = append(group.Members, member)
	}
	return group
}
