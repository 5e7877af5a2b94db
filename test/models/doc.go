// Package models model-checks the protocols in which a badly timed step could lose or duplicate
// rows. Each protocol has a small model of its logs, catalogs, nodes and readers, and the tests
// explore all interleavings of its events. The package contains only tests.
//
//   - sleep_test.go: an idle tablet sleeps, and a late row wakes it (packages store and
//     connector/catalog)
//   - settings_test.go: settings and columns change while a tablet sleeps (package
//     connector/control)
//   - drop_test.go: an old range is dropped, and each late record has exactly one outcome (packages
//     connector/catalog and ingest)
//   - seek_test.go: a connector is paused at an exact cut, and moved (packages connector/catalog
//     and ingest)
//   - compact_test.go: a tablet's files are compacted while rows in them are being deleted (package
//     store)
//   - rebuild_test.go: a table is copied while it is fed, and swapped (connector/internal/job/rebuild)
//   - cold_offload_test.go: a rowset moves to object storage while the setting changes, and requests
//     arrive late
//   - cold_sweep_test.go: the objects of a replaced rowset are deleted while replicas lag, move and
//     are repaired
//   - cold_owner_test.go: a cluster that was started from copied disks shares the original's bucket
//
// A model shares only its rules with the real code, and each rule can be switched off. The
// invariants must hold with all rules, and fail without any one of them. The shortest
// counterexample explains why the rule exists:
//
//	go test ./test/models -v
//
// When you change a protocol, change its model first.
package models
