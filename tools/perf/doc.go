// Package perf measures a cluster on this machine: `nyala perf ingest`, `scan`, `recover`, `heal` and `age`.
// Each prints its figures and the machine, for people or as JSON with stable names.
//
// # Processes and files
//
// The Kafka broker is a process of its own (`perf broker`), so that its CPU time does not count. It
// deletes records that were read, so that a long measurement fits into memory. For ingest, scan and heal
// all nodes run in this process, with TCP on 127.0.0.1, real files and fsync. For recover and age
// each node is a process, `nyala run`. All data are in a temporary folder, which is removed at the
// end; age can keep its own. In the end all rows are counted: if one is missing, the measurement
// fails.
//
// # perf ingest
//
// With --stored, that many events are ingested and flushed before the measurement. With --for, the
// rate is found first, with --events. Then the broker is loaded while consumers are held: batches
// of lz4, in runs of 4000 events to one partition. The clock starts when the consumers are
// released.
//
//   - events_per_second: until every event is in a Parquet file on every replica. All tablets are
//     flushed as soon as the last event is committed.
//   - committed_per_second: until every event is committed by a majority, applied and readable.
//   - cpu_us_per_event: user and system time of this process over the same interval.
//     cpu_us_by_stage divides it by a CPU profile.
//   - allocated_bytes_per_event: bytes of the Go heap over the same interval.
//   - bytes_per_event: DiskRowSets (Parquet and keys) and manifests of one replica.
//   - freshness_ms: events are produced at --rate, or at --share of events_per_second. Each batch
//     of rows counts with the age of its oldest record when it becomes readable.
//   - upserts: a random sample of the stored keys is written again, measured like new events. Of
//     several --rounds the last one counts, so the table has the dead rows and files of the others.
//   - resume_ms: the node that leads the most tablets loses its network. The time is until each of
//     these tablets has accepted a write through its log. With one replica it is a restart.
//   - samples: a line for each second of the throughput and freshness phases, see the type second.
//   - merging: with --samples, the seconds in which a node merged files beside those in which none did.
//
// # perf scan
//
// Rows are flushed. Then each kind of read is repeated over HTTP, one read at a time. The rate
// counts all rows of the table, whether or not the read had to look at them. With --rate, events
// come in meanwhile.
//
// # perf recover
//
// resume_ms is as above, but processes are killed by SIGKILL while events are produced. The next
// one is killed when the last one has caught up. restart_ms: all processes are killed while all
// rows are in the log only. The time is from the start of the first one until a count has every
// row. The first restart reads the log from the disk, since it was written past the kernel's page
// cache.
//
// # perf heal
//
// Events come at --rate in three periods: undisturbed, rolling_restart, and refill. The last one is
// from the start of a node with an empty data directory until the cluster is healthy.
//
// # perf age
//
// A table gets a year of days in their order, with updates and late rows (year.go). Only then, with
// the broker gone and the old tablets asleep, are all nodes started anew and measured. So the first
// measurement and later ones of the same folder see the same: nodes without connectors.
//
//   - ready_seconds: from the start of all nodes until GET /ready succeeds on each.
//   - idle_cores: user and system time of all nodes while nobody asks them anything.
//   - count_day_ms: of days all over the table, before anything else has opened their files.
//   - rss_bytes_max: since that start, so the fill is not part of it.
//
// Goroutines end with the measurement. Whoever starts nodes or the broker closes them.
package perf
