// Package control implements the leaders' reconciliation logic. The leader of the system group
// creates the tables, connectors and ranges that the configuration declares, and activates new
// settings and columns once all nodes have them. The leader of each group reconciles the group's
// membership with the catalog.
//
// Decisions are made by pure functions. They take a view of the catalog, the nodes' own reports and
// the configuration, and return commands, membership changes or status messages. Each has a
// table-driven test.
//
// # Dropped ranges
//
// A range is dropped only while its tablets sleep, and after the checkpoints have passed all their
// rows. So a record either became a row before the drop, or is late after it. Owners pause before a
// record whose range is due, so that a producer with a stuck clock cannot keep the range awake, but
// for at most 30 s in every 2 minutes. At the limit of awake tablets, a tablet sleeps before the
// checkpoints have passed its rows. The catalog then keeps its offsets: drops wait for them, and new
// settings, snapshots and backups account for them.
//
// # Dropped tables
//
// A node may hang while a table is dropped, and later send records under the name of a connector
// that exists again. So the new connector continues the numbering of the settings versions, and new
// tablets reject older ones. The catalog rejects the old connector's checkpoints, its commits in
// Kafka are ignored, and its dead letters are deleted before the names become available.
package control
