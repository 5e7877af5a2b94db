// Package driver builds, starts and calls the programs in test/clients/drivers, whose README has the
// protocol. A Driver has one goroutine, which reads its responses, and which Kill waits for.
package driver
