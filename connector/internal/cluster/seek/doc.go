// Package seek pauses and resumes connectors, and moves their checkpoints.
//
// It resolves positions in Kafka, explains the consequences, and proposes one command. The catalog
// enforces the rules (catalog.SetDesired, catalog.Seek), so any node may serve a request, and may
// crash at any point. Errors for users are *web.Error.
//
// The package has no goroutines.
package seek
