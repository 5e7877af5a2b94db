// Package infer infers a table and a connector from a topic, for `nyala config infer`.
//
// It refines a draft by testing it: the draft is printed, parsed as a configuration, and run on the
// sampled records with the converter that connectors use. The package therefore needs no decoder of
// its own, and its output has already been parsed and tested.
//
// The package has no goroutines.
package infer
