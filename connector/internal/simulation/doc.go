// Package simulation has only tests. They run complete clusters of package clustertest under
// faults, and check them against a model of what was produced. See docs/internals/testing.md.
//
// The seed selects the features. One seed in seven has one-minute ranges, and cuts the power while
// they are compacted, put to sleep, woken and dropped. More than half add a Debezium table with
// truncations, schema evolution, direct writes, live reads and exports of both formats. One in four is
// upgraded from an older release during the faults, and two in five use TLS and tokens. Two in
// eleven add a Kafka cluster that loses records, and fails over to a mirror. Up to two in seven add
// a table with a drawn row size and key skew. Two in thirteen move their old ranges to a cold storage
// that has faults of its own.
//
// The fixed seeds must reach every feature, and a run of 250 seeds must reach every fault and step.
// seeds_test.go has the lists. Admit a new fixed seed after 20 clean runs. A seed that failed
// pins nothing, so its fix gets a named test. coverage_test.go has how much the oracles must compare.
package simulation
