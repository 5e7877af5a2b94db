// Package sequences has the stateful property test, and no code of the product.
//
// The test draws a definition, and then a sequence of records, direct writes, changes and jobs. After
// each step, every row on every replica must equal a model. Drawing needs only the model, so a sequence
// is a plain list that rapid can shrink, and that a cluster then runs in virtual time.
//
// Steps do not overlap, which keeps the model free of alternatives. Package simulation and the pairs of
// package job cover faults and concurrency.
//
// Cold ranges change no row, so those sequences have the same model. They also check the objects (cold_test.go).
//
// A second kind of sequence has a fixed table, and lets time pass. It draws implausible times, dead letters,
// deletes and replays while rows expire (lifetimes_test.go).
//
// A third kind has a table of tracked events, whose columns have round, by, from and set. After each step, a
// reader that follows the write times must get exactly the rows that the step wrote (tracking_test.go).
//
// A new setting or kind of job fails TestEverySettingAndJobIsDrawn until it is drawn here.
package sequences
