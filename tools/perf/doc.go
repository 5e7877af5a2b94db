// Package perf benchmarks a cluster on the local machine. It implements `nyala perf ingest`,
// `scan`, `recover`, `heal` and `age`. Each prints its results and a description of the machine, as
// text or as JSON with stable field names.
//
// # Processes and files
//
// The Kafka broker runs in a separate process (`perf broker`), so that its CPU time is not counted.
// It deletes consumed records, so that a long run fits in memory. For ingest, scan and heal, all
// nodes run in this process, with TCP on 127.0.0.1, real files and fsync. For recover, age and
// ingest --shape, each node is a separate `nyala run` process. All data is in a temporary directory
// that is removed at the end, although age can keep its data. Every run ends by counting all rows,
// and fails if any is missing.
//
// # perf ingest
//
// --stored ingests and flushes that many events before the measurement. With --for, a preliminary
// run of --events determines the rate. The broker is then preloaded while the consumers are paused,
// with lz4 batches in runs of 4000 events per partition. The clock starts when the consumers
// resume.
//
//   - events_per_second: measured until every event is in a Parquet file on every replica. All
//     tablets are flushed as soon as the last event is committed.
//   - committed_per_second: measured until every event is committed by a quorum, applied and
//     readable.
//   - cpu_us_per_event: user and system time of this process over the same interval.
//     cpu_us_by_stage breaks it down using a CPU profile.
//   - allocated_bytes_per_event: Go heap allocations over the same interval.
//   - bytes_per_event: the size of one replica's DiskRowSets (Parquet and keys) and manifests.
//   - freshness_ms: events are produced at --rate, or at --share of events_per_second. The sample
//     for each batch of rows is the age of its oldest record when the batch becomes readable.
//   - upserts: a random sample of the stored keys is overwritten, and measured like new events.
//     With several --rounds, only the last is reported, so the table contains the deleted rows and
//     files of the earlier rounds.
//   - resume_ms: the node that leads the most tablets is disconnected. This is the time until each
//     of those tablets has accepted a write through its log. With one replica, the node is
//     restarted instead.
//   - samples: one line per second of the throughput and freshness phases. See the type second.
//   - merging: with --samples, compares the seconds in which a node compacted files with those in
//     which none did.
//
// # perf ingest --shape
//
// The broker is a real Kafka, or is embedded in this process. A backlog is produced once, and each
// run reads it with a new cluster and consumer group. The clock starts with the node processes,
// because a real Kafka cannot be paused. The nodes are observed only through HTTP and /proc, so they
// may be of another release. Without /proc, CPU and memory are omitted.
//
//   - first_row_seconds: until a count returns a row.
//   - compactions: how many the nodes finished while they read a backlog.
//   - committed_seconds, committed_per_second, events_per_second and cpu_us_per_event: as above, for
//     the node processes. A backfill is not flushed, because a request for each of thousands of
//     tablets would dominate it. It has no events_per_second, and its CPU time ends with the commit.
//   - running_per_second: events committed from the first row to the end, which excludes the startup.
//   - first_per_second, later_per_second: the same during --first, and from then to the end.
//   - produced_per_second: the rate that the producer of steady or tables reached. The CPU time of
//     steady excludes the start of the nodes, and includes a final flush.
//   - healthy_seconds: from starting the nodes until every table is healthy and has a consumer.
//   - idle_cores, idle_cores_elsewhere: CPU of the nodes while nothing is produced, and that of the
//     rest of the machine, which includes a local broker.
//   - freshness_mean_ms, freshness_p99_ms: from the nodes' histograms. The p99 is the upper bound of
//     its bucket, a power of two.
//
// # perf scan
//
// After a flush, each kind of read is repeated over HTTP, one read at a time. The rate is based on
// all rows of the table, whether or not the read had to examine them. With --rate, events are
// ingested concurrently.
//
// # perf recover
//
// resume_ms is as above, except that processes are killed with SIGKILL while events are produced.
// Each kill waits until the previously killed node has caught up. For restart_ms, all processes are
// killed while all rows are still unflushed. It is the time from starting the first process until a
// count returns every row. The first restart reads the log from disk, because the log's writes
// bypassed the page cache.
//
// # perf heal
//
// Events arrive at --rate during three periods: undisturbed, rolling_restart and refill. The last
// one lasts from starting a node with an empty data directory until the cluster is healthy.
//
// # perf age
//
// A table is filled with a year of days in order, including updates and late rows (year.go). Once
// the broker is stopped and the old tablets are asleep, all nodes are restarted and measured. The
// first run and later runs on the same directory therefore measure the same thing: nodes without
// connectors.
//
//   - ready_seconds: from starting all nodes until GET /ready succeeds on each.
//   - idle_cores: user and system time of all nodes while they receive no requests.
//   - count_day_ms: counts of days from across the table, before anything else has opened their
//     files.
//   - rss_bytes_max: the peak since that restart, which excludes filling the table.
//
// All goroutines end with the run. The code that starts a node or the broker also closes it.
package perf
