// Package symptoms keeps the evidence for the notes about records that change nothing, and about stored values
// that are probably wrong. Package status prints the notes from catalog.Symptoms.
//
// A note must last as long as its cause and end with it. A count in one node's memory does neither: a restart
// loses it, and a timeout ends it when the input merely pauses. So the evidence is kept with the table, and there
// are two ways in which it ends:
//
//   - A symptom of the input, such as a share of ignored records, ends when later input no longer has it, or when
//     the connector's settings change. Each node reports its counts (report.go), but only while there is a symptom.
//   - A flaw of stored rows, such as a time in 1970, ends when the table no longer has such a row. Nodes report
//     that they have written one, and the catalog's leader searches the table from time to time (search.go).
//
// The evidence for rejected records is their dead letters. A node stops counting those that have been replayed or
// deleted. If they were a high share of the input, they are also a flaw, which ends when none is left (letters.go).
//
// A node that stops loses the symptoms of its last second of direct writes, and some counts of the symptoms that the
// catalog already has. Each of the three files has one goroutine, which the node waits for.
package symptoms
