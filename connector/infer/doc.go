// Package infer infers a table and a connector from a topic, for `nyala config infer`.
//
// It learns from trials: a draft is printed, parsed as a configuration, and run on the sampled
// records with the converter that connectors use. The package therefore needs no decoder of its own,
// and its output has already been parsed and tested. The number of trials does not depend on the
// number of fields: the first ones yield a tree of fields with their values, which decides the rest.
//
// No guess may lose a later record. Guessed columns are nullable, so that rescue takes their misfits,
// and the primary key has only what the source guarantees.
//
// ProposeAll waits for the goroutines that sample its topics.
package infer
