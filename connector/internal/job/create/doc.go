// Package create adds the tables of new topics for the connectors with create_tables.
//
// The catalog's leader lists the topics, infers their tables, and stores them as the next revision.
// It decides from one revision, and the catalog accepts only the successor of its newest. So a former
// leader or a concurrent apply cannot make it create a table twice, or one that was just dropped. A
// node remembers only why topics have no table, for the status and to sample them less often.
//
// A topic that source tables share first gets one table. Its connector reads every event, and records
// each source table in the catalog before it skips any of its events. Those then get their tables.
//
// The node runs Creator.Run once for each Kafka cluster. It waits for the goroutines that sample.
package create
