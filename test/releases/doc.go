// Package releases checks that the working tree opens what every release has stored. It needs only
// Go, because testdata has two archives, called fixtures, for each release:
//
//   - VERSION-stopped.tar.zst is one node that had caught up and was stopped with SIGTERM. It has
//     sleeping tablets, and the backup and the exports that the release could write.
//   - VERSION-killed.tar.zst is three nodes that were killed together while they were ingesting.
//
// The release itself wrote all of a fixture, including the lists of rows that the tests expect:
//
//	data/NODE           the data directories
//	destinations        the backup, the exports and the cold objects
//	kafka               the broker's folder, with the topics' ids and the groups' commits
//	definition.yaml     the tables, connectors and exports in the nodes' file
//	later.json          the records that were produced after the directories were copied
//	expected/saved      each table's rows at the time of the backup and the exports
//	expected/stored     its rows when the nodes stopped, or some time before they were killed
//	expected/continued  its rows after the release had started again, and read the later records
//
// The script record.sh makes the fixtures of a release. It runs TestRecord, which has the steps, on
// the definition in testdata/definition.yaml and the records in input_test.go. Record a release
// once, when it is published. Never record one again to make a test pass.
package releases
