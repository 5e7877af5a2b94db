// Package clustertest runs complete clusters in memory, for tests. A [Cluster] has real nodes, a
// kfake broker, a simulated network, and a disk and a clock for each node.
//
// A cluster must be created inside a testing/synctest bubble. All waits use the bubble's virtual
// time, so a minute of cluster time takes milliseconds:
//
//	synctest.Test(t, func(t *testing.T) {
//		c := clustertest.New(t, 3, 3, 1)
//		c.StartAll()
//		defer c.StopAll()
//		c.Produce(0, 100)
//		c.Kill("n2", 0.5)
//		c.Await("n1", 100)
//	})
//
// The package imports all features, so a feature's cluster tests are in its external test package,
// such as backup_test. A function belongs here once the tests of two packages need it.
//
// Methods named Await wait for a state, and methods named Want check one. Both fail the test.
// Set NYALA_TEST_LOG=1 to see the nodes' logs.
package clustertest
