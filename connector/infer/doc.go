// Package infer guesses the table and the connector for a topic: `nyala config infer`.
//
// It keeps a draft, and learns by trying it. The draft is printed, read as a configuration, and given
// the sampled records with the converter that connectors use. So it needs no decoder of its own, and
// what it prints has been read and tried.
//
// It owns no goroutine.
package infer
