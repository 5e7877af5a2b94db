// Package unfinished shows the direct writes that a client has begun and never finished, so that a table
// may have only some rows of a batch. Each appears in the status, and as a job that a user can cancel.
//
// The package only reads the catalog. It has no goroutine and no lock. Package job tests it, together
// with the rebuilds that wait for such writes.
package unfinished
