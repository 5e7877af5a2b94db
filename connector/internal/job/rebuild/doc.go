// Package rebuild copies a table into a hidden one with another key, partitioning or types, while
// the table is read and written. The catalog holds all state (catalog.Rebuild), and its leader works.
//
//  1. The first pass copies the table as of one timestamp. Each node copies a share of the tablets.
//  2. Each further pass copies what changed since the previous one. It deletes the rows that were
//     replaced or deleted, and then inserts the new ones.
//  3. Once a pass is short, the connectors pause at an exact cut.
//  4. The direct writes pause too, and the tablets fence those in flight (catalog.WritePause). If the
//     cut has taken long, another pass comes first.
//  5. A final pass follows, and one catalog command swaps the tables and resumes all writes.
//
// A direct write that has waited for long may end its pause. The rebuild then returns to step 4. A rebuild
// that a release before 0.7.0 has begun rejects direct writes from the beginning instead.
//
// After each pass, the hidden table has exactly the converted rows of the old one as of the pass's
// timestamp. Rows that collide under the new key would break that, so both tables are counted.
//
// With a version column, rows may collide. The hidden table then has only rows of the old one, but
// may lack one that had lost to a row that was replaced later. So a final pass whose count is short
// sends all rows again, and the tablets keep the highest versions.
//
// A copied row must equal the row that the new definition would make from the same record. Plan
// rejects every change for which that is not proven (check.go) or shown on records (compare.go).
//
// A column that does not change is copied exactly. Rescued values move only into the columns that the
// plan names (plan_moves.go).
//
// Promoted columns are filled again in every row, and write times are kept (column_rules.go).
//
// The final pass also copies the deletes that keep older versions out (markers.go).
//
// Reads are repeatable and in key order, so every leader sends the same rows at the same offsets.
// The ledgers therefore deduplicate what a successor repeats, and what a replaced leader sends late.
//
// A twin of each connector could catch up from Kafka instead. But a record that does not fit the new
// table would then become a dead letter, or overwrite another row, without stopping the rebuild.
// The twins would also need consumer groups, and Kafka would have to retain the records meanwhile.
//
// Package job runs the steps.
package rebuild
