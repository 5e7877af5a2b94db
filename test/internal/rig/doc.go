// Package rig starts the real processes of a test: nodes, Kafka and other servers. It also runs
// nyala commands, and waits for conditions. Whatever it starts is killed when the test ends, and a
// test that fails shows the end of each node's and server's log.
//
//	func TestTableSurvivesACrash(t *testing.T) {
//		b := rig.Kafka(t, kafka.Options{})
//		rig.Check(t, kafka.CreateTopic(t.Context(), b.Addr(), "events", 3))
//		c := rig.StartCluster(t, rig.Options{Nodes: 3, Kafka: b.Addr(), Definition: definition})
//		c.AwaitHealthy(t)
//		produce(t, rig.KafkaClient(t, b.Addr()), 1000)
//
//		c.Kill(t, c.Nodes[0])
//		c.Start(t, c.Nodes[0])
//		c.AwaitCount(t, "events", 1000)
//		c.Nyala(t, "verify", "events")
//	}
//
// There is one way to do each job, and a test in test/repo keeps the suites from adding their own:
//
//   - Nodes: [StartCluster], or [NewCluster] if the test has more to prepare before they start.
//   - Kafka: [Kafka] for Apache Kafka, or [FakeKafka] for kfake in the test's process.
//   - Other servers: [StartServer].
//   - Commands: [CLI]. [Cluster.Nyala] and [Node.Run] are its short forms.
//   - Waiting: [Wait.Until]. Each function whose name starts with Await is a short form of it.
//
// A function that takes a testing.TB ends the test on an error, so call it on that test's
// goroutine. The other functions return their errors. The package has no goroutines besides those
// of [nyala/tools/child].
package rig
